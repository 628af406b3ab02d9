/** The flags with which `skein up` and `skein node` also serve the HTTP API. */
import { Option } from 'commander';
import type { CliCommand } from '../shared/command.ts';
import { wholeNumber } from '../shared/flags.ts';

export interface HttpFlags {
  readonly httpPort?: number | undefined;
  readonly httpHost?: string | undefined;
  readonly httpName?: readonly string[] | undefined;
  readonly behindProxy?: boolean | undefined;
}

export const behindProxyOption = (): Option =>
  new Option(
    '--behind-proxy',
    'allow plain HTTP on a non-loopback address, because a proxy terminates TLS',
  ).env('SKEIN_BEHIND_PROXY');

export function addHttpFlags(command: CliCommand): void {
  const options = [
    new Option('--http-port <port>', 'also serve the HTTP API on this port, like skein serve')
      .env('SKEIN_HTTP_PORT')
      .argParser(wholeNumber(0, 65_535)),
    new Option(
      '--http-host <address>',
      'address of the HTTP API (default: 127.0.0.1); a non-loopback address requires TLS or --behind-proxy',
    ).env('SKEIN_HTTP_HOST'),
    new Option('--http-name <names...>', 'additional host names that the HTTP API accepts').env(
      'SKEIN_HTTP_NAME',
    ),
    behindProxyOption(),
  ];
  for (const option of options) command.addOption(option);
  command.onlyWith('--http-port', ['--http-host', '--http-name', '--behind-proxy'], 'warn');
}

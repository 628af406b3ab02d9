/** The flags with which `skein up` and `skein node` also serve the HTTP API. */
import { Option } from 'commander';
import type { AccessSettings } from '../../api/index.ts';
import type { CliCommand } from '../shared/command.ts';
import { wholeNumber } from '../shared/flags.ts';

export interface HttpFlags extends AccessSettings {
  readonly httpPort?: number | undefined;
  readonly httpHost?: string | undefined;
  readonly httpName?: readonly string[] | undefined;
  readonly behindProxy?: boolean | undefined;
}

/** Returns the options that `skein serve` has under the same names. */
export const accessOptions = (): readonly Option[] => [
  new Option(
    '--behind-proxy',
    'allow plain HTTP on a non-loopback address, because a proxy terminates TLS',
  ).env('SKEIN_BEHIND_PROXY'),
  new Option(
    '--trusted-proxies <ranges>',
    'addresses or ranges, separated by commas, whose X-Forwarded-For is believed (default: the peer, with --behind-proxy)',
  )
    .env('SKEIN_TRUSTED_PROXIES')
    .argParser((text: string, before: readonly string[] = []) => [
      ...before,
      ...text.split(/[\s,]+/).filter(Boolean),
    ]),
  new Option(
    '--login-file <file>',
    'YAML file with the OpenID Connect provider through which people log in, and their roles',
  ).env('SKEIN_LOGIN_FILE'),
  new Option(
    '--audit-reads',
    'check reads against the policy and record them in the audit log',
  ).env('SKEIN_AUDIT_READS'),
];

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
    ...accessOptions(),
  ];
  for (const option of options) command.addOption(option);
  command.onlyWith(
    '--http-port',
    options.slice(1).map((option) => `${option.long}`),
    'warn',
  );
}

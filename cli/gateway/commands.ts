/** Declares the commands for the HTTP gateway, its API keys and its tenants. */
import { type Command, Option } from 'commander';
import type { AddPeerOptions, InitPeersOptions } from '../../features/federation/commands/peers.ts';
import { add, does } from '../shared/command.ts';
import { timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { AuthorityOptions } from './certificates.ts';
import type { CreateKeyOptions, ServeOptions } from './serve.ts';

export function addServing(program: Command): void {
  const commands = () => import('./serve.ts');
  add(program, 'serve', 'Serve the HTTP API and the console')
    .addOption(
      new Option('--port <port>', 'port to listen on; 0 picks a free one')
        .env('SKEIN_HTTP_PORT')
        .default(7420)
        .argParser(wholeNumber(0, 65_535)),
    )
    .addOption(
      new Option(
        '--host <address>',
        'address to listen on; a non-loopback address requires --tls-cert',
      )
        .env('SKEIN_HTTP_HOST')
        .default('127.0.0.1'),
    )
    .addOption(
      new Option('--name <names...>', 'additional host names to accept')
        .env('SKEIN_HTTP_NAME')
        .default([]),
    )
    .addOption(
      new Option('--tls-cert <file>', 'server certificate chain (PEM)').env('SKEIN_HTTP_TLS_CERT'),
    )
    .addOption(new Option('--tls-key <file>', 'server private key (PEM)').env('SKEIN_HTTP_TLS_KEY'))
    .addOption(
      new Option(
        '--tls-client-ca <file>',
        'require client certificates from this CA (PEM), in addition to API keys',
      ).env('SKEIN_HTTP_TLS_CLIENT_CA'),
    )
    .addOption(new Option('--supervised', 'exit when the parent process exits').hideHelp())
    .action(does(async (options: ServeOptions) => (await commands()).serveCommand(options)));
  add(program, 'tenants', 'List tenants with their usage and quotas').action(
    does(async (options: GlobalOptions) => (await commands()).tenantsCommand(options)),
  );
  addKeys(program);
  addPeers(program);
}

function addPeers(program: Command): void {
  const commands = () => import('../../features/federation/commands/peers.ts');
  const peers = add(program, 'peers', 'List and configure peer clusters (federation)').action(
    does(async (options: GlobalOptions) => (await commands()).peersCommand(options)),
  );
  add(peers, 'init', "Create this cluster's federation key and print it")
    .argument('<name>', 'name to advertise to peers')
    .option('--offer <skills...>', 'skills that peers may run here (default: none)')
    .option('--gateway <url>', 'NATS URL through which peers can also reach this cluster')
    .action(
      does(async (options: InitPeersOptions, name: string) =>
        (await commands()).initPeersCommand(name, options),
      ),
    );
  add(peers, 'add', 'Add a peer cluster')
    .argument('<name>', 'name to use in plans: lower-case letters, digits and -')
    .argument('<key>', "the peer's public key, as shown by its skein peers")
    .option('--url <url>', "the peer's HTTP or NATS URL (default: only accept work from it)")
    .action(
      does(async (options: AddPeerOptions, name: string, key: string) =>
        (await commands()).addPeerCommand([name, key], options),
      ),
    );
}

function addKeys(program: Command): void {
  const commands = () => import('./serve.ts');
  const keys = add(program, 'keys', 'List and manage API keys').action(
    does(async (options: GlobalOptions) => (await commands()).listKeysCommand(options)),
  );
  add(keys, 'create', 'Create an API key and print it once')
    .argument('<name>', 'descriptive name of the key')
    .option('--tenant <name>', 'tenant whose runs the key can access', 'default')
    .addOption(
      new Option(
        '--role <role>',
        'reader is read-only, runner also controls runs, operator also manages nodes',
      )
        .choices(['reader', 'runner', 'operator'])
        .default('runner'),
    )
    .option('--for <time>', 'lifetime, e.g. 90d (default: valid until revoked)', timeSpan)
    .action(
      does(async (options: CreateKeyOptions, name: string) =>
        (await commands()).createKeyCommand(name, options),
      ),
    );
  add(keys, 'authority', 'Generate a CA and certificates for testing TLS')
    .argument('<folder>', 'output directory')
    .option('--name <names...>', 'server host names in addition to localhost', [])
    .action(
      does(async (options: AuthorityOptions, folder: string) =>
        (await import('./certificates.ts')).authorityCommand(folder, options),
      ),
    );
  add(keys, 'revoke', 'Revoke an API key')
    .argument('<key>', 'key ID or name')
    .action(
      does(async (options: GlobalOptions, key: string) =>
        (await commands()).revokeKeyCommand(key, options),
      ),
    );
}

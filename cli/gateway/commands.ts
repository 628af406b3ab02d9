/** The commands of the front door: who comes in by HTTP. */
import { type Command, Option } from 'commander';
import type { AddPeerOptions, InitPeersOptions } from '../../features/federation/commands/peers.ts';
import { add, does } from '../shared/command.ts';
import { timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { AuthorityOptions } from './certificates.ts';
import type { CreateKeyOptions, ServeOptions } from './serve.ts';

export function addServing(program: Command): void {
  const commands = () => import('./serve.ts');
  add(program, 'serve', 'let programs ask the node or group by HTTP, until Ctrl-C')
    .addOption(
      new Option('--port <port>', '0: any that is free')
        .env('SKEIN_HTTP_PORT')
        .default(7420)
        .argParser(wholeNumber(0, 65_535)),
    )
    .addOption(
      new Option('--host <address>', 'elsewhere than on loopback it takes --tls-cert')
        .env('SKEIN_HTTP_HOST')
        .default('127.0.0.1'),
    )
    .addOption(
      new Option('--name <names...>', 'other names that it is asked by')
        .env('SKEIN_HTTP_NAME')
        .default([]),
    )
    .addOption(
      new Option('--tls-cert <file>', 'PEM: the certificate, and those that it rests on').env(
        'SKEIN_HTTP_TLS_CERT',
      ),
    )
    .addOption(new Option('--tls-key <file>', 'PEM: its private key').env('SKEIN_HTTP_TLS_KEY'))
    .addOption(
      new Option(
        '--tls-client-ca <file>',
        'PEM: who comes in has a certificate of this authority, beside their key',
      ).env('SKEIN_HTTP_TLS_CLIENT_CA'),
    )
    .addOption(new Option('--supervised', 'end with who has started it').hideHelp())
    .action(does(async (options: ServeOptions) => (await commands()).serveCommand(options)));
  add(program, 'tenants', 'whose runs are on the node, and what each may have').action(
    does(async (options: GlobalOptions) => (await commands()).tenantsCommand(options)),
  );
  addKeys(program);
  addPeers(program);
}

function addPeers(program: Command): void {
  const commands = () => import('../../features/federation/commands/peers.ts');
  const peers = add(program, 'peers', 'other clusters that this one works with').action(
    does(async (options: GlobalOptions) => (await commands()).peersCommand(options)),
  );
  add(peers, 'init', 'make the key by which peers know this cluster, and print it')
    .argument('<name>', 'what its card calls it')
    .option('--offer <skills...>', 'that peers may have run here; default: none')
    .option('--gateway <url>', 'a NATS through which peers reach it, beside its door')
    .action(
      does(async (options: InitPeersOptions, name: string) =>
        (await commands()).initPeersCommand(name, options),
      ),
    );
  add(peers, 'add', 'name another cluster as a peer, by its key')
    .argument('<name>', 'what plans call it: small letters, digits and -')
    .argument('<key>', 'as `skein peers` shows it there')
    .option('--url <url>', 'its door or its gateway; default: no work goes to it')
    .action(
      does(async (options: AddPeerOptions, name: string, key: string) =>
        (await commands()).addPeerCommand([name, key], options),
      ),
    );
}

function addKeys(program: Command): void {
  const commands = () => import('./serve.ts');
  const keys = add(program, 'keys', 'who may come in by HTTP').action(
    does(async (options: GlobalOptions) => (await commands()).listKeysCommand(options)),
  );
  add(keys, 'create', 'make a key, and show it this once')
    .argument('<name>', 'whose it is, for people')
    .option('--tenant <name>', 'whose runs it sees and begins', 'default')
    .addOption(
      new Option(
        '--role <role>',
        'a reader looks; a runner begins and steers runs, too; an operator also nodes',
      )
        .choices(['reader', 'runner', 'operator'])
        .default('runner'),
    )
    .option(
      '--for <time>',
      'how long it opens anything: 90d; default: until it is revoked',
      timeSpan,
    )
    .action(
      does(async (options: CreateKeyOptions, name: string) =>
        (await commands()).createKeyCommand(name, options),
      ),
    );
  add(keys, 'authority', 'make certificates to try TLS with')
    .argument('<folder>', 'for them')
    .option('--name <names...>', 'by which the door is reached, beside localhost', [])
    .action(
      does(async (options: AuthorityOptions, folder: string) =>
        (await import('./certificates.ts')).authorityCommand(folder, options),
      ),
    );
  add(keys, 'revoke', 'let a key open nothing from now on')
    .argument('<key>', 'its ID, or its name')
    .action(
      does(async (options: GlobalOptions, key: string) =>
        (await commands()).revokeKeyCommand(key, options),
      ),
    );
}

/** Declares `skein peers`. */

import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import type { GlobalOptions } from '../../../cli/shared/output.ts';
import type { AddPeerOptions, InitPeersOptions } from './peers.ts';

export function addCommands(program: CliCommand): void {
  const commands = () => import('./peers.ts');
  const peers = program
    .add('peers', 'List and configure peer clusters (federation)')
    .helpGroup(HELP_GROUPS.federation)
    .example('skein peers')
    .handle(async (options: GlobalOptions) => (await commands()).peersCommand(options));
  peers
    .add('init', "Create this cluster's federation key and print it")
    .example('skein peers init acme --offer hello')
    .argument('<name>', 'name to advertise to peers')
    .option('--offer <skills...>', 'skills that peers may run here (default: none)')
    .option('--gateway <url>', 'NATS URL through which peers can also reach this cluster')
    .handle(async (options: InitPeersOptions, name: string) =>
      (await commands()).initPeersCommand(name, options),
    );
  peers
    .add('add', 'Add a peer cluster')
    .example('skein peers add partner --url https://partner.example.com')
    .argument('<name>', 'name to use in plans: lower-case letters, digits and -')
    .argument('[key]', "the peer's public key (default: read from its signed card at --url)")
    .option('--url <url>', "the peer's HTTP or NATS URL (default: only accept work from it)")
    .handle(async (options: AddPeerOptions, name: string, key: string | undefined) =>
      (await commands()).addPeerCommand([name, key], options),
    );
}

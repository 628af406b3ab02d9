import { type Fault, NO_ATTRIBUTES } from './fault.ts';

export const killSandbox: Fault = {
  name: 'kill-sandbox',
  title: 'Kills a sandbox host process',
  target: 'thread',
  ...NO_ATTRIBUTES,
  inject: ({ node, random }, { node: id, thread }) => {
    const hosts = node(id)?.sandboxHosts(thread) ?? [];
    hosts[Math.floor(random.next() * hosts.length)]?.kill();
    return undefined;
  },
};

/** Gateways, and the control server of a group's supervisor, for nodes that run in this process. */

import { startGroupServer } from '../../api/control/server.ts';
import { serveReplicasOf } from '../../api/embedded.ts';
import { type HttpServer, startGateway } from '../../api/http/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';

export const APP_KEY = 'a'.repeat(72);
const APP = { id: '0000000a', name: 'app', role: 'admin', tenant: 'default' };

/** Serves a data directory over its control socket, as a gateway process does. `APP_KEY` may serve any tool. */
export async function gatewayFor(
  dataDir: string,
  callers = {},
  port = 0,
  toNode?,
): Promise<HttpServer> {
  const serves = { tools: ['*'], tenants: ['*'] };
  const ownCallers = new Map(Object.entries({ [APP_KEY]: { ...APP, serves }, ...callers }));
  const warn = (): void => undefined;
  return valueIn(
    await startGateway({ dataDir, host: '127.0.0.1', port, ownCallers, warn, toNode }),
  );
}

/** Also hands the connections of replicas to the node, as a gateway process does that the node has started. */
export function gatewayOf(node: SkeinNode, dataDir: string): Promise<HttpServer> {
  const receivers = [];
  const end = (own: number) => ({
    send: (...message) => receivers[1 - own](...message),
    onMessage: (receive) => {
      receivers[own] = receive;
    },
    onClose: () => undefined,
  });
  serveReplicasOf(node, end(0));
  return gatewayFor(dataDir, {}, 0, end(1));
}

/** Answers for nodes whose data directories are in `dataDir/nodes`. `states` overrides what it reports for some. */
export async function supervisorFor(
  dataDir: string,
  nodes: Readonly<Record<string, SkeinNode>>,
  states: Readonly<Record<string, string>> = {},
) {
  const operator = {
    nodes: () =>
      Object.entries(nodes).map(([name, node]) => ({
        name,
        state: states[name] ?? 'ready',
        dataDir: `${dataDir}/nodes/${name}`,
        node: node.id,
        pid: process.pid,
        facts: node.facts(),
      })),
    status: () => ({ dataDir }),
    onChange: () => () => undefined,
  };
  return valueIn(await startGroupServer(operator, dataDir, realPorts, []));
}

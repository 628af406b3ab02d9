/**
 * A node with its defaults (state on disk, policy, audit log and traces) that serves the HTTP API and
 * hosts a sandboxed actor and the trusted counter. It answers each message from its parent with a `NodeReply`.
 */
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { queryObjects } from 'node:v8';
import { ApiKeys } from '../../../../api/http/api-keys.ts';
import { valueIn } from '../../../../contracts/index.ts';
import { startNode } from '../../../../entry/start.ts';
import { realPorts } from '../../../../host/index.ts';

export interface NodeRequest {
  readonly invite?: string | undefined;
  readonly wantsMemory?: boolean;
}

export interface Memory {
  readonly heapBytes: number;
  readonly residentBytes: number;
}

export interface NodeReply {
  readonly port: number;
  readonly apiKey: string;
  readonly partitions: number;
  /** The CPU time of the node's threads so far, without that of its sandbox hosts. */
  readonly cpuMs: number;
  /** Set if the parent has asked for it. It is measured after a garbage collection. */
  readonly memory?: Memory;
  /** Set if the parent has sent the name of a node to invite. */
  readonly invitation?: string;
}

// `dev/bench/` is a package of its own, in which the name `skein` does not resolve.
const actorEntry = import.meta.resolve('../../../../entry/actor.ts');
const hooks = registerHooks({
  resolve: (name, context, next) => next(name === 'skein/actor' ? actorEntry : name, context),
});
const { default: counter } = await import('./counter.ts');
hooks.deregister();

const { actorFile, ...options } = JSON.parse(process.argv[2] ?? '{}');
const log = { level: 'error', format: 'plain' };
const node = valueIn(await startNode({ ...options, http: { port: 0 }, log }));
const keys = new ApiKeys(options.dataDir, realPorts, () => undefined);
const apiKey = valueIn(
  keys.create({ name: 'bench', tenant: 'default', role: 'runner', expiresAtMs: null }),
);
valueIn(await node.register(valueIn(await node.describe(join(import.meta.dirname, actorFile)))));
// The methods have no effect outside their state, so they are pipelined as the sandboxed ones are.
valueIn(
  await node.actors.register({ ...counter, kind: 'trusted' }, { pipelined: true, expose: true }),
);

function memoryNow(): Memory {
  // The query collects all garbage first.
  queryObjects(class Nothing {}, { format: 'count' });
  const { heapUsed, external, rss } = process.memoryUsage();
  return { heapBytes: heapUsed + external, residentBytes: rss };
}

function reply({ invite: invited, wantsMemory }: NodeRequest = {}): void {
  const { user, system } = process.cpuUsage();
  const answer: NodeReply = {
    cpuMs: (user + system) / 1_000,
    port: Number(new URL(node.httpUrl ?? '').port),
    apiKey,
    partitions: node.facts().partitions?.owned.length ?? 0,
    ...(wantsMemory && { memory: memoryNow() }),
    ...(invited ? { invitation: valueIn(node.invite(invited)) } : {}),
  };
  process.send?.(answer);
}
process.on('message', (request: NodeRequest) => reply(request));
process.on('disconnect', () => process.exit(0));
reply();

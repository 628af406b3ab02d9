/** The real replica of `skein/app`, connected to simulated nodes. */

import type { SimulatedTime } from '../../chaos/environment/index.ts';
import type { NodeProcess } from '../../chaos/index.ts';
import type { Tool, Tools } from '../../contracts/authoring/workflow/index.ts';
import type { Random } from '../../contracts/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import type { AroundTool } from '../app/tools/around-tool.ts';
import { executeTool } from '../app/tools/execute-tool.ts';
import { Replica } from '../app/tools/replica.ts';
import type { ReplicaSocket, SocketEvents } from '../app/tools/replica-socket.ts';
import { declarationOf, toolSetOf } from '../app/tools/serve-tools.ts';

export interface ReplicaOptions {
  readonly tenant: string;
  readonly name: string;
  readonly tools: Tools;
  readonly aroundTool: AroundTool;
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly instance: string;
  /** The `NAME@VERSION` of its release. */
  readonly deployment: string;
  /** Returns the node for the next connection, which may be down. */
  readonly nextNode: () => NodeProcess;
}

const CONCURRENCY = 100;
const LATENCY_MS = 1;
const BACKOFF = { minMs: 100, maxMs: 1_000, jitterRatio: 0.5 };

/** Resolves once the cluster sends calls to the replica. Rejects if the cluster refuses it for good. */
export function startReplica(options: ReplicaOptions): Promise<Replica> {
  const { time, random, instance, deployment } = options;
  const tools = toolSetOf(options.tools, options.aroundTool);
  const declared = [...tools].map(([name, tool]) => [name, declarationOf(name, tool)]);
  const { promise, resolve, reject } = Promise.withResolvers<Replica>();
  const replica: Replica = new Replica({
    identity: {
      instance,
      name: options.name,
      deployment,
      startedAtMs: Math.floor(time.clock.wallMs()),
      concurrency: CONCURRENCY,
      tools: Object.fromEntries(declared),
    },
    timers: time.timers,
    soon: (act) => void time.timers.immediate(act),
    nowMs: time.clock.monotonicMs,
    backoffMs: (failures) => backoffDelayMs(BACKOFF, failures + 1, random),
    open: (events) => connect(options, events),
    execute: (request, controls) =>
      executeTool(tools.get(request.tool) as Tool, request, controls, () => undefined),
    // A tool takes no virtual time while it computes, so it never blocks the connection.
    startStandIn: () => undefined,
    onWelcome: () => resolve(replica),
    onFailure: (_, refusal) => refusal?.retryable === false && reject(new Error(refusal.detail)),
  });
  return promise;
}

function connect(
  { time, name, tenant, nextNode }: ReplicaOptions,
  events: SocketEvents,
): ReplicaSocket {
  const { node, life } = nextNode();
  const later = (act: () => void): void => void time.timers.after(LATENCY_MS, act);
  let isOpen = true;
  let receive = (_bytes: Uint8Array): void => undefined;
  let closed = (): void => undefined;
  const close = (): void =>
    later(() => {
      if (!isOpen) return;
      isOpen = false;
      life.act(closed);
      events.onClose();
    });
  if (!node || !life.isAlive) close();
  else {
    life.onDeath(close);
    life.act(() => {
      node.replicas.accept(
        {
          write: (bytes) => later(() => isOpen && events.onMessage(String(bytes))),
          onData: (listener) => {
            receive = listener;
          },
          onClose: (listener) => {
            closed = listener;
          },
          close,
        },
        { key: name, tenant, tools: ['*'], tenants: [tenant] },
      );
      later(() => isOpen && events.onOpen());
    });
  }
  return {
    send: (text) => later(() => isOpen && life.act(() => receive(Buffer.from(`${text}\n`)))),
    close,
  };
}

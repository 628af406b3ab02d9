/**
 * Sends halt orders between nodes and collects their acknowledgements. `root/halts` accepts a
 * record signed by another node and replies with this node's acknowledgement. The issuer asks all
 * members in parallel and retries until the timeout.
 */

import { type Clock, type NodeId, sleep, type Timers, within } from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import { type HaltReceipt, readReceipt } from './halt-acknowledgement.ts';
import { type HaltRecord, readHaltRecord, type TrustsKey, verifyHaltRecord } from './halt-order.ts';
import type { KillSwitch } from './kill-switch.ts';

interface HaltsArgs {
  readonly killSwitch: Pick<KillSwitch, 'take'>;
  readonly trusts: TrustsKey;
}

/** The name of the actor that accepts halt orders from other nodes. */
export const HALTS = 'halts';

/** Accepts halt orders from other nodes and replies with an acknowledgement. */
export const haltsActor = defineActor({
  kind: 'halts',
  initial: (args: HaltsArgs) => args,
  receive: {
    /** Takes a halt record and replies with an acknowledgement, both as JSON text. */
    take: ({ killSwitch, trusts }, text: string, ctx) => {
      const record = parsed(text);
      const reason = typeof record === 'string' ? record : verifyHaltRecord(record, trusts);
      if (typeof record === 'string' || reason !== undefined) {
        ctx.log.error('untrusted halt order rejected', { reason });
        return ctx.replyLater(Promise.resolve(JSON.stringify({ refused: reason })));
      }
      return ctx.replyLater(killSwitch.take(record).then((receipt) => JSON.stringify(receipt)));
    },
  },
});

/** The outcome of a halt order on one node. */
export interface Confirmation {
  readonly node: NodeId;
  readonly receipt: HaltReceipt | null;
  /** The time from the order to its acknowledgement, or null if none arrived. */
  readonly elapsedMs: number | null;
  /** The reason why no acknowledgement arrived. */
  readonly reason: string | null;
}

export interface CollectOptions {
  readonly system: ActorSystem;
  readonly killSwitch: Pick<KillSwitch, 'take'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly timeoutMs: number;
  readonly trusts: TrustsKey;
}

const RETRY_MS = 50;
const LOCAL_TIMEOUT = 'the local node has not confirmed the order';

/** Sends the record to each node and returns one confirmation per node, in the order of `nodes`. */
export function collectReceipts(
  record: HaltRecord,
  nodes: readonly NodeId[],
  options: CollectOptions,
): Promise<readonly Confirmation[]> {
  const { clock, system, killSwitch, timers, timeoutMs, trusts } = options;
  const startedMs = clock.monotonicMs();
  const untilMs = startedMs + timeoutMs;
  const act = record.release ? 'release' : 'halt';
  const confirmed = (node: NodeId, receipt: HaltReceipt): Confirmation => {
    const elapsedMs = Math.round((clock.monotonicMs() - startedMs) * 10) / 10;
    return { node, receipt, elapsedMs, reason: null };
  };
  const failed = (node: NodeId, why: string): Confirmation => {
    const reason = `no acknowledgement within ${timeoutMs} ms: ${why}`;
    return { node, receipt: null, elapsedMs: null, reason };
  };
  const confirmLocal = async (node: NodeId): Promise<Confirmation> => {
    const receipt = await within(timers, timeoutMs, killSwitch.take(record));
    return receipt && receipt !== 'late' ? confirmed(node, receipt) : failed(node, LOCAL_TIMEOUT);
  };
  const confirmRemote = async (node: NodeId): Promise<Confirmation> => {
    const ref = system.refAt(`skein://${node}/main/root/${HALTS}`);
    let why = 'the node does not respond';
    for (;;) {
      const leftMs = untilMs - clock.monotonicMs();
      if (!ref.ok || leftMs < 1) return failed(node, why);
      const halts = ref.value as RefOf<typeof haltsActor>;
      const answer = await system.ask(halts, 'take', JSON.stringify(record), { timeoutMs: leftMs });
      if (answer.kind === 'answered') {
        const receipt = receiptIn(answer.value, { node, order: record.id, act }, trusts);
        return typeof receipt === 'string' ? failed(node, receipt) : confirmed(node, receipt);
      }
      why = answer.error.message;
      await sleep(timers, RETRY_MS);
    }
  };
  return Promise.all(
    nodes.map((node) => (node === system.node ? confirmLocal(node) : confirmRemote(node))),
  );
}

function parsed(text: unknown): HaltRecord | string {
  if (typeof text !== 'string' || text.length > 16_384)
    return 'the order is not a string or is too long';
  try {
    return readHaltRecord(JSON.parse(text));
  } catch {
    return 'the order is not valid JSON';
  }
}

function receiptIn(
  answer: unknown,
  wanted: Parameters<typeof readReceipt>[1],
  trusts: TrustsKey,
): HaltReceipt | string {
  try {
    const value: unknown = JSON.parse(String(answer));
    const refused = Object(value) as { readonly refused?: unknown };
    if (typeof refused.refused === 'string')
      return `the node rejected the order: ${refused.refused.slice(0, 200)}`;
    return readReceipt(value, wanted, trusts);
  } catch {
    return 'the reply is not a halt acknowledgement';
  }
}

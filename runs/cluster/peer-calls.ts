/**
 * Requests and replies of any size between the nodes' `runs` actors. Both travel as JSON text. Text
 * that is too large for one message stays with its sender, and the receiver fetches it in parts.
 */
import {
  type Checked,
  errorOf,
  failure,
  type NodeId,
  type Result,
  success,
} from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import { partsOf } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';

/** Serves one kind of request. `check` validates it first, because it comes from another node. */
export interface PeerMethod<Request = never> {
  readonly check: (request: unknown) => Checked<unknown>;
  readonly serve: (request: Request, from: NodeId | undefined) => Promise<Result<unknown>>;
}

type Packed = string | { readonly held: number; readonly parts: number };

/** The name of the actor on each node. */
export const RUNS = 'runs';
/** A character takes up to 3 bytes, and a message between nodes is limited to 1 MiB. */
const PART_LENGTH = 256 * 1024;
const PARTS_MAX = 1_024;
/** The total length of the texts that wait to be fetched, and how long each waits. */
const HELD_LENGTH_MAX = 512 * 1024 * 1024;
const HELD_MS = 60_000;
const PART_MS = 10_000;

/** Calls methods on other nodes, and serves theirs. */
export class PeerCalls {
  readonly #system: ActorSystem;
  readonly #methods: Readonly<Record<string, PeerMethod>>;
  readonly #held = new Map<number, readonly string[]>();
  #heldLength = 0;
  #lastHeld = 0;

  constructor(system: ActorSystem, methods: Readonly<Record<string, PeerMethod>>) {
    this.#system = system;
    this.#methods = methods;
    treeOf(system).start('peers', RUNS, runsActor, { calls: this });
  }

  /**
   * Calls a method on a node, which may be this one. Fails with PEER_AWAY if the request was certainly
   * not served, with NODE_AWAY if that is unknown, or as the method does.
   */
  async call<T>(
    node: NodeId,
    method: string,
    request: unknown,
    timeoutMs: number,
  ): Promise<Result<T>> {
    const own = node === this.#system.node ? this.#methods[method] : undefined;
    if (own) return own.serve(request as never, undefined) as Promise<Result<T>>;
    const ref = this.#refOf(node);
    const body = this.#pack(request);
    if (!body.ok) return body;
    const answer =
      ref && (await this.#system.ask(ref, 'call', { method, body: body.value }, { timeoutMs }));
    if (!answer || answer.kind === 'not-delivered') return failure('PEER_AWAY', { peer: node });
    const reply = answer.kind === 'answered' ? await this.#unpack(answer.value, node) : undefined;
    if (isResult(reply)) return reply as Result<T>;
    return failure('NODE_AWAY', {
      reason: `${node} did not answer a request, which it may have carried out`,
    });
  }

  /** Serves a request of another node. */
  async serve(request: unknown, from: NodeId | undefined): Promise<Packed> {
    const { method: name, body } = Object(request) as {
      readonly method?: unknown;
      readonly body?: Packed;
    };
    const method =
      typeof name === 'string' && Object.hasOwn(this.#methods, name)
        ? this.#methods[name]
        : undefined;
    const given = await this.#unpack(body, from);
    const unknown = {
      pointer: '/method',
      found: 'an unknown method',
      expected: 'a method of this release',
    };
    const checked = method?.check(given) ?? { ok: false, mismatch: unknown };
    const result = checked.ok
      ? await method
          ?.serve(given as never, from)
          .catch((thrown) => ({ ok: false, error: errorOf(thrown) }))
      : failure('ARGUMENT_INVALID', { argument: 'request', ...checked.mismatch });
    const packed = this.#pack(result);
    return packed.ok ? packed.value : JSON.stringify(packed);
  }

  /** Returns one part of a held text. Fetching the last part releases the text. */
  part(held: number, at: number): string | null {
    const parts = this.#held.get(held);
    if (parts && at === parts.length - 1) this.#release(held);
    return (Number.isInteger(at) && parts?.[at]) || null;
  }

  #refOf(node: NodeId): RefOf<typeof runsActor> | undefined {
    const ref = this.#system.refAt(`skein://${node}/main/root/${RUNS}`);
    return ref.ok ? (ref.value as RefOf<typeof runsActor>) : undefined;
  }

  #pack(value: unknown): Result<Packed> {
    const text = JSON.stringify(value ?? null);
    if (text.length <= PART_LENGTH) return success(text);
    if (this.#heldLength + text.length > HELD_LENGTH_MAX || text.length > PARTS_MAX * PART_LENGTH)
      return failure('OVERLOADED', {
        reason: 'too much data is waiting to be sent to other nodes',
      });
    const held = ++this.#lastHeld;
    const parts = partsOf(text, PART_LENGTH);
    this.#held.set(held, parts);
    this.#heldLength += text.length;
    this.#system.timers.after(HELD_MS, () => this.#release(held));
    return success({ held, parts: parts.length });
  }

  #release(held: number): void {
    for (const part of this.#held.get(held) ?? []) this.#heldLength -= part.length;
    this.#held.delete(held);
  }

  /** Returns undefined if the text is incomplete or not JSON. */
  async #unpack(packed: Packed | undefined, from: NodeId | undefined): Promise<unknown> {
    const texts = typeof packed === 'string' ? [packed] : [];
    const { held = 0, parts } = Object(packed) as Partial<Exclude<Packed, string>>;
    const count = typeof parts === 'number' && parts <= PARTS_MAX ? parts : 0;
    const ref = from && count > 0 ? this.#refOf(from) : undefined;
    for (let at = 0; ref && at < count; at++) {
      const part = await this.#system.ask(ref, 'part', { held, at }, { timeoutMs: PART_MS });
      if (part.kind !== 'answered' || typeof part.value !== 'string') return undefined;
      texts.push(part.value);
    }
    try {
      return JSON.parse(texts.join(''));
    } catch {
      return undefined;
    }
  }
}

/** Returns whether a call failed because the other node's release lacks the method. */
export const isUnknownMethod = (reply: Result<unknown>): boolean =>
  !reply.ok &&
  reply.error.code === 'ARGUMENT_INVALID' &&
  Object(reply.error.details).pointer === '/method';

/** Returns whether a value from another node has the shape of a `Result`. */
export function isResult(value: unknown): boolean {
  const { ok, error } = Object(value) as { readonly ok?: unknown; readonly error?: unknown };
  const { code, message, details } = Object(error) as Readonly<Record<string, unknown>>;
  return (
    ok === true ||
    (ok === false &&
      typeof code === 'string' &&
      typeof message === 'string' &&
      typeof details === 'object')
  );
}

/** Serves other nodes' requests about the runs in this node's partitions. */
const runsActor = defineActor({
  kind: RUNS,
  initial: (args: { readonly calls: PeerCalls }) => args,
  receive: {
    call: ({ calls }, request: { readonly method: string; readonly body: Packed }, ctx) =>
      ctx.replyLater(calls.serve(request, ctx.askedFrom)),
    part: ({ calls }, wanted: { readonly held: number; readonly at: number }) =>
      calls.part(wanted?.held, wanted?.at),
    /** Chaos experiments use it to check that nodes reach each other. */
    ping: () => true,
  },
});

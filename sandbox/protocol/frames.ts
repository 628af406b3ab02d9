/**
 * The protocol between the node and a host process. The node treats the host as hostile: each frame
 * is measured, parsed and validated against a closed schema, and any violation kills the host with
 * a `protocol` exit. The host trusts the node's frames.
 */

import Type, { type Static } from 'typebox';
import {
  type CapabilityGrants,
  closed,
  fits,
  type Json,
  LIMITS,
  type ResourceContract,
} from '../../contracts/index.ts';
import {
  CALL_ARGUMENTS_MAX,
  CALL_NAMES,
  CAPABILITY_NAMES,
  STORAGE_READ,
  WAIT,
} from '../capabilities/call-table.ts';
import { encodedBytesOf } from '../capabilities/http-limits.ts';
import { PROPERTIES_LENGTH_MAX } from '../guest/diagnostics.ts';
import type { BatchMember, RunEntry, RunRules } from '../run/schema-rules.ts';
import { exceededBound, type JsonBounds } from './json-measure.ts';
import { parseSplitJson, TEXTS_START } from './long-texts.ts';

/**
 * Node to host: the module for subsequent runs. It is sent once because it can be far larger than
 * an input.
 */
export interface ModuleFrame {
  readonly kind: 'module';
  readonly source: string;
  /** Default: 0. */
  readonly compartment?: number | undefined;
}

/**
 * Node to host: run the module. A host executes one run at a time, so this suspends any waiting
 * run.
 */
export interface RunFrame {
  readonly kind: 'run';
  /** Counts from 1. Run 0 is a warm-up, whose end is not reported. */
  readonly run: number;
  readonly input: Json;
  readonly entry: RunEntry['kind'];
  readonly rules: RunRules;
  readonly resources: ResourceContract;
  /** Extra CPU time for loading a module that this process has not compiled yet. */
  readonly loadMs: number;
  readonly argumentCap: ArgumentBounds;
  /** Whether logging is granted. The node checks all other grants on each call. */
  readonly log: boolean;
  readonly seed: readonly number[];
  readonly startWallMs: number;
  readonly webAssembly: boolean;
  /**
   * Set if the run may use a resident realm. It identifies the package, and only runs with the same
   * value share a realm.
   */
  readonly resident?: string;
  /**
   * Set if the node will not suspend this turn. Only then may it make host calls in a resident realm,
   * because a re-execution would lack the module variables that it has seen.
   */
  readonly holdsHost?: true;
  /**
   * Seeds the module's top level separately, so that the handler draws the same random numbers in a
   * fresh realm as in a resident one.
   */
  readonly loadSeed?: readonly number[];
  /** Set if `input` lists the inputs of several turns. The value is then a list of outputs. */
  readonly batch?: TurnBatch;
  /** Set if `input` lists the inputs of several skill calls. The value is then a list of results. */
  readonly calls?: readonly BatchedCall[];
  /** Set if the activations in `input` are of several packages, whose `log` replaces that of the frame. */
  readonly members?: readonly MemberModule[];
  /** See `RunRequest.compartments`. Default: only 0. */
  readonly compartments?: readonly number[] | undefined;
  /** For an unsandboxed skill: an ID of the call that is stable across retries. */
  readonly callId?: string;
}

/** What a host needs of a `BatchMember`. */
export type MemberModule = Pick<BatchMember, 'module' | 'source'> & Pick<RunFrame, 'log'>;

/** What differs between the calls of a batch, besides the input. */
export type BatchedCall = Pick<RunFrame, 'seed' | 'loadSeed' | 'startWallMs'>;

/** The turns of a batch. Each names its rules by their index. */
export interface TurnBatch {
  readonly turns: readonly {
    readonly seed: readonly number[];
    readonly follows: boolean;
    readonly rules: number;
  }[];
  readonly rules: readonly RunRules[];
}

/**
 * Node to host: the answer to one host call. Answers are delivered one at a time, in the order
 * sent.
 */
export type AnswerFrame = {
  readonly kind: 'answer';
  readonly run: number;
  readonly seq: number;
  readonly atMs: number;
} & (
  | {
      readonly ok: true;
      readonly value: Json;
      /** The value is a `ResponsePart`, and the call's answer is still to come. */
      readonly isPart?: true;
    }
  | {
      readonly ok: false;
      readonly code: string;
      readonly message: string;
      readonly retryable: boolean;
      /** Set for a network error and for a guard's refusal. */
      readonly details?: Json;
    }
);

/** Any frame that the node sends to a host process. */
export type NodeFrame = ModuleFrame | RunFrame | AnswerFrame;

const text = (maxLength: number) => Type.String({ maxLength });
const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const amount = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const oneOf = <const T extends string>(...values: readonly T[]) =>
  Type.Unsafe<T>({ enum: [...values] });

const place = { pointer: text(400), found: text(200), expected: text(400) };

/** How the run ended, as reported by the host. `run/run-result.ts` converts it to a result. */
export const EndingSchema = Type.Union([
  Type.Object({ kind: Type.Literal('value'), value: Type.Unsafe<Json>({}) }, closed),
  Type.Object(
    {
      kind: Type.Literal('threw'),
      name: text(200),
      message: text(4_000),
      stack: Type.Optional(text(8_000)),
      /** The JSON of the thrown value's causes and other properties. */
      properties: Type.Optional(text(PROPERTIES_LENGTH_MAX)),
      /** Set if the error marks itself as transient. */
      retryable: Type.Optional(Type.Boolean()),
      /** The HTTP status that a client library attached to the error. */
      status: Type.Optional(Type.Integer({ minimum: 100, maximum: 599 })),
    },
    closed,
  ),
  Type.Object({ kind: Type.Literal('call-failed'), seq: count }, closed),
  Type.Object(
    {
      kind: Type.Literal('call-refused'),
      code: oneOf('CAPABILITY_DENIED', 'HOST_CALL_INVALID', 'HOST_CALLS_EXCEEDED', 'LOG_EXCEEDED'),
      capability: oneOf(...CAPABILITY_NAMES, 'timer', 'storage'),
      reason: text(1_000),
    },
    closed,
  ),
  Type.Object({ kind: Type.Literal('refused'), reason: text(1_000) }, closed),
  Type.Object({ kind: Type.Literal('input-invalid'), ...place }, closed),
  Type.Object({ kind: Type.Literal('output-invalid'), ...place }, closed),
  Type.Object(
    { kind: Type.Literal('output-too-large'), unit: oneOf('bytes', 'levels', 'values') },
    closed,
  ),
  Type.Object({ kind: Type.Literal('never-settled') }, closed),
  Type.Object({ kind: Type.Literal('limit'), limit: oneOf('cpu', 'wall', 'heap') }, closed),
]);
/** How a skill's code ended, as reported by its host process. */
export type Ending = Static<typeof EndingSchema>;

/** The length of a `stray` frame's message, at which the frame fits the limit of an idle host. */
export const STRAY_LENGTH_MAX = 1_200;
/** A process sends at most this many `stray` frames between the starts of two runs. */
export const STRAYS_MAX = 20;

/** The fields of a skill's log line. */
export const LOG_LINE = {
  level: oneOf('debug', 'info', 'warn', 'error'),
  message: Type.String(),
  fields: Type.Optional(Type.Unsafe<Json>({})),
};

const HostFrameSchema = Type.Union([
  Type.Object(
    {
      kind: Type.Literal('ready'),
      isolatedVm: text(40),
      node: text(40),
      /** Required defences that are not active. */
      missing: Type.Array(text(100), { maxItems: 20 }),
      /** The host's operating system confinement. Absent on platforms that do not expose it. */
      os: Type.Optional(
        Type.Object(
          {
            namespaces: Type.Array(text(40), { maxItems: 10 }),
            user: Type.Integer({ minimum: -1, maximum: 0xffff_ffff }),
            noNewPrivileges: Type.Boolean(),
            capabilityless: Type.Boolean(),
            seesAllFiles: Type.Boolean(),
            isFiltered: Type.Optional(Type.Boolean()),
          },
          closed,
        ),
      ),
    },
    closed,
  ),
  Type.Object(
    {
      kind: Type.Literal('call'),
      run: count,
      seq: count,
      name: oneOf(...CALL_NAMES, WAIT, STORAGE_READ),
      args: Type.Unsafe<readonly Json[]>({ type: 'array', maxItems: CALL_ARGUMENTS_MAX }),
    },
    closed,
  ),
  /** The signal of a `fetch` has aborted or, with a `seq` of 0, the code has returned. Each call still gets an answer. */
  Type.Object({ kind: Type.Literal('abort'), run: count, seq: count }, closed),
  /** The run is idle until its next answer. `answered` counts the answers that it has received. */
  Type.Object({ kind: Type.Literal('waits'), run: count, answered: count }, closed),
  /**
   * A turn has left its resident realm, and must be sent again for a fresh one. `ending` is the reason,
   * with which the turn fails if it does not repeat the calls that it has made.
   */
  Type.Object(
    {
      kind: Type.Literal('restart'),
      run: count,
      cpuMs: amount,
      ending: Type.Optional(EndingSchema),
    },
    closed,
  ),
  Type.Object({ kind: Type.Literal('log'), run: count, ...LOG_LINE }, closed),
  Type.Object({ kind: Type.Literal('item'), run: count, value: Type.Unsafe<Json>({}) }, closed),
  /** An unsandboxed run that has ended left an error behind. */
  Type.Object({ kind: Type.Literal('stray'), run: count, message: text(STRAY_LENGTH_MAX) }, closed),
  Type.Object(
    {
      kind: Type.Literal('done'),
      run: count,
      cpuMs: amount,
      heapBytes: amount,
      limitTouched: Type.Boolean(),
      ending: EndingSchema,
      /** The process must not be reused. */
      isBroken: Type.Optional(Type.Boolean()),
    },
    closed,
  ),
]);
/** Any frame that a host process sends to the node. */
export type HostFrame = Static<typeof HostFrameSchema>;
/** Host to node: a skill's host call. */
export type CallFrame = Extract<HostFrame, { kind: 'call' }>;
export type LogFrame = Extract<HostFrame, { kind: 'log' }>;
export type DoneFrame = Extract<HostFrame, { kind: 'done' }>;
export type RestartFrame = Extract<HostFrame, { kind: 'restart' }>;
export type ReadyFrame = Extract<HostFrame, { kind: 'ready' }>;

const isHostFrame = fits(HostFrameSchema);
const utf8 = new TextDecoder('utf-8', { fatal: true });

/** The depth and the objects that a frame adds around the skill's data. */
const ENVELOPE: JsonBounds = { depth: 4, nodes: 64 };

export function parseHostFrame(
  bytes: Uint8Array,
  data: JsonBounds,
): { readonly frame: HostFrame } | { readonly invalid: string } {
  const bounds = { depth: data.depth + ENVELOPE.depth, nodes: data.nodes + ENVELOPE.nodes };
  const textsAt = bytes.indexOf(TEXTS_START.charCodeAt(0));
  const exceeded = exceededBound(textsAt < 0 ? bytes : bytes.subarray(0, textsAt), bounds);
  if (exceeded) return { invalid: `a frame over its ${exceeded} limit` };
  let text: string;
  let parsed: unknown;
  try {
    text = utf8.decode(bytes);
    parsed = parseSplitJson(text);
  } catch {
    return { invalid: 'a frame that is not valid UTF-8 JSON' };
  }
  if (!isHostFrame(parsed)) return { invalid: 'a frame that matches no known schema' };
  // A wrong length can divide a surrogate pair.
  if ((textsAt >= 0 || SUSPICIOUS.test(text)) && !isSafeJson(parsed))
    return { invalid: 'a forbidden key, a lone surrogate or a non-finite number' };
  return { frame: parsed };
}

/** Only text that matches this can fail `isSafeJson`, so most frames skip the walk. */
const SUSPICIOUS = /__proto__|\\u|[eE]\+?\d{3}|\d{16}/;

/**
 * Rejects `__proto__` keys, and strings or numbers that have no canonical form (`1e999` parses as
 * Infinity). The guest's encoder refuses both, so a host that sends one has bypassed it. Depth and
 * size have already been checked.
 */
function isSafeJson(value: unknown): boolean {
  if (typeof value === 'string') return value.isWellFormed();
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object' || value === null) return true;
  if (Array.isArray(value)) return value.every(isSafeJson);
  return Object.entries(value).every(
    ([key, item]) => key !== '__proto__' && key.isWellFormed() && isSafeJson(item),
  );
}

/** The limits on a host call's arguments. */
export interface ArgumentBounds extends JsonBounds {
  readonly bytes: number;
  /** The total for all calls of a run, because the effect log stores every one. */
  readonly totalBytes: number;
}

/** What the size of a run's host calls depends on. */
export interface CallLimits {
  readonly resources: ResourceContract;
  readonly grants?: CapabilityGrants;
}

/** A skill that may return a large value may also pass one to a host call, such as an attachment. */
export function argumentBoundsOf({
  resources: { outputBytes },
  grants,
}: CallLimits): ArgumentBounds {
  const requestBytes = encodedBytesOf(grants?.http);
  return {
    bytes: Math.max(LIMITS.hostCallArgumentBytes, outputBytes, requestBytes),
    depth: 32,
    nodes: LIMITS.skillOutputNodes,
    totalBytes: Math.max(8 * LIMITS.hostCallArgumentBytes, outputBytes, 2 * requestBytes),
  };
}

/** Returns the limit on the total size of a run's answers, which the effect log also stores. */
export const answerBytesOf = ({ grants }: CallLimits): number =>
  Math.max(32 * LIMITS.hostCallResultBytes, 2 * encodedBytesOf(grants?.http));

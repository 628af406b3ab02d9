/**
 * The requests with which the owner of a run or an actor has its code executed on another node. They
 * travel in the message `execute` of that node's delegate actor. A call and its outcome are JSON text,
 * or the handle of a long one.
 */
import { hash } from 'node:crypto';
import Type from 'typebox';
import { isTransfer, receiveText, type Transfer } from '../../cluster/index.ts';
import {
  type Checked,
  checker,
  closed,
  type NodeId,
  type SkillPackage,
} from '../../contracts/index.ts';
import {
  CarriedContextSchema,
  DEFAULT_RESOURCES,
  ErrorSchema,
  ManifestSchema,
  TraceHeadersSchema,
  UsageSchema,
} from '../../contracts/schemas.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Execution, Invocation } from '../execution.ts';
import { outsideCapabilitiesOf } from '../side-effects.ts';

export type ExecutorRequest =
  /** Asks for an `ExecutorReport`. */
  | { readonly kind: 'report' }
  /** Asks for a `CallReply`. `terms` are those of the sender, and `call` is a `ForwardedCall`. */
  | { readonly kind: 'call'; readonly terms: string; readonly call: string | Transfer }
  /** Is passed on to the skill pool as `expediteLane`. `skill` is the key of a package. */
  | {
      readonly kind: 'expedite';
      readonly skill: string;
      readonly tenant: string;
      readonly lane: string;
    };

/** Whether a node can execute calls now. */
export interface ExecutorReport {
  /** A digest of its release, sandbox and policy. It is null while the node takes no calls. */
  readonly terms: string | null;
  readonly isSaturated: boolean;
}

export type CallReply =
  /** `outcome` is a `CallOutcome`. */
  | { readonly kind: 'executed'; readonly outcome: string | Transfer }
  /** The call must be sent again with its packages. */
  | { readonly kind: 'lacks-code' }
  /** The node takes no calls under these terms. */
  | { readonly kind: 'unavailable' }
  /** The node does not take this call. */
  | { readonly kind: 'refused' };

export type CallOutcome = Pick<Execution, 'result' | 'usage' | 'limitTouched'>;

/** The fields of an invocation that mean the same on every node. */
type PortableRequest = Pick<Invocation, keyof typeof RequestSchema.properties>;

export interface ForwardedCall {
  readonly request: PortableRequest;
  /** The keys of `Invocation.skill`, and then of `Invocation.packages`. */
  readonly keys: readonly string[];
  /** The packages with those keys, once the receiver has asked for them. */
  readonly code?: readonly SkillPackage[];
  /** How long the call may be queued. */
  readonly startWithinMs: number;
}

/** The longest call or outcome. Beyond this, the copies would cost more memory than the host that they save. */
export const CALL_BYTES_MAX = 16 * 1024 * 1024;

const text = Type.String();
const amount = Type.Number({ minimum: 0 });
const flag = Type.Optional(Type.Boolean());
const MemberSchema = Type.Object({
  name: text,
  principal: Type.Object({ name: text, version: text, contentHash: text, tenant: text }),
  module: text,
  source: Type.Optional(text),
});
const TurnSchema = Type.Object({
  message: Type.Optional(text),
  seed: text,
  follows: Type.Boolean(),
});
const RequestSchema = Type.Object(
  {
    tenant: text,
    entry: Type.Union([
      Type.Object(
        { kind: Type.Literal('workflow'), members: Type.Optional(Type.Array(MemberSchema)) },
        closed,
      ),
      Type.Object(
        {
          kind: Type.Literal('actor'),
          message: Type.Optional(text),
          batch: Type.Optional(Type.Array(TurnSchema)),
        },
        closed,
      ),
    ]),
    input: Type.Unknown(),
    grants: Type.Object(
      { log: flag, clock: flag, random: flag },
      { additionalProperties: Type.Literal(false) },
    ),
    withheld: Type.Optional(Type.Record(text, text)),
    resources: Type.Object(
      Object.fromEntries(Object.keys(DEFAULT_RESOURCES).map((name) => [name, amount])),
      closed,
    ),
    responseBytes: Type.Optional(amount),
    seed: text,
    startWallMs: amount,
    attempt: amount,
    task: Type.Optional(text),
    callerTrace: Type.Optional(TraceHeadersSchema),
    callerContext: Type.Optional(CarriedContextSchema),
    lane: Type.Optional(text),
    isBackground: flag,
    isCompact: flag,
    rebuildsLane: flag,
  },
  closed,
);
const PackageSchema = Type.Object({
  // The package that stands for a deployment has a name, a version and limits that no skill can declare.
  manifest: Type.Object({
    ...ManifestSchema.properties,
    name: text,
    version: text,
    resources: Type.Optional(Type.Record(text, amount)),
  }),
  source: text,
  contentHash: text,
  folder: Type.Optional(text),
  deployment: Type.Optional(Type.Object({ name: text, version: text })),
});

export const checkRequest = checker(
  Type.Union([
    Type.Object({ kind: Type.Literal('report') }),
    Type.Object({ kind: Type.Literal('call'), terms: text, call: Type.Unknown() }),
    Type.Object({ kind: Type.Literal('expedite'), skill: text, tenant: text, lane: text }),
  ]),
) as (value: unknown) => Checked<ExecutorRequest>;

export const checkReport = checker(
  Type.Object({ terms: Type.Union([text, Type.Null()]), isSaturated: Type.Boolean() }),
);

export const checkReply = checker(
  Type.Union([
    Type.Object({ kind: Type.Literal('executed'), outcome: Type.Unknown() }),
    Type.Object({ kind: Type.Enum(['lacks-code', 'unavailable', 'refused']) }),
  ]),
) as (value: unknown) => Checked<CallReply>;

export const checkCall = checker(
  Type.Object(
    {
      request: RequestSchema,
      keys: Type.Array(text, { minItems: 1 }),
      code: Type.Optional(Type.Array(PackageSchema)),
      startWithinMs: amount,
    },
    closed,
  ),
) as (value: unknown) => Checked<ForwardedCall>;

export const checkOutcome = checker(
  Type.Object(
    {
      result: Type.Union([
        Type.Object({ ok: Type.Literal(true), value: Type.Unknown() }),
        Type.Object({ ok: Type.Literal(false), error: ErrorSchema }),
      ]),
      usage: UsageSchema,
      limitTouched: Type.Boolean(),
    },
    closed,
  ),
) as (value: unknown) => Checked<CallOutcome>;

/** Returns whether a call only computes, so that any node can execute it, and more than once. */
export function isPortable({ entry, skill, packages = [], storage }: Invocation): boolean {
  if ([skill, ...packages].some(({ manifest }) => manifest.sandbox === false)) return false;
  // The host calls of a workflow are commands, which its owner performs.
  if (entry?.kind === 'workflow') return true;
  return (
    entry?.kind === 'actor' &&
    storage === undefined &&
    outsideCapabilitiesOf({ manifest: skill.manifest }).length === 0
  );
}

const keys = new WeakMap<SkillPackage, string>();

/** Identifies a package. The policy also judges its origin, which the content hash does not cover. */
export const packageKeyOf = (skill: SkillPackage): string =>
  keys.getOrInsertComputed(skill, ({ contentHash, folder, deployment }) =>
    hash('sha256', JSON.stringify([contentHash, folder, deployment]), 'base64url'),
  );

/** Reads a text that `sender` has sent. Returns undefined if it is too long, incomplete or invalid. */
export async function readCarried<T>(
  system: ActorSystem,
  sender: NodeId,
  carried: unknown,
  check: (value: unknown) => Checked<T>,
): Promise<T | undefined> {
  const isLong = isTransfer(carried, sender) && carried.bytes <= CALL_BYTES_MAX;
  const received = isLong ? await receiveText(system, carried) : undefined;
  const json = received?.ok ? received.value : carried;
  if (typeof json !== 'string') return undefined;
  try {
    const checked = check(JSON.parse(json));
    return checked.ok ? checked.value : undefined;
  } catch {
    return undefined;
  }
}

/**
 * The delegation protocol: an offer that is accepted or rejected, then the task and its execution.
 * A skill is identified by name, version and content hash, and each node runs its own copy under
 * its own policy. Inputs and outputs travel as JSON text, so the transport never interprets their
 * depth or keys. A long text is replaced by the handle of a transfer (cluster/chunked-transfer.ts).
 */

import Type, { type Static } from 'typebox';
import type { Transfer } from '../../cluster/index.ts';
import {
  type Checked,
  checker,
  closed,
  LIMITS,
  type Mismatch,
  type SkillPackage,
  type TenantId,
} from '../../contracts/index.ts';
import {
  CarriedContextSchema,
  DEFAULT_RESOURCES,
  ErrorSchema,
  GrantSchema,
  invalidJson,
  ManifestSchema,
  PriceSchema,
  TraceHeadersSchema,
  UsageSchema,
} from '../../contracts/schemas.ts';
import { ActorRef } from '../../kernel/index.ts';
import type { Execution, ExecutionRequest } from '../execution.ts';

const perMillion = Type.Number({ minimum: 0 });
const modelPrice = Type.Object({ input: perMillion, output: perMillion }, closed);
const AttemptUsageSchema = Type.Object(
  {
    ...UsageSchema.properties,
    prices: Type.Optional(
      Type.Record(Type.String(), Type.Union([modelPrice, Type.Null()]), { maxProperties: 1_000 }),
    ),
  },
  closed,
);

/** Identifies one exact version of a skill across nodes. */
export interface SkillName {
  readonly name: string;
  readonly version: string;
  readonly contentHash: string;
}

export const delegateAddress = (node: string): string => `skein://${node}/main/root/delegate`;

export interface Offer {
  /** The name of the call, `run/step/index`. It is the same for every attempt on any node. */
  readonly task: string;
  readonly skill: SkillName;
  readonly tenant: TenantId;
}

/** A call that one node executes for another. */
export interface Task extends Offer {
  readonly request: ExecutionRequest;
  /** If set, the reply is `{ execution, claim }`. */
  readonly job?: JobTerms;
  /** The proxy for the run's budget, if the budget limits the call's host calls. */
  readonly purse?: ActorRef;
  /**
   * The key-value store of the requesting node, so that a skill sees the same keys wherever it
   * runs.
   */
  readonly kv: ActorRef;
}

/** The parts of a task that a signed result refers to. */
export type SignedTask = Pick<Task, 'skill' | 'request' | 'job'>;

/** The description of a skill that a node sends to one that lacks it. */
export type SkillCard = Pick<SkillPackage, 'manifest' | 'contentHash'>;

/** Returns the name under which other nodes know a skill. */
export const skillNameOf = ({ manifest, contentHash }: SkillCard): SkillName => ({
  name: manifest.name,
  version: manifest.version,
  contentHash,
});

export const skillKey = ({ name, version, contentHash }: SkillName): string =>
  `${name}@${version} ${contentHash}`;

const text = (maxLength: number) => Type.String({ minLength: 1, maxLength });
const amount = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const hash = Type.String({ pattern: '^[0-9a-f]{64}$' });
const skill = Type.Object({ name: text(64), version: text(64), contentHash: hash }, closed);
const tenant = Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' });
const offer = { task: text(300), skill, tenant };

const JobSchema = Type.Object(
  {
    id: Type.String({ pattern: '^job-[0-9a-f]{24}$' }),
    role: Type.Enum(['work', 'vote']),
    price: PriceSchema,
    /** CPU time beyond this is not paid for. */
    paidCpuMs: amount,
  },
  closed,
);
/** The role and the price that a node is offered for a signed, paid task. */
export type JobTerms = Static<typeof JobSchema>;

const TapeSchema = Type.Object(
  {
    seed: text(400),
    startWallMs: amount,
    keepsOrder: Type.Optional(Type.Literal(true)),
    effects: Type.Array(
      Type.Object(
        {
          seq: amount,
          name: text(100),
          args: Type.Array(Type.Unknown()),
          answer: Type.Optional(
            Type.Union([
              Type.Object({ ok: Type.Literal(true), value: Type.Unknown() }, closed),
              Type.Object({ ok: Type.Literal(false), error: ErrorSchema }, closed),
            ]),
          ),
          atMs: Type.Optional(amount),
        },
        closed,
      ),
    ),
  },
  closed,
);

const RequestSchema = Type.Object(
  {
    input: Type.Unknown(),
    grants: GrantSchema,
    resources: Type.Object(
      Object.fromEntries(Object.keys(DEFAULT_RESOURCES).map((name) => [name, amount])),
      closed,
    ),
    seed: text(400),
    startWallMs: amount,
    attempt: Type.Integer({ minimum: 1, maximum: 1_000 }),
    timeLeftMs: Type.Optional(amount),
    task: Type.Optional(text(300)),
    callerTrace: Type.Optional(TraceHeadersSchema),
    callerContext: Type.Optional(CarriedContextSchema),
    sortsKeys: Type.Optional(Type.Literal(true)),
    tape: Type.Optional(TapeSchema),
    resumes: Type.Optional(
      Type.Object({ effects: TapeSchema.properties.effects, logBytes: amount }, closed),
    ),
  },
  closed,
);

const { input, grants, resources } = RequestSchema.properties;
/** The schema of a `Question` in a file. */
export const QuestionSchema = Type.Object(
  { package: hash, input, grants, resources, tape: TapeSchema },
  closed,
);

/** The schema of a `SignedTask`. */
export const SignedTaskSchema = Type.Object({
  skill,
  request: RequestSchema,
  job: Type.Optional(JobSchema),
});

export const checkOffer = checker(Type.Object(offer, closed));
const checkMessage = checker(
  Type.Object(
    {
      ...offer,
      request: Type.String(),
      kv: Type.Unknown(),
      purse: Type.Optional(Type.Unknown()),
      job: Type.Optional(JobSchema),
    },
    closed,
  ),
);
const checkRequest = checker(RequestSchema);
export const checkSkillNames = checker(Type.Array(skill, { maxItems: 1_000 }));
export const checkSkillCard = checker(
  Type.Object({ manifest: ManifestSchema, contentHash: hash }, closed),
);
const checkExecution = checker(
  Type.Object(
    {
      result: Type.Union([
        Type.Object({ ok: Type.Literal(true), value: Type.Unknown() }, closed),
        Type.Object({ ok: Type.Literal(false), error: ErrorSchema }, closed),
      ]),
      usage: AttemptUsageSchema,
      tape: TapeSchema,
      outputHash: Type.Optional(hash),
      limitTouched: Type.Boolean(),
      thread: Type.String({ maxLength: 64 }),
      exit: Type.Optional(Type.Unknown()),
    },
    closed,
  ),
);

/** A task as it is sent to another node. */
export interface TaskMessage extends Offer {
  readonly request: string | Transfer;
  readonly kv: ActorRef;
  readonly purse?: ActorRef;
  readonly job?: JobTerms;
}

export const taskMessage = (task: Task): TaskMessage & { readonly request: string } => ({
  ...task,
  // The reasons for withheld capabilities stay on the node that decided them.
  request: JSON.stringify({ ...task.request, withheld: undefined }),
});

/** Returns why every other node would reject a task, or undefined if it can be sent. */
export function whyUnsendable(task: Task): string | undefined {
  if (task.request.guards)
    return 'a call with guards must execute on the node of its run, which serves them';
  const { request } = taskMessage(task);
  if (Buffer.byteLength(request) > LIMITS.transferBytes)
    return `the input and effect log exceed ${LIMITS.transferBytes} bytes, the limit between nodes`;
  const invalid = invalidJson(JSON.parse(request));
  return invalid && `the call cannot be sent to another node: ${wrong(invalid)}`;
}

/** Validates a task from another node. Returns a description of the problem if it is invalid. */
export function readTask(received: unknown): Task | string {
  const message = checkMessage(received);
  if (!message.ok) return wrong(message.mismatch);
  const request = read(message.value.request, checkRequest);
  if (typeof request === 'string') return request;
  const { kv, purse } = message.value;
  if (!(kv instanceof ActorRef)) return '/kv: expected an actor';
  if (purse !== undefined && !(purse instanceof ActorRef)) return '/purse: expected an actor';
  return { ...message.value, request, kv } as unknown as Task;
}

/**
 * Parses and validates an execution from another node. Returns a description of the problem if it
 * is invalid.
 */
export const readExecution = (received: unknown): Execution | string =>
  typeof received === 'string'
    ? (read(received, checkExecution) as Execution | string)
    : '/: expected JSON text';

function read<T>(text: string, check: (value: unknown) => Checked<T>): T | string {
  try {
    const value: unknown = JSON.parse(text);
    const invalid = invalidJson(value);
    if (invalid) return wrong(invalid);
    const checked = check(value);
    return checked.ok ? checked.value : wrong(checked.mismatch);
  } catch {
    return '/: expected JSON text';
  }
}

const wrong = ({ pointer, found, expected }: Mismatch): string =>
  `${pointer}: found ${found}, expected ${expected}`;

/** The reason with which a starting or stopping node refuses a task. */
export const DRAINING = 'the node is draining';

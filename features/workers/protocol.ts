/**
 * The messages between a worker and its hub, the node that it is connected to.
 *
 *     hub     challenge   a random text and the time
 *     worker  hello       its key, its signature of the challenge, its labels and its slots
 *     hub     admission   whether it is accepted
 *     hub     order       one call, numbered from 1
 *     worker  reply       under the same number
 *     hub     statement   its earnings whenever they change, if its hello asked for that
 *
 * After the hello a worker can only reply. No message lets it ask the cluster for anything. Fields
 * that a side does not know are ignored, because workers upgrade at their own pace.
 */
import Type, { type Static } from 'typebox';
import { type SignedTask, SignedTaskSchema } from '../../actors/index.ts';
import {
  type Checked,
  checker,
  LABEL,
  LIMITS,
  type NodeId,
  type ResourceContract,
  type SkillPackage,
} from '../../contracts/index.ts';

/** The route of the HTTP API at which workers connect. */
export const WORKER_PATH = '/v1/worker';
export const PROTOCOL_VERSION = 1;
/** The number of the messages that belong to no call. */
export const HANDSHAKE = 0;
export const HANDSHAKE_BYTES = 16 * 1024;
/** The most calls that one worker may run at a time. */
export const SLOTS_MAX = 64;
/** The reply of a worker that needs the order again, with the skill's package. */
export const NEEDS_PACKAGE = 'package';

/** The room that a reply has for the effect log and the signature. The node's main thread parses it. */
const REPLY_OVERHEAD_BYTES = 256 * 1024;
/** Returns the size limit of the reply to a call. */
export const replyBytesOf = ({ outputBytes }: ResourceContract): number =>
  outputBytes + REPLY_OVERHEAD_BYTES;

const word = Type.String({ maxLength: 300 });
const label = Type.String({ pattern: `^${LABEL}$` });
const abilities = {
  slots: Type.Integer({ minimum: 1, maximum: SLOTS_MAX }),
  labels: Type.Record(Type.String(), label, {
    maxProperties: LIMITS.nodeLabels,
    propertyNames: label,
  }),
  version: Type.String({ pattern: '^[\\w.+-]{1,64}$' }),
};

const ChallengeSchema = Type.Object({ challenge: word, nowMs: Type.Number() });
const HelloSchema = Type.Object({
  protocol: Type.Literal(PROTOCOL_VERSION),
  key: word,
  signature: word,
  wantsStatements: Type.Optional(Type.Boolean()),
  ...abilities,
});
const AdmissionSchema = Type.Object({
  hub: word,
  refusal: Type.Optional(Type.Object({ reason: Type.String(), isFinal: Type.Boolean() })),
});
const OrderSchema = Type.Object({
  ...SignedTaskSchema.properties,
  keeper: word,
  package: Type.Optional(Type.Object({ manifest: Type.Unknown(), source: Type.String() })),
});

const units = (description: string) => Type.String({ pattern: '^\\d{1,40}$', description });
const account = {
  earned: units('What the worker is owed, in whole units.'),
  stake: units('Its collateral, in whole units.'),
  wrongIn: Type.Array(word, {
    description: 'The skills, as NAME@VERSION, about which it has an open dispute.',
  }),
};
export const AccountSchema = Type.Object(account);
/** The sum of a worker's accounts with all running members. */
export const StatementSchema = Type.Object({
  ...account,
  unreadLedgers: Type.Integer({
    description: 'The members that did not answer, and are left out.',
  }),
});

/** A connected worker, as hubs describe it to the other members. */
export const WorkerSchema = Type.Object({
  node: Type.Unsafe<NodeId>(word),
  key: word,
  /** The node that it is connected to. */
  hub: Type.Unsafe<NodeId>(word),
  /** `worker/`, the tenant unless it is the default one, and the name of its API key. */
  operator: word,
  /** The tenant of its API key. It gets only that tenant's calls. */
  tenant: word,
  address: word,
  ...abilities,
  connectedAtMs: Type.Number(),
});

export type Challenge = Static<typeof ChallengeSchema>;
export type Hello = Static<typeof HelloSchema>;
export type Admission = Static<typeof AdmissionSchema>;
export type Statement = Static<typeof StatementSchema>;
export type ConnectedWorker = Static<typeof WorkerSchema>;
/** A node of an earlier release lists a worker without a statement. */
export type ListedWorker = ConnectedWorker & Partial<Statement>;
/** What the gateway knows about a connection. */
export type Origin = Pick<ConnectedWorker, 'operator' | 'tenant' | 'address'>;

/** One call. `keeper` is the node in whose ledger it is paid. */
export interface Order extends SignedTask {
  readonly keeper: NodeId;
  readonly package?: Pick<SkillPackage, 'manifest' | 'source'>;
}

/** Returns a function that parses and validates JSON text, and describes what is wrong with it. */
export function readerOf<T>(check: (value: unknown) => Checked<unknown>) {
  return (text: string): T | string => {
    try {
      const checked = check(JSON.parse(text));
      if (checked.ok) return checked.value as T;
      const { pointer, found, expected } = checked.mismatch;
      return `${pointer}: found ${found}, expected ${expected}`;
    } catch {
      return 'expected JSON text';
    }
  };
}

export const readChallenge = readerOf<Challenge>(checker(ChallengeSchema));
export const readHello = readerOf<Hello>(checker(HelloSchema));
export const readAdmission = readerOf<Admission>(checker(AdmissionSchema));
export const readStatement = readerOf<Statement>(checker(StatementSchema));
export const readOrder = readerOf<Order>(checker(OrderSchema));

/** Returns what a worker signs to prove that it has its key. */
export const signedBytesOf = (challenge: string): Buffer =>
  Buffer.from(`skein worker 1\0${challenge}`);

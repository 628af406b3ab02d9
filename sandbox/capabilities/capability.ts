/** What a capability is: the one shape of every file in this folder. */
import {
  type Capabilities,
  type CapabilityGrants,
  type Clock,
  type Failure,
  failure,
  type Json,
  type KeyValue,
  type Random,
  type Result,
  type TenantId,
} from '../../contracts/index.ts';
import type { HttpClient } from '../../host/index.ts';
import type { CapabilityName } from '../call-table.ts';
import type { Secrets } from '../secrets/secret-store.ts';
import type { Models } from '../services/models.ts';
import type { Notify } from '../services/notifier.ts';
import type { Actors } from './actor.ts';
import type { Files } from './fs.ts';
import type { LogSink } from './log.ts';
import type { Memories } from './memory.ts';

/** What does the work of each capability. */
interface Effects {
  readonly http: HttpClient;
  /** Of this run alone. */
  readonly fs: Files;
  readonly kv: Omit<KeyValue, 'list'>;
  readonly secret: Secrets;
  readonly actor: Actors;
  readonly notify: Notify;
  readonly llm: Models;
  readonly memory: Memories;
  readonly random: Pick<Random, 'bytes'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly log: LogSink;
}

/** The world behind the capabilities. What is absent cannot be reached, whatever is granted. */
export type HostEffects = Partial<Effects>;

export interface CapabilityCall {
  readonly name: string;
  readonly args: readonly Json[];
  readonly tenant: TenantId;
  readonly skill: string;
  /** Whose stored data it reaches; default: that of its name. */
  readonly identity?: string;
  /** The same each time this call of this task is made, whatever the attempt and the node. */
  readonly idempotencyKey?: string;
  /** Aborted when the run ends: what is still on its way is given up. */
  readonly signal: AbortSignal;
  /** Tells how many bytes went out or came in. */
  readonly onEgress: (bytes: number) => void;
}

/** Attributes as a policy reads them: plain and flat. */
export type ActionAttributes = Readonly<
  Record<string, string | number | boolean | readonly string[]>
>;

/** What a call would touch, for whoever decides whether it may. Read from the arguments alone; it asks nobody. */
export interface CapabilityAction {
  readonly resource: { readonly type: string; readonly id: string };
  readonly attributes: ActionAttributes;
}

type Asked<C extends CapabilityName> = Capabilities[C];
type Granted<C extends CapabilityName> = CapabilityGrants[C];

export interface Capability<C extends CapabilityName = CapabilityName> {
  /** Manifest asks ∩ grants; undefined or false: denied. */
  readonly effective: (asked: Asked<C>, granted: Granted<C>) => Granted<C>;
  /** What a node without its effect does not have: `network`. */
  readonly lacks: string;
  /** Why the call cannot be served, whoever permits it: malformed arguments, or more than was granted. It asks nobody. */
  readonly refuse: (
    call: Pick<CapabilityCall, 'name' | 'args'>,
    grant: NonNullable<Granted<C>>,
    /** All of them, for what one capability has from another. */
    grants: CapabilityGrants,
  ) => Failure | undefined;
  /** Gets no call that `refuse` refuses. May reject: that is a defect, and the call fails with INTERNAL. */
  readonly serve: (
    call: CapabilityCall,
    grant: NonNullable<Granted<C>>,
    effect: Effects[C],
    others: { readonly effects: HostEffects },
  ) => Promise<Result<Json>>;
  readonly actionOf: (call: Pick<CapabilityCall, 'name' | 'args'>) => CapabilityAction;
}

/** Of what is asked for by name that which is granted; `*` asks for all of that. */
export const grantedOf = (asked: readonly string[], granted: readonly string[]) =>
  asked.includes('*') ? granted : asked.filter((name) => granted.includes(name));

/** A call whose arguments are not what the capability takes. */
export const malformed = (capability: CapabilityName, reason: string): Failure =>
  failure('HOST_CALL_INVALID', { capability, reason });

/** A call for more than was granted. */
export const denied = (capability: CapabilityName, reason: string): Failure =>
  failure('CAPABILITY_DENIED', { capability, reason });

/** What is as long as this may be cut off: nothing is decided about it. More than any capability takes. */
export const RESOURCE_ID_MAX = 9_000;

/** An ID that a policy can be written against: bounded text, whatever a skill passed. */
export const resourceId = (given: unknown): string =>
  typeof given === 'string' ? given.slice(0, RESOURCE_ID_MAX) : '';

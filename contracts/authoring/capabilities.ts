/** The capabilities that a workflow or an actor requests. `CapabilitySchema` validates them when the code is built. */
import type { Plausible } from './plausible.ts';

/** The capabilities that code requests, as in `skill.json`. */
export interface Capabilities {
  /** `ctx.http` and `fetch`. */
  readonly http?: {
    /** Exact `host` or `host:port` names. */
    readonly hosts: readonly string[];
    /** Default: GET and HEAD. */
    readonly methods?: readonly ('GET' | 'HEAD' | 'POST' | 'PUT' | 'PATCH' | 'DELETE')[];
    /** The largest response. */
    readonly maxBytes?: number;
    /** The longest request. */
    readonly timeoutMs?: number;
  };
  /** The run's workspace. `write` includes reading. */
  readonly fs?: 'read' | 'write';
  readonly kv?: boolean;
  /** The secrets for headers. With `reveal`, `ctx.secret.get` returns their values. */
  readonly secret?: { readonly names: readonly string[]; readonly reveal?: boolean };
  /** The kinds of actors that the code calls. */
  readonly actor?: { readonly kinds: readonly string[] };
  readonly notify?: { readonly channels: readonly string[] };
  /** The models, and the most tokens in one completion. */
  readonly llm?: { readonly models: readonly string[]; readonly maxTokens?: number };
  /** The agents and indexes whose memory the code uses. */
  readonly memory?: { readonly agents: readonly string[] };
  readonly random?: boolean;
  readonly clock?: boolean;
  /** Default: true. */
  readonly log?: boolean;
}

/** The option `capabilities`, from which `Given` is inferred. */
export type CheckedCapabilities<Given> = Plausible<Given, Capabilities, true>;

/**
 * Selects, on the node, a run's entry point and the author's schemas that apply to each part of its
 * input and output.
 */
import type { SkillManifest } from '../../contracts/index.ts';
import type { Principal } from '../policy/policy-request.ts';

/**
 * The entry point: the default export, or one turn of the exported `actor`. A reminder turn has no
 * message.
 */
export type RunEntry =
  | { readonly kind: 'skill' }
  /** The input is an `ActivationBatch`, and the output lists an `ActivationReport` for each activation. */
  | { readonly kind: 'workflow'; readonly members?: readonly BatchMember[] }
  | {
      readonly kind: 'actor';
      readonly message?: string | undefined;
      readonly batch?: readonly BatchedTurn[];
    };

/**
 * One of the packages of a batch of activations. The policy and the kill switch judge these, and the
 * package of the call only names the host.
 */
export interface BatchMember {
  readonly name: string;
  readonly principal: Principal;
  /** Identifies its source. A host that lacks the module reports its instances as lost. */
  readonly module: string;
  /** Set unless the host is believed to have the module. */
  readonly source?: string;
}

/** Returns the packages of a batch of activations, if it has several. */
export const membersOf = (entry: RunEntry | undefined): readonly BatchMember[] | undefined =>
  entry?.kind === 'workflow' ? entry.members : undefined;

/**
 * One of several turns of a resident actor that run together. The run's input and output are then
 * lists. The output may end early, and has null for a turn that was left out.
 */
export interface BatchedTurn {
  readonly message?: string;
  readonly seed: string;
  /** The turn starts from the state that the turn before it returns. */
  readonly follows: boolean;
}

export interface SchemaRule {
  /** The path to the part that the schema applies to. */
  readonly at: readonly string[];
  /** The JSON Pointer that errors report for that part. */
  readonly pointer: string;
  readonly schema: unknown;
  /** The rule does not apply to a value that has this field. */
  readonly unless?: string;
}

export interface RunRules {
  readonly input: readonly SchemaRule[];
  readonly output: readonly SchemaRule[];
}

const whole = (schema: unknown): SchemaRule => ({ at: [], pointer: '', schema });

/** Returns the author's rules. The shape of a turn's output is checked outside the sandbox host. */
export function rulesOf({ input, output, actor }: SkillManifest, entry: RunEntry): RunRules {
  if (entry.kind === 'skill') return { input: [whole(input)], output: [whole(output)] };
  if (entry.kind === 'workflow' || entry.batch) return { input: [], output: [] };
  const message = entry.message === undefined ? undefined : actor?.messages[entry.message];
  const parts = { reply: message?.output, state: actor?.state };
  return {
    input: message ? [{ at: ['cause', 'payload'], pointer: '', schema: message.input }] : [],
    output: Object.entries(parts).flatMap(([part, schema = true]) =>
      schema === true ? [] : { at: [part], pointer: `/${part}`, schema, unless: 'stopped' },
    ),
  };
}

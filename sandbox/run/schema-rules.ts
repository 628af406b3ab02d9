/**
 * Selects, on the node, a run's entry point and the author's schemas that apply to each part of its
 * input and output.
 */
import type { SkillManifest } from '../../contracts/index.ts';
import { TurnOutputSchema } from '../../contracts/schemas.ts';

/**
 * The entry point: the default export, or one turn of the exported `actor`. A reminder turn has no
 * message.
 */
export type RunEntry =
  | { readonly kind: 'skill' }
  | { readonly kind: 'actor'; readonly message?: string };

export interface SchemaRule {
  /** The path to the part that the schema applies to. */
  readonly at: readonly string[];
  /** The JSON Pointer that errors report for that part. */
  readonly pointer: string;
  readonly schema: unknown;
}

export interface RunRules {
  readonly input: readonly SchemaRule[];
  readonly output: readonly SchemaRule[];
}

const whole = (schema: unknown): SchemaRule => ({ at: [], pointer: '', schema });

export function rulesOf({ input, output, actor }: SkillManifest, entry: RunEntry): RunRules {
  if (entry.kind === 'skill') return { input: [whole(input)], output: [whole(output)] };
  const message = entry.message === undefined ? undefined : actor?.messages[entry.message];
  const { state = true } = actor ?? {};
  return {
    input: message ? [{ at: ['cause', 'payload'], pointer: '', schema: message.input }] : [],
    output: [
      whole(TurnOutputSchema),
      { at: ['reply'], pointer: '/reply', schema: message?.output ?? true },
      { at: ['state'], pointer: '/state', schema: state },
    ],
  };
}

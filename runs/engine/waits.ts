/** Steps that call nobody: the run waits for a moment or for a signal, as the skills `sleep` and `signal` say. Pure. */
import {
  checker,
  failure,
  type Json,
  type Result,
  type SkillPackage,
  success,
  timeSpan,
} from '../../contracts/index.ts';

/** What a call waits for. `untilMs`: of the wall clock; null: for ever. */
export type Wait =
  | { readonly kind: 'approval'; readonly approval: string; readonly untilMs: number }
  | { readonly kind: 'time'; readonly untilMs: number }
  /** It is asked again at `untilMs`. `isAway`: it does not answer; else its own run waits. */
  | {
      readonly kind: 'peer';
      readonly peer: string;
      readonly reason: string;
      readonly isAway: boolean;
      readonly sinceMs: number;
      readonly untilMs: number;
    }
  | {
      readonly kind: 'signal';
      readonly name: string;
      /** What whoever sends it is asked. */
      readonly question?: string;
      readonly untilMs: number | null;
    };

/** Undefined: the skill is one that is called. Failure: INPUT_INVALID. */
export function waitOf(
  { manifest: { name: skill, input: schema } }: SkillPackage,
  input: Json,
  nowMs: number,
): Result<Wait> | undefined {
  if (skill !== 'sleep' && skill !== 'signal') return undefined;
  const refuse = (pointer: string, found: string, expected: string) =>
    failure('INPUT_INVALID', { of: skill, pointer, found, expected });
  const checked = checker(schema as object)(input);
  if (!checked.ok) {
    const { pointer, found, expected } = checked.mismatch;
    return refuse(pointer, found, expected);
  }
  const given = input as Readonly<
    Record<'for' | 'until' | 'name' | 'question' | 'within', string | undefined>
  >;
  if (skill === 'signal') {
    const untilMs = given.within === undefined ? null : nowMs + spanMs(given.within);
    const { name = '', question } = given;
    return success({ kind: 'signal', name, ...(question ? { question } : {}), untilMs });
  }
  if ((given.for === undefined) === (given.until === undefined))
    return refuse('', given.for ? 'for and until' : 'neither for nor until', 'one of them');
  if (given.for !== undefined) return success({ kind: 'time', untilMs: nowMs + spanMs(given.for) });
  const untilMs = Date.parse(given.until ?? '');
  if (Number.isNaN(untilMs))
    return refuse('/until', JSON.stringify(given.until), 'a time such as 2026-12-24T18:00:00Z');
  return success({ kind: 'time', untilMs });
}

const spanMs = (text: string): number => timeSpan.read(text) ?? 0;

/** When the first of them is over; null: none is by itself. */
export function earliest(waits: readonly Wait[]): number | null {
  const all = waits.flatMap(({ untilMs }) => untilMs ?? []);
  return all.length === 0 ? null : Math.min(...all);
}

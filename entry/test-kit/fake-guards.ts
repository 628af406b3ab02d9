/** Executes the guards of code under test as the functions that the test gives. */

import type { Untyped } from '../../contracts/authoring/workflow/calls.ts';
import {
  type ActiveGuard,
  failure,
  type GuardInput,
  type GuardVerdict,
  type Json,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import type { CallGuards } from '../../sandbox/index.ts';

/** The guards of code under test, by the names under which it declares them. */
export type FakeGuards = Readonly<
  Record<string, (input: GuardInput<Untyped>) => GuardVerdict | Promise<GuardVerdict>>
>;

export interface FakeGuardsParts {
  readonly fakes: FakeGuards | undefined;
  /** The outcome for each text that the guards of this run or actor have seen. */
  readonly memos: Map<string, Json>;
  /** Receives the failed assertions of guards. */
  readonly faults: unknown[];
}

/** No approver can release what a guard holds. */
export function fakeGuards(
  declared: readonly ActiveGuard[],
  { fakes = {}, memos, faults }: FakeGuardsParts,
): CallGuards | undefined {
  if (declared.length === 0) return undefined;
  const decide = async (name: string, input: GuardInput): Promise<Result<Json>> => {
    // A run knows a path from its own folder.
    const known = [name, name.slice(name.lastIndexOf('/') + 1)].find((each) =>
      Object.hasOwn(fakes, each),
    );
    const guard = known === undefined ? undefined : fakes[known];
    if (!guard)
      return failure('SKILL_REFUSED', {
        skill: name,
        reason: 'the test has no such function in fakes.guards',
      });
    try {
      return success((await guard(input)) as Json);
    } catch (thrown) {
      if (Object(thrown).name === 'AssertionError') faults.push(thrown);
      return failure('SERVICE_REFUSED', { service: name, reason: reasonOf(thrown) });
    }
  };
  const link: CallGuards['link'] = {
    ask: async ({ name }, input) => ({ result: await decide(name, input) }),
    recall: async (keys) => success(keys.map((key) => memos.get(key) ?? null)),
    record: async (record) => {
      for (const [key, memo] of Object.entries(record.memos ?? {})) memos.set(key, memo);
      return success(null);
    },
  };
  return { declared, link };
}

/** Checks that the `verify` settings of a step, or of a workflow's call, fit together. */
import type { Mismatch, Step } from '../../contracts/index.ts';

const FORMS: readonly string[] = ['confidence', 'operators', 'quorum and replicas'];

/** The pointer of the result is relative to the step. */
export function verifyMismatch({
  verify,
  place,
}: Pick<Step, 'verify' | 'place'>): Mismatch | undefined {
  if (!verify) return undefined;
  const { replicas = 0, quorum = 0, operators } = verify;
  const found = Object.keys(verify).sort().join(' and ') || 'nothing';
  if (!FORMS.includes(found)) {
    const expected = 'either confidence, or replicas and quorum, or operators';
    return { pointer: '/verify', found, expected };
  }
  if (quorum > replicas) {
    const expected = `at most ${replicas}, the number of replicas`;
    return { pointer: '/verify/quorum', found: String(quorum), expected };
  }
  if (operators && !place?.worker) {
    const expected = 'place: { worker: true } as well';
    return { pointer: '/verify/operators', found: 'a call that goes to no worker', expected };
  }
  return undefined;
}

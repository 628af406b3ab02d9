/**
 * Guest source text: `turnContext`, which returns the `ctx` of one turn of an actor. It shares a closure
 * with the rest of the prelude, and uses nothing that skill code could have replaced.
 *
 * A module may keep a `ctx`, whose key and storage then belong to an earlier turn. Such a `ctx` can only
 * log. Any other use posts `stale`, after which the host passes nothing on and the turn starts over. It
 * also counts as touching a limit, which ends a batch. `assertCurrent` lets `actor-turn.ts` guard the
 * members that it adds.
 *
 * The text comes last in the prelude, so that it moves no line that a recorded stack trace can show.
 */
import { CALLS } from '../capabilities/call-table.ts';

export const STALE_CONTEXT =
  'the ctx of an earlier turn was used: pass on the ctx of each turn instead of keeping one in a module variable';

const guarded = (capability: string, name: string): string =>
  `${name}: (a, b, c, d, e) => { assertCurrent(); return shared.${capability}.${name}(a, b, c, d, e); }`;

const MEMBERS = Object.entries(CALLS).map(([capability, calls]) => {
  if (capability === 'log') return 'log: shared.log';
  const members = Object.keys(calls).map((name) => guarded(capability, name));
  return `${capability}: freeze({ ${members.join(', ')} })`;
});

export const GUEST_TURN_CONTEXT = `function turnContext() {
  const shared = (sharedCtx ??= ctx);
  const assertCurrent = () => {
    if (ctx === own) return;
    limitTouched = true;
    post('stale');
    throw new ErrorClass('${STALE_CONTEXT}');
  };
  const own = freeze({ ${MEMBERS.join(', ')}, assertCurrent });
  return own;
}`;

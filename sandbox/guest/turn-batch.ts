/**
 * Guest source text: the entry for a batch of turns in a resident realm. It shares a closure with
 * the rest of the prelude, and uses nothing that skill code could have replaced.
 *
 * `nextTurn` is entered when the guest is idle. It returns the output of the previous turn, and starts
 * the next one if it is given an input. The first entry of a batch passes the settings. The output of a
 * turn that has thrown is an array with the description of its error. Once a turn has failed in another way,
 * called, logged or touched a limit, it returns undefined and starts nothing more.
 *
 * A turn that throws changes nothing. The turn that follows it therefore starts from the same `base`: the
 * last output of its actor, or else the actor's first input.
 *
 * The text keeps its number of lines, so that it moves no line that a recorded stack trace can show. It must not
 * contain line comments.
 */
import { spanning } from './diagnostics.ts';

const NEXT_TURN = `(() => {
  let isSkipped = false, base = 'null', isBaseInput = false;
  const isPure = () => issued === 0 && logUnits === 0 && !limitTouched;
  const endTurn = () => {
    if (settled) return isSkipped ? 'null' : undefined;
    settled = true; emitAbandoned(true);
    if (ended === null || !isPure()) return undefined;
    try {
      if (ended.finish !== succeed) {
        const facts = failureOf(ended.value);
        const described = facts.kind === 'threw' ? '[' + stringify(facts) + ']' : undefined;
        return isPure() ? described : undefined;
      }
      const text = encode(ended.value, config.outputCap);
      return isPure() ? text : undefined;
    } catch { return undefined; }
  };
  return (configJson, input, follows, a, b, c, d) => {
    if (configJson !== undefined) config = parse(configJson);
    const output = configJson === undefined ? endTurn() : 'null';
    isSkipped = false;
    if (output === undefined || input === undefined) return output;
    if (!follows) { base = input; isBaseInput = true; }
    else if (output[0] !== '[') { base = output; isBaseInput = false; }
    const before = follows ? parse(base) : undefined, startsFromInput = isBaseInput;
    if (follows && (before === null || hasOwn(before, 'stopped') || before.erase === true)) {
      isSkipped = true;
      return output;
    }
    nowMs = filledAtMs = config.startWallMs;
    tokens = config.hostCallsPerSecond;
    s0 = a; s1 = b; s2 = c; s3 = d | 1;
    logUnits = 0;
    ended = null;
    settled = false;
    const handler = loadedHandler;
    const follow = (given, context, read) => {
      loadedHandler = handler;
      if (startsFromInput) {
        before.cause = given.cause;
        return handler(before, context, read);
      }
      given.state = before.state;
      given.stateVersion = hasOwn(before, 'stateVersion') ? before.stateVersion : null;
      return handler(given, context, read);
    };
    run(() => (follows ? follow : handler), input);
    return output;
  };
})()`;

export const GUEST_NEXT_TURN = spanning(38, NEXT_TURN);

/**
 * Guest source text: the entry for a batch of turns in a resident realm. It shares a closure with
 * the rest of the prelude, and uses nothing that skill code could have replaced.
 *
 * `nextTurn` is entered when the guest is idle. It returns the output of the previous turn, and starts
 * the next one if it is given an input. The first entry of a batch passes the settings. Once a turn has
 * failed, called, logged or touched a limit, it returns undefined and starts nothing more.
 *
 * The text comes last in the prelude, so that it moves no line that a recorded stack trace can show.
 */
export const GUEST_NEXT_TURN = `(() => {
  let isSkipped = false;
  const isPure = () => issued === 0 && logUnits === 0 && !limitTouched;
  const endTurn = () => {
    if (settled) return isSkipped ? 'null' : undefined;
    settled = true; emitAbandoned(true);
    if (ended === null || ended.finish !== succeed || !isPure()) return undefined;
    try {
      const text = encode(ended.value, config.outputCap);
      return isPure() ? text : undefined;
    } catch { return undefined; }
  };
  return (configJson, input, follows, a, b, c, d) => {
    if (configJson !== undefined) config = parse(configJson);
    const output = configJson === undefined ? endTurn() : 'null';
    isSkipped = false;
    if (output === undefined || input === undefined) return output;
    const before = follows ? parse(output) : undefined;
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
      given.state = before.state;
      given.stateVersion = hasOwn(before, 'stateVersion') ? before.stateVersion : null;
      return handler(given, context, read);
    };
    run(() => (follows ? follow : handler), input);
    return output;
  };
})()`;

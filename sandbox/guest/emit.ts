/**
 * Guest source text: `ctx.emit` of a skill. It shares a closure with the rest of the prelude, and comes
 * last, so that it moves no line that a recorded stack trace can show.
 */
import { GUEST_SPLIT_CHARACTERS } from './split-characters.ts';

const MIB = 1024 * 1024;
/** `bytes` equals `LIMITS.streamItemBytes`, which a host process does not load. */
export const ITEM_CAP = { bytes: MIB, depth: 32, nodes: MIB };
/** The node holds the items of one call in memory until its run takes them. */
export const ITEMS_BYTES = 32 * MIB;
/** Each item is charged this much on top of its JSON. */
export const ITEM_UNITS = 32;
export const ITEM_TOO_LARGE = `ctx.emit takes at most ${ITEM_CAP.bytes} bytes and ${ITEM_CAP.depth} levels`;
export const ITEMS_TOO_LARGE = `one call of a skill can emit at most ${ITEMS_BYTES} bytes`;

/** `config` is replaced for each run, so the count starts again with it. */
export const GUEST_EMIT = `function emit(value) {
  let text;
  if (ownValue(config, 'characters') === undefined) hide(config, 'characters', splitCharacters());
  try { text = encode(config.characters.join(value), ${JSON.stringify(ITEM_CAP)}); }
  catch (thrown) {
    throw isRefusal(thrown) && thrown.kind === 'large' ? new RangeError('${ITEM_TOO_LARGE}') : new TypeError('ctx.emit: ' + refusalText(thrown));
  }
  if (settled) return; emitAbandoned(false);
  const units = (ownValue(config, 'itemUnits') ?? 0) + text.length + ${ITEM_UNITS};
  if (units > ${ITEMS_BYTES}) throw new RangeError('${ITEMS_TOO_LARGE}');
  hide(config, 'itemUnits', units);
  post('item', text);
}
function emitAbandoned(isFinal) {
  const characters = ownValue(config, 'characters');
  if (characters === undefined) return;
  /* The skill may have replaced a built-in that this uses, which must not keep the run from settling. */
  try {
    const halves = characters.takeAbandoned(isFinal);
    for (let at = 0; at < halves.length; at++) {
      const text = encode(halves[at].replacement, ${JSON.stringify(ITEM_CAP)});
      hide(config, 'itemUnits', (ownValue(config, 'itemUnits') ?? 0) + text.length + ${ITEM_UNITS});
      post('item', text);
    }
  } catch {}
}
${GUEST_SPLIT_CHARACTERS}`;

/** Text that is cut inside a character, in the implementations for workflows and tools and for skills and actors. */
import { compileFunction } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { SplitCharacters } from '../../../contracts/values/split-characters.ts';
import { GUEST_SPLIT_CHARACTERS } from '../../../sandbox/guest/split-characters.ts';

const TEXT = 'Hi 😀👩‍👩‍👧 𝒳!';
const piecesOf = (length) => TEXT.match(new RegExp(`.{1,${length}}`, 'g'));
const delta = (id, text) => ({ type: 'text-delta', id, delta: text });

describe.each([
  ['the module', () => new SplitCharacters()],
  ['the guest text', compileFunction(`${GUEST_SPLIT_CHARACTERS} return splitCharacters();`)],
])('%s', (_, create) => {
  const joined = (items) => {
    const characters = create();
    return items.map((item) => characters.join(item));
  };

  it.each([1, 2, 3, 4])('joins pieces of %i code units, as strings and in fields', (length) => {
    const pieces = joined(piecesOf(length));
    expect([pieces.join(''), pieces.every((each) => each.isWellFormed())]).toEqual([TEXT, true]);
    const nested = (content, id) => Object.freeze({ id, choices: [Object.freeze({ content })] });
    expect(joined(piecesOf(length).map(nested))).toEqual(pieces.map(nested));
  });

  it('keeps interleaved texts apart, also across other items', () => {
    const items = [delta('a', '\ud83d'), delta('b', '\ud835'), 7, delta('a', '')];
    expect(joined([...items, delta('a', '\ude00'), delta('b', '\udcb3')]).slice(4)).toEqual([
      delta('a', '😀'),
      delta('b', '𝒳'),
    ]);
  });

  it('adds no half to a text that does not complete it', () => {
    expect(joined(['a\ud83d', 'b', '\ude00'])).toEqual(['a', 'b', '\ude00']);
  });

  it('replaces a half once, when its text goes on without it, when its text ends, and at the end', () => {
    const characters = create();
    const replaced = (isFinal) => characters.takeAbandoned(isFinal).map((half) => half.replacement);
    const steps = [
      ['a\ud83d', []],
      ['b', ['\ufffd']],
      [delta('t', 'c\ud83d'), []],
      [{ type: 'text-end', id: 'other' }, []],
      [{ type: 'text-end', id: 't' }, [delta('t', '\ufffd')]],
      [{ tokens: 3, choices: [{ index: 0, content: 'd\ud83d' }] }, []],
    ];
    for (const [item, expected] of steps) {
      characters.join(item);
      expect(replaced(false)).toEqual(expected);
    }
    expect(replaced(true)).toEqual([{ choices: [{ index: 0, content: '\ufffd' }] }]);
    expect(replaced(true)).toEqual([]);
  });

  it('leaves a cycle, a getter and a class to the encoder', () => {
    const item = {
      at: new Date(0),
      get broken() {
        throw new Error('called');
      },
    };
    item.self = item;
    expect(joined([item])[0] === item).toBe(true);
  });
});

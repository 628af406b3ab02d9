/**
 * Guest source text: `splitCharacters`, which returns what `contracts/values/split-characters.ts` defines. A
 * host process cannot import that in its confinement. The text is put on one line, so it must not
 * contain line comments.
 */
export const GUEST_SPLIT_CHARACTERS = `function splitCharacters() {
  const halves = [];
  const abandoned = [];
  let count = 0;
  const fieldOf = (owner, key) => Object.getOwnPropertyDescriptor(owner ?? {}, key)?.value;
  const identifiersOf = (item) => ['type', 'id', 'toolCallId', 'index'].map((key) => [key, fieldOf(item, key)])
    .filter(([, value]) => typeof value === 'number' || (typeof value === 'string' && value.isWellFormed()));
  const identityOf = (item) => identifiersOf(item).map(([, value]) => value).join();
  const idOf = (item) => fieldOf(item, 'id') ?? fieldOf(item, 'toolCallId');
  const replacementOf = (owner, [key, ...keys]) => {
    if (key === undefined) return '\\ufffd';
    const field = replacementOf(fieldOf(owner, key), keys);
    return Array.isArray(owner) ? [field] : Object.fromEntries([...identifiersOf(owner), [key, field]]);
  };
  const abandonEnded = (item) => {
    const id = idOf(item);
    if (id === undefined) return;
    for (const half of halves.splice(0)) {
      const hasEnded = half.item < count && half.id === id && fieldOf(half.replacement, 'type') !== fieldOf(item, 'type');
      (hasEnded ? abandoned : halves).push(half);
    }
  };
  const isPlain = (value) => typeof value === 'object' && value !== null &&
    (Array.isArray(value) || [null, Object.prototype].includes(Object.getPrototypeOf(value)));
  const textOf = (given, keys, item) => {
    const endsInHalf = (given.charCodeAt(given.length - 1) & 0xfc00) === 0xd800;
    if (given === '' || (halves.length === 0 && !endsInHalf)) return given;
    const path = keys.join('/');
    const identity = identityOf(item);
    const continues = (given.charCodeAt(0) & 0xfc00) === 0xdc00;
    let at = halves.findIndex((half) => half.path === path && half.identity === identity);
    if (at < 0 && continues) at = halves.findLastIndex((half) => half.path === path);
    const before = at < 0 ? undefined : halves.splice(at, 1)[0];
    if (before && !continues) abandoned.push(before);
    const text = before && continues ? before.text + given : given;
    if (!endsInHalf) return text;
    halves.push({ item: count, id: idOf(item), path, identity, replacement: replacementOf(item, keys), text: text.slice(-1) });
    if (halves.length > 1000) abandoned.push(halves.shift());
    return text.slice(0, -1);
  };
  const join = (item, path = []) => {
    const seen = new Set();
    const visit = (value) => {
      if (typeof value === 'string') return textOf(value, path, item);
      if (!isPlain(value) || seen.has(value) || path.length >= 32) return value;
      seen.add(value);
      let copy;
      for (const key of Object.keys(value)) {
        const field = fieldOf(value, key);
        path.push(key);
        const joined = visit(field);
        path.pop();
        if (Object.is(joined, field)) continue;
        copy ??= Array.isArray(value) ? [...value] : { ...value };
        Object.defineProperty(copy, key, { value: joined });
      }
      return copy ?? value;
    };
    count++;
    const joined = visit(item);
    if (halves.length > 0) abandonEnded(item);
    return joined;
  };
  const takeAbandoned = (isFinal) => {
    if (isFinal && halves.length > 0) abandoned.push(...halves.splice(0));
    return abandoned.length > 0 ? abandoned.splice(0) : [];
  };
  return { join, takeAbandoned };
}`.replaceAll(/\n */g, ' ');

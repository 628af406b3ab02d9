/**
 * Guest source text: `ctx.storage` of one turn. Writes are buffered and leave with the turn's output.
 * Reads that are not in the buffer go to `fetchAnswers`, batched. A request and its answer are both JSON
 * text, as `StorageRead` describes. The text is put on one line, so it must not contain line comments.
 */
/** Copies of entries of `LIMITS`, which a host process cannot import in its confinement. */
export const GUEST_LIMITS = {
  skillOutputDepth: 64,
  actorReadBatch: 500,
  actorStorageKeyBytes: 1_024,
} as const;

export const ACTOR_STORAGE = `
class InvalidValue extends TypeError {
  constructor(pointer, found, expected) {
    super(pointer + ': found ' + found + ', expected ' + expected);
    this.code = 'ARGUMENT_INVALID';
    this.mismatch = { pointer: pointer.slice(0, 200), found: found.slice(0, 200), expected: expected.slice(0, 300) };
  }
}

const copyOf = (value, pointer, depth = 0) => {
  const refuse = (found) => { throw new InvalidValue(pointer, found, 'plain JSON data'); };
  if (value === undefined || value === null) return null;
  if (typeof value === 'boolean') return value;
  if (typeof value === 'string') return value.isWellFormed() ? value : refuse('half of a character');
  if (typeof value === 'number') return Number.isFinite(value) ? value : refuse(String(value));
  if (typeof value !== 'object') return refuse('a ' + typeof value);
  if (depth >= ${GUEST_LIMITS.skillOutputDepth - 4}) return refuse('a cycle or too many levels');
  if (Array.isArray(value)) return Array.from(value, (item, at) => copyOf(item, pointer + '/' + at, depth + 1));
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && prototype !== Object.prototype) return refuse('an instance of ' + prototype.constructor?.name);
  const copy = {};
  for (const [name, field] of Object.entries(value)) {
    if (name === '__proto__') refuse('a key named __proto__');
    if (field !== undefined) copy[name] = copyOf(field, pointer + '/' + name, depth + 1);
  }
  return copy;
};

const textOf = (value, pointer, bytesMax = ${GUEST_LIMITS.actorStorageKeyBytes}) => {
  if (typeof value !== 'string' || value === '')
    throw new InvalidValue(pointer, value === '' ? 'an empty string' : typeof value, 'a string that is not empty');
  const text = copyOf(value, pointer);
  const fits = 3 * text.length <= bytesMax || (text.length <= bytesMax && encodeURIComponent(text).replace(/%../g, '.').length <= bytesMax);
  if (fits) return text;
  throw new InvalidValue(pointer, 'a longer string', 'at most ' + bytesMax + ' bytes in UTF-8');
};

/* Code points have the order of UTF-8 bytes, which UTF-16 code units do not. */
const compareKeys = (one, other) => {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at++;
  return (one.codePointAt(at) ?? -1) - (other.codePointAt(at) ?? -1);
};

const readerOf = (known, fetchAnswers) => {
  const answers = new Map(known);
  const unused = new Set(answers.keys());
  const wanted = new Set();
  let fetching;
  const fetchWanted = async () => {
    /* Yielding lets the reads of a Promise.all join one batch. */
    await undefined;
    try {
      while (wanted.size > 0) {
        const requests = [...wanted].slice(0, ${GUEST_LIMITS.actorReadBatch});
        (await fetchAnswers(requests)).forEach((answer, at) => {
          answers.set(requests[at], answer);
          wanted.delete(requests[at]);
        });
      }
    } finally {
      wanted.clear();
      fetching = undefined;
    }
  };
  const read = async (request) => {
    const text = JSON.stringify(request);
    unused.delete(text);
    if (!answers.has(text)) {
      wanted.add(text);
      await (fetching ??= fetchWanted());
    }
    return JSON.parse(answers.get(text));
  };
  return { read, isRepeating: () => unused.size > 0 };
};

const rangeOf = async (read, { prefix, start, end, limit, reverse }, writes) => {
  const isInRange = (key) =>
    key.startsWith(prefix ?? '') && compareKeys(key, start ?? '') >= 0 && (end === undefined || compareKeys(key, end) < 0);
  const changed = new Map([...writes].filter(([key]) => isInRange(key)));
  const entries = [];
  for (let after, isLast = false; !isLast && entries.length < limit; ) {
    const page = await read({ prefix, start, end, reverse, after, limit: limit - entries.length + changed.size });
    for (const entry of page.entries) if (!changed.has(entry[0])) entries.push(entry);
    after = page.entries.at(-1)?.[0];
    isLast = page.isLast;
  }
  for (const [key, value] of changed) if (value !== undefined) entries.push([key, copyOf(value, '')]);
  if (changed.size > 0) entries.sort(([one], [other]) => (reverse ? -1 : 1) * compareKeys(one, other));
  return entries.slice(0, limit);
};

const rangeOptionsOf = (given) => {
  if (typeof given !== 'object' || given === null) throw new InvalidValue('/storage/range', String(given), 'an object of options');
  const { prefix, start, end, limit = 1000, reverse = false, ...others } = given;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new InvalidValue('/storage/range', unknown, 'prefix, start, end, limit or reverse');
  if (!Number.isInteger(limit) || limit < 1 || limit > 10000)
    throw new InvalidValue('/storage/range/limit', String(limit), 'an integer from 1 to 10000');
  if (typeof reverse !== 'boolean') throw new InvalidValue('/storage/range/reverse', String(reverse), 'true or false');
  const bound = (value, name) => (value === undefined || value === '' ? value : textOf(value, '/storage/range/' + name, ${2 * GUEST_LIMITS.actorStorageKeyBytes}));
  return { prefix: bound(prefix, 'prefix'), start: bound(start, 'start'), end: bound(end, 'end'), limit, reverse };
};

/* Invalid arguments throw at once, so that a write that is not awaited still fails its turn. */
const storageOf = (read, writes, checkOpen, track, { pack, unpack }) => {
  const write = (key, value) => {
    checkOpen();
    writes.set(key, value);
    return Promise.resolve();
  };
  return {
    get: (key) => {
      if (!writes.has(textOf(key, '/storage/key'))) return track(read({ key }).then(([value]) => unpack(value)));
      return track(Promise.resolve(writes.get(key) === undefined ? undefined : unpack(copyOf(writes.get(key), ''))).then());
    },
    put: (key, value) => {
      const pointer = '/storage/' + textOf(key, '/storage/key');
      if (value === undefined) throw new InvalidValue(pointer, 'undefined', 'plain JSON data');
      return write(key, copyOf(pack(value, pointer), pointer));
    },
    delete: (key) => write(textOf(key, '/storage/key'), undefined),
    range: (options = {}) => track(rangeOf(read, rangeOptionsOf(options), writes).then((entries) => entries.map(([key, value]) => [key, unpack(value)]))),
  };
};
`;

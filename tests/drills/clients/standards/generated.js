/** Seeded uses of `Headers`, `Request`, `Response`, `FormData`, `Blob` and bodies. Each step gives one line. */

const bytes = (...values) => new Uint8Array(values);
const streamOf = (...chunks) => ReadableStream.from(chunks);

function formOf(...fields) {
  const form = new FormData();
  for (const field of fields) form.append(...field);
  return form;
}

const NAMES = ['x-a', 'X-A', 'x-b', 'Set-Cookie', 'cookie', 'x-b', 'bad name', ''];
const VALUES = ['1', ' padded\t', '', 'a, b', 'ü', 7, null, undefined, ['a', 'b'], 'a\nb', '€'];
const TYPES = [
  'Text/HTML; Charset="utf-8"',
  'application/x-www-form-urlencoded',
  'multipart/form-data; boundary="b"',
  'none',
  'a/b;c="d e";f',
];
const BODIES = {
  none: () => null,
  empty: () => '',
  json: () => '{"a":"ü🙂"}',
  marked: () => '\ufeff[1]',
  surrogate: () => 'a\ud800',
  object: () => ({ a: 1 }),
  number: () => 0,
  binary: () => bytes(0, 255, 0xe2, 0x82),
  view: () => new DataView(bytes(48, 49, 50, 51).buffer, 1, 2),
  words: () => new Uint16Array([1, 65_535]),
  buffer: () => bytes(49).buffer,
  nodeBuffer: () => Buffer.from('a=1&b').subarray(1),
  query: () => new URLSearchParams({ a: '1 ü', b: '&' }),
  blob: () => new Blob(['a', bytes(200), new Blob(['cd'])]).slice(1, -1, 'Image/PNG'),
  file: () => new File(['1'], 'a.txt'),
  fields: () => formOf(['a', 'x\ny'], ['a"\n', 2]),
  files: () =>
    formOf(
      ['f', new Blob([bytes(13, 10, 255)]), 'ü "1".png'],
      ['g', new File([], 'g', { type: 'a/b' })],
    ),
  multipart: () =>
    '--b\r\ncontent-disposition: form-data; name="a"; filename="c"\r\n\r\n1\r\n--b--\r\n',
  stream: () => streamOf(bytes(34, 0xc3), bytes(0xbc, 34)),
  piped: () => streamOf('a\ud83d', '\ude42').pipeThrough(new TextEncoderStream()),
  forwarded: () => new Response('other').body,
  async *iterable() {
    yield bytes(49);
    yield bytes(50);
  },
};

async function shown(value) {
  if (value instanceof ArrayBuffer || value instanceof Uint8Array)
    return [value.constructor.name, String.fromCharCode(...new Uint8Array(value))];
  if (value instanceof Blob)
    return [String(value), value.name, value.type, await shown(await value.bytes())];
  if (value instanceof FormData) return Promise.all([...value].flat().map(shown));
  if (value instanceof Headers) return [[...value], value.getSetCookie()];
  if (!(value instanceof Request || value instanceof Response)) return value;
  const fields =
    'url method redirect mode credentials cache referrer keepalive duplex status statusText ok type redirected bodyUsed';
  const headers = [...value.headers].filter(([name]) => /^x-|cookie|type|location/.test(name));
  return [String(value), headers, fields.split(' ').map((name) => value[name])];
}

const READS = {
  text: (it) => it.text(),
  json: (it) => it.json(),
  bytes: (it) => it.bytes(),
  arrayBuffer: (it) => it.arrayBuffer(),
  blob: (it) => it.blob(),
  formData: (it) => it.formData(),
  clone: (it) => it.clone().text(),
  cloneForm: (it) => it.clone().formData(),
  state: (it) => [it.bodyUsed, it.body?.locked, it.body instanceof ReadableStream],
  lock: (it) => void it.body?.getReader(),
  release: (it) => it.body?.getReader().releaseLock(),
  iterate: async (it) => new Blob(await Array.fromAsync(it.body ?? [])),
  decode: async (it) =>
    (await Array.fromAsync(it.body.pipeThrough(new TextDecoderStream()))).join(''),
  wrap: (it) => new Response(it.body, it).text(),
  move: (it) => it instanceof Request && new Request(it, { method: 'PUT' }).text(),
  change: (it) => it.headers.set('x-c', '1'),
};

class Uses {
  lines = [];
  #state;

  constructor(seed) {
    this.#state = seed;
  }

  pick(list) {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return list[Math.floor((this.#state / 2 ** 32) * list.length)];
  }

  sometimes(list) {
    return this.pick([this.pick(list), undefined, undefined, undefined]);
  }

  async step(label, act) {
    try {
      const value = await act();
      const line = JSON.stringify([label, await shown(value)]);
      this.lines.push(line.replace(/----formdata-undici-\d+|skein[a-z\d]{20,}/g, 'BOUNDARY'));
      return value;
    } catch (thrown) {
      this.lines.push(JSON.stringify([label, 'throws', thrown.name]));
    }
  }

  headers() {
    const pair = [this.pick(NAMES), this.pick(VALUES)];
    return this.pick([
      undefined,
      {},
      [pair, ['x-a', '2']],
      Object.fromEntries([pair]),
      { 'Content-Type': this.pick(TYPES) },
    ]);
  }

  init() {
    return {
      method: this.pick([
        'POST',
        'post',
        'PUT',
        'PATCH',
        'POST',
        'delete',
        this.pick([undefined, 'head', 'TRACE', 'a b']),
      ]),
      headers: this.headers(),
      duplex: this.pick(['half', 'half', 'half', undefined]),
      redirect: this.sometimes(['manual', 'error', 'follow', 'never']),
      credentials: this.sometimes(['omit', 'include']),
    };
  }

  async list(list, values) {
    for (let count = 0; count < 8; count++) {
      const method = this.pick(['append', 'append', 'set', 'delete', 'get', 'has']);
      const given = [this.pick(NAMES), this.pick(values)];
      await this.step([method, given.map(String)], () => list[method](...given));
    }
    await this.step([...list.keys()], () => list);
  }

  async message(label, create) {
    const body = this.pick(Object.keys(BODIES));
    const it = await this.step([label, body], () => create(BODIES[body]()));
    for (let count = 0; it && count < 3; count++) {
      const read = this.pick(Object.keys(READS));
      await this.step([body, read], () => READS[read](it));
    }
  }

  async round(base) {
    await this.list(new Headers(), VALUES);
    await this.list(new FormData(), [...VALUES, BODIES.blob(), BODIES.file()]);
    const url =
      this.sometimes(['HTTP://A.test:80/a/../ü?b c#d', '/relative', 'http://u:p@a.test/']) ??
      'https://a.test/';
    const request = {
      ...this.init(),
      cache: this.sometimes(['no-store', 'only-if-cached']),
      mode: this.sometimes(['same-origin', 'navigate']),
    };
    await this.message([url, request], (body) => new Request(url, { ...request, body }));
    const response = {
      status: this.sometimes([201, '404', 204, 302, 199, 600]),
      statusText: this.sometimes(['Fine', 5, 'a\n']),
      headers: this.headers(),
    };
    // If both the status and a header are invalid, the sandbox may report the other of the two.
    if (response.status < 200 || response.status > 599) response.headers = undefined;
    await this.message(response, (body) => new Response(body, response));
    await this.message(
      'static',
      this.pick([
        () => Response.json(this.pick(VALUES), response),
        () => Response.error(),
        () => Response.redirect(url, response.status),
      ]),
    );
    if (!base) return;
    const init = this.init();
    const send = this.pick([fetch, (...given) => fetch(new Request(...given))]);
    await this.message(['fetch', init], (body) => send(`${base}/echo`, { ...init, body }));
  }
}

/** Without `base`, nothing is sent. */
export default async ({ base, seed, rounds = 150 }) => {
  const uses = new Uses(seed);
  for (let round = 0; round < rounds; round++) await uses.round(base);
  return uses.lines;
};

/** Uses of the other web APIs. None needs a network. */

const through = (body, stream) => new Response(new Response(body).body.pipeThrough(stream));
const gzip = () => through('abc'.repeat(50), new CompressionStream('gzip')).bytes();
const gunzip = (body) => through(body, new DecompressionStream('gzip')).text();
const attempt = (act) => Promise.try(act).catch((thrown) => `throws ${thrown.name}`);

const USES = {
  compression: () =>
    Promise.all(
      ['gzip', 'deflate', 'deflate-raw'].map((format) =>
        through(
          through('ü'.repeat(99), new CompressionStream(format)).body,
          new DecompressionStream(format),
        ).text(),
      ),
    ),
  knownGzip: () => gunzip(Buffer.from('H4sIAAAAAAAAA0tMSgYAwkEkNQMAAAA=', 'base64')),
  truncatedGzip: async () => gunzip((await gzip()).slice(0, -4)),
  wrongChecksum: async () => gunzip((await gzip()).fill(0, -8, -4)),
  unknownFormat: () => new CompressionStream('zip'),
  urlPattern: () =>
    new URLPattern({ pathname: '/orders/:id' }).exec('https://a.test/orders/7').pathname.groups.id,
  base64: () =>
    Promise.all(
      ['YQ', 'YR==', 'YQ=', ' Y W\nI=', 'Y', '-_', '/w=='].map((text) => attempt(() => atob(text))),
    ),
  dataUrls: () =>
    Promise.all(
      ['data:,a%20b#c', 'data:a/b;base64,w7w', 'data:a'].map((url) =>
        attempt(async () => {
          const response = await fetch(url);
          return [response.headers.get('content-type'), await response.text()];
        }),
      ),
    ),
  longText: () =>
    ['', 'a', 'ab', 'abc'].map((start) => {
      const text = `${start}${'🙂'.repeat(4_100)}€ü`;
      const bytes = new TextEncoder().encode(text);
      return [
        bytes.buffer.byteLength,
        new TextDecoder('utf-8', { fatal: true }).decode(bytes) === text,
      ];
    }),
  nodeBuffer: () =>
    ['utf8', 'base64', 'base64url', 'latin1'].flatMap((encoding) =>
      ['', 'YW_-', 'Y W\nI=', 'YWJjü'].map((text) => {
        const buffer = Buffer.from(text, encoding);
        return [
          buffer.toString('hex'),
          buffer.toString(encoding, 1),
          buffer.toString(encoding, -1, 2),
          Buffer.byteLength(text),
        ];
      }),
    ),
  ownBuffer: async () => {
    const reader = new Blob(['abc']).stream().getReader({ mode: 'byob' });
    const read = async () => [...(await reader.read(new Uint8Array(2))).value];
    return [reader instanceof ReadableStreamBYOBReader, await read(), await read(), await read()];
  },
  textChunk: () => new Response(ReadableStream.from(['a'])).text(),
  failedStream: () =>
    new Response(new ReadableStream({ pull: (out) => out.error(new RangeError()) })).text(),
  abortedPipe: () =>
    new ReadableStream().pipeTo(new WritableStream(), { signal: AbortSignal.abort() }),
  signals: () => {
    const seen = [];
    const controller = new AbortController();
    const any = AbortSignal.any([controller.signal]);
    const request = new Request('https://a.test/', { signal: any });
    controller.signal.addEventListener('abort', () => seen.push(any.aborted));
    controller.signal.onabort = ({ type }) => seen.push(type);
    controller.abort(0);
    return [seen, request.signal.reason, String(any)];
  },
  events: () => {
    const seen = [];
    const target = new EventTarget();
    const listener = (event) => seen.push(event.detail, event.target === target);
    for (const once of [true, false]) target.addEventListener('a', listener, { once });
    target.addEventListener('a', { handleEvent: (event) => event.preventDefault() });
    target.addEventListener('a', (event) => event.stopImmediatePropagation());
    target.addEventListener('a', () => seen.push('stopped'));
    const results = [true, false].map((cancelable) =>
      target.dispatchEvent(new CustomEvent('a', { detail: 1, cancelable })),
    );
    return [seen, results, new MessageEvent('m', { data: 2 }).data];
  },
  exception: () => {
    const error = new DOMException('text', { name: 'NotFoundError', cause: 1 });
    return [
      String(error),
      error.code,
      error.cause,
      error.constructor.name,
      DOMException.ABORT_ERR,
      Object.keys(error),
    ];
  },
  clonedBlob: () => structuredClone({ blob: new Blob(['a']) }).blob.text(),
  subclass: () => new (class extends Response {})('a').text(),
  globalObject: () => {
    const root = globalThis;
    const { Request: Found, CountQueuingStrategy: Strategy } = root;
    return [Found === Request, typeof Strategy, typeof root.crypto.randomUUID];
  },
};

export default async () => {
  const lines = [];
  for (const [name, use] of Object.entries(USES))
    lines.push(JSON.stringify([name, await attempt(use)]));
  return lines;
};

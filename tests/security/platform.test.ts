/** Platform APIs are bundled only into skills that use them, and are deterministic in a replay. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { type HttpClient, withWorkingDir } from '../../host/index.ts';
import { loadSkillPackage } from '../../skills/index.ts';
import { sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-platform-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const world = sandboxHarness();
/** Generous limits keep machine load from affecting the tests. */
const resources = { cpuMs: 20_000, wallMs: 60_000 };

let skills = 0;
/**
 * Builds a skill folder as a node would. `body` is the body of an async function `(input, ctx)`.
 */
async function moduleOf(body: string, imports = ''): Promise<string> {
  const own = join(folder, `s${++skills}`);
  mkdirSync(own);
  const manifest = { name: 'user', version: '1.0.0', description: 'A skill.' };
  writeFileSync(
    join(own, 'skill.json'),
    JSON.stringify({ ...manifest, input: true, output: true }),
  );
  writeFileSync(
    join(own, 'index.js'),
    `${imports}\nexport default async (input, ctx) => {${body}};`,
  );
  const loaded = await withWorkingDir(folder, () => loadSkillPackage(own));
  if (!loaded.ok) throw new Error(loaded.error.message);
  return loaded.value.source;
}

it('implements the web standard APIs', async () => {
  const source = await moduleOf(`
    const url = new URL('/a b?x=ü', 'https://exämple.org:443/');
    const bytes = new TextEncoder().encode('ü');
    const key = await crypto.subtle.importKey('raw', bytes, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']);
    const given = new Uint8Array([1, 2, 3]).buffer;
    const moved = structuredClone({ part: new Uint8Array(given, 1) }, { transfer: [given] });
    const copy = structuredClone({ when: new Date(0), all: new Map([[1, { a: 1 }]]) });
    const order = [];
    setTimeout(() => order.push('late'), 30);
    setTimeout(() => order.push('soon'), 5);
    queueMicrotask(() => order.push('now'));
    const signal = AbortSignal.timeout(20);
    await new Promise((due) => signal.addEventListener('abort', due));
    await new Promise((due) => setTimeout(due, 30));
    setTimeout(() => order.push('never'), 600000);
    return {
      href: url.href, query: new URLSearchParams({ a: '1 2' }).toString(), bytes: [...bytes],
      hash: Buffer.from(await crypto.subtle.digest('SHA-256', new TextEncoder().encode('abc'))).toString('hex'),
      mac: Buffer.from(await crypto.subtle.sign('HMAC', key, bytes)).toString('base64').length,
      text: atob(btoa('hello')) + Buffer.from('a?b>').toString('base64url'), copy: [copy.when.getTime(), copy.all.get(1).a, ...moved.part, given.byteLength], order, why: signal.reason.name,
    };`);
  const { result } = await world.attack(source, { resources });
  expect(result).toEqual({
    ok: true,
    value: {
      href: 'https://xn--exmple-cua.org/a%20b?x=%C3%BC',
      query: 'a=1+2',
      bytes: [195, 188],
      hash: 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad',
      mac: 44,
      text: 'helloYT9iPg',
      copy: [0, 1, 2, 3, 0],
      order: ['now', 'soon', 'late'],
      why: 'TimeoutError',
    },
  });
});

it('routes fetch through ctx.http, subject to grants', async () => {
  const source = await moduleOf(`
    const answer = await fetch('https://api.test/v1', { method: 'POST', body: JSON.stringify({ a: 1 }) });
    return [answer.ok, answer.status, await answer.json()];`);
  const denied = await world.attack(source, { resources });
  expect(denied.result).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
});

it('gives fetch the exact bytes of binary and transcoded responses', async () => {
  const source = await moduleOf(`
    const get = (path) => fetch('https://api.test/' + path);
    const hex = async (body) => Buffer.from(await body.arrayBuffer()).toString('hex');
    return [
      await hex(await get('image')),
      await hex(await (await get('image')).clone().blob()),
      await (await get('text')).text(),
      await hex(await get('text')),
    ];`);
  const http = { hosts: ['api.test'], methods: ['GET' as const, 'POST' as const] };
  const client: HttpClient = {
    resolve: async () => ['93.184.215.14'],
    send: async ({ path }) => {
      const type = path === '/text' ? 'text/plain; charset=latin1' : 'image/png';
      const content = { headers: { 'content-type': type }, raw: Buffer.from([0x4d, 0xfc]) };
      return { kind: 'answered', status: 200, body: '', bytes: 2, ...content };
    },
  };
  const { result } = await world.attack(source, {
    resources,
    grants: { http },
    effects: { http: client },
    manifest: { capabilities: { http } },
  });
  expect(result).toEqual({ ok: true, value: ['4dfc', '4dfc', 'Mü', '4dfc'] });
});

it('gives fetch the last URL of a redirect, and each cookie', async () => {
  const source = await moduleOf(`
    const responses = [await fetch('https://api.test/old'), await fetch('https://api.test/new')];
    return responses.map((each) => [each.clone().url, each.redirected, each.headers.getSetCookie()]);`);
  const http = { hosts: ['api.test'], methods: ['GET' as const] };
  const cookies = ['a=1; Expires=Wed, 21 Oct 2026 07:28:00 GMT', 'b=2'];
  const headers = {
    'set-cookie': cookies.join(', '),
    'skein-final-url': 'forged',
    location: '/new',
  };
  const client: HttpClient = {
    resolve: async () => ['93.184.215.14'],
    send: async ({ path }) => {
      return { kind: 'answered', status: path === '/old' ? 302 : 200, headers, body: '', bytes: 0 };
    },
  };
  const { result } = await world.attack(source, {
    resources,
    grants: { http },
    effects: { http: client },
    manifest: { capabilities: { http } },
  });
  const value = [true, false].map((redirected) => ['https://api.test/new', redirected, cookies]);
  expect(result).toEqual({ ok: true, value });
});

it('sends the exact bytes of a binary body, and a form with a file as multipart', async () => {
  const source = await moduleOf(`
    const bytes = new Uint8Array([0, 255, 13, 7]);
    const form = new FormData();
    form.append('title', 'Größe');
    form.append('file', new Blob([bytes], { type: 'image/png' }), 'ü "1".png');
    for (const body of [bytes, new Uint8Array([0xef, 0xbb, 0xbf, 97]), form])
      await fetch('https://api.test/', { method: 'POST', body });`);
  const http = { hosts: ['api.test'], methods: ['POST' as const] };
  const sent: Response[] = [];
  const client: HttpClient = {
    resolve: async () => ['93.184.215.14'],
    send: async ({ body, headers }) => {
      sent.push(new Response(body, { headers }));
      return { kind: 'answered', status: 200, headers: {}, body: '', bytes: 0 };
    },
  };
  const { result } = await world.attack(source, {
    resources,
    grants: { http },
    effects: { http: client },
    manifest: { capabilities: { http } },
  });
  expect(result).toMatchObject({ ok: true });
  const [binary, marked, multipart] = sent;
  expect(await binary?.bytes()).toEqual(new Uint8Array([0, 255, 13, 7]));
  expect(await marked?.bytes()).toEqual(new Uint8Array([0xef, 0xbb, 0xbf, 97]));
  const form = await multipart?.formData();
  const file = form?.get('file') as File;
  expect([form?.get('title'), file.name, file.type]).toEqual(['Größe', 'ü "1".png', 'image/png']);
  expect(await file.bytes()).toEqual(new Uint8Array([0, 255, 13, 7]));
});

it('leaves secret headers for the node to fill in, however a library copies them', async () => {
  const source = await moduleOf(`
    const given = new Headers({ authorization: 'Bearer none', accept: '*/*' });
    given.set('Authorization', { secret: 'model', prefix: 'Bearer ' });
    const headers = new Headers(given);
    if (headers.get('authorization') !== '[secret]') throw new Error('it is seen');
    await fetch(new Request('https://api.test/v1', { headers }));`);
  const http = { hosts: ['api.test'], methods: ['GET' as const] };
  const client: HttpClient = {
    resolve: async () => ['93.184.215.14'],
    send: async () => ({ kind: 'failed', reason: 'the request was sent', bytes: 0 }),
  };
  const refused = await world.attack(source, {
    resources,
    grants: { http },
    effects: { http: client },
    manifest: { capabilities: { http, secret: { names: ['model'] } } },
  });
  expect(refused.result).toMatchObject({
    error: { code: 'CAPABILITY_DENIED', message: expect.stringContaining('model was not granted') },
  });
});

it(
  'supports common library patterns: streamed bodies, shadowed globals and optional packages',
  FULL,
  async () => {
    const own = join(folder, 'node_modules/modest');
    mkdirSync(own, { recursive: true });
    const text = `let fast; try { fast = require('not-there'); } catch { fast = 'slow'; } module.exports = fast;`;
    writeFileSync(join(own, 'index.js'), text);
    const source = await moduleOf(
      `
    const { fetch = globalThis.fetch.bind(globalThis) } = {};
    const parts = [];
    for await (const part of new Response('one').body) parts.push(new TextDecoder().decode(part));
    const reader = new Response('two').body.getReader();
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) parts.push(piece.value.length);
    return [typeof fetch, parts, new Response().body, modest];`,
      "import modest from 'modest';",
    );
    expect((await world.attack(source, { resources })).result).toEqual({
      ok: true,
      value: ['function', ['one', 3], null, 'slow'],
    });
  },
);

it('replays timers, randomness and time identically, without waiting', async () => {
  const source = await moduleOf(`
    const seen = [];
    const ticking = setInterval(() => seen.push(Date.now()), 20);
    await new Promise((due) => setTimeout(due, 90));
    clearInterval(ticking);
    return [seen, crypto.randomUUID(), [...crypto.getRandomValues(new Uint8Array(4))], performance.now()];`);
  const first = await world.attack(source, { resources });
  expect(first.result).toMatchObject({ ok: true });
  const again = await world.attack(source, { resources, tape: first.tape });
  expect(again.outputHash).toBe(first.outputHash);
});

it('provides Node’s pure modules, and names the alternative for those that do I/O', async () => {
  const imports = `import { EventEmitter } from 'node:events'; import path from 'node:path'; import { inherits } from 'util';`;
  const source = await moduleOf(
    `return [new EventEmitter().listenerCount('a'), path.join('a', '..', 'b'), typeof inherits];`,
    imports,
  );
  expect((await world.attack(source, { resources })).result).toEqual({
    ok: true,
    value: [0, 'b', 'function'],
  });
  await expect(
    moduleOf('return readFileSync', `import { readFileSync } from 'node:fs';`),
  ).rejects.toThrow(/is not available in the sandbox: use ctx.fs/);
});

it('lets code wrap the global fetch, and restore it', FULL, async () => {
  const source = await moduleOf(`
    const original = globalThis.fetch;
    globalThis.fetch = async (url) => original(url + 'b');
    const wrapped = await (await fetch('data:,a')).text();
    globalThis.fetch = original;
    return [wrapped, await (await fetch('data:,a')).text()];`);
  expect((await world.attack(source)).result).toEqual({ ok: true, value: ['ab', 'a'] });
});

it('throws for what it cannot support', async () => {
  const source = await moduleOf(`
    const key = (text, data = 'a') => crypto.subtle.importKey('raw', Buffer.from(text), { name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])
      .then((made) => crypto.subtle.sign('HMAC', made, Buffer.from(data)));
    const uses = [
      () => key('{{secret.hook}}'),
      () => Promise.all([key('AWS4{{secret.aws}}'), key('{{secret.aws}}', '{{secret.aws}}')]),
      () => crypto.subtle.encrypt(),
      () => new CompressionStream('brotli'),
      () => fetch('data:,', { integrity: 'sha256-a' }),
    ];
    return Promise.all(uses.map((use) => Promise.try(use).then(() => 'works', ({ name }) => name)));`);
  expect((await world.attack(source, { resources })).result).toEqual({
    ok: true,
    value: ['DataError', 'works', 'NotSupportedError', 'TypeError', 'TypeError'],
  });
});

it.each(['ReadableStream', 'TextEncoder'])(
  'defines %s before a module that is its only user loads',
  async (name) => {
    const source = await moduleOf('return kind;', `const kind = typeof ${name};`);
    expect((await world.attack(source, { resources })).result).toEqual({
      ok: true,
      value: 'function',
    });
  },
);

it('gives a package the parts of crypto, os and https that do no I/O', FULL, async () => {
  const own = join(folder, 'node_modules/signer');
  mkdirSync(own, { recursive: true });
  const text = `const crypto = require('crypto'), os = require('os'), https = require('https');
    module.exports = [
      () => crypto.createHash('md5').update('a').update('6263', 'hex').digest('hex'),
      () => crypto.createHmac('sha1', '{{secret.hook}}').update('a'),
      () => os.platform(),
      () => os.hostname(),
      () => new https.Agent({ keepAlive: true }).options,
    ];`;
  writeFileSync(join(own, 'index.js'), text);
  const source = await moduleOf(
    'return Promise.all(uses.map((use) => Promise.try(use).catch(({ name }) => name)));',
    "import uses from 'signer';",
  );
  expect((await world.attack(source, { resources })).result).toEqual({
    ok: true,
    value: ['900150983cd24fb0d6963f7d28e17f72', 'DataError', 'linux', 'Error', { keepAlive: true }],
  });
});

it('adds nothing to a skill that does not use it', async () => {
  expect((await moduleOf('return 1')).split('//# sourceMappingURL')[0]).not.toContain('skein:');
});

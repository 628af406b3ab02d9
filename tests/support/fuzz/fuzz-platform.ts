/**
 * Fuzzes the platform APIs of skills. Each run makes 500 calls to random functions of the bundled
 * globals and modules, with arbitrary arguments and earlier results. The host must survive, the run
 * must have one typed outcome, and its replay must match.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { type HostProcess, type Sandbox, startSandbox } from '../../../sandbox/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { runRequest } from '../sandbox.ts';
import { claim, type FuzzTarget } from './run-fuzz.ts';

/** Runs in the sandbox, with randomness from the run's seed. */
const SOURCE = `
import assert from 'node:assert'; import events from 'node:events'; import path from 'node:path'; import querystring from 'node:querystring';
import stream from 'node:stream'; import { StringDecoder } from 'node:string_decoder'; import util from 'node:util'; import url from 'node:url';
const roots = { URL, URLSearchParams, TextEncoder, TextDecoder, atob, btoa, structuredClone, queueMicrotask, AbortController, AbortSignal, Event,
  EventTarget, CustomEvent, Headers, Request, Response, FormData, Blob, fetch, ReadableStream, WritableStream, TransformStream, setTimeout, setInterval,
  clearTimeout, performance, crypto, Buffer, DOMException, assert, events, path, querystring, stream, StringDecoder, util, url };
const below = (count) => Math.floor(Math.random() * count);
const pick = (from) => from[below(from.length)];
const functions = [];
const seen = new Set();
const collect = (name, holder, depth) => {
  if (holder === null || !/object|function/.test(typeof holder) || seen.has(holder) || depth > 3) return;
  seen.add(holder);
  for (const key of Reflect.ownKeys(holder)) {
    if (key === 'constructor' || key === 'caller' || key === 'callee' || key === 'arguments') continue;
    let value;
    try { value = holder[key]; } catch { continue; }
    const at = name + '.' + String(key);
    if (typeof value === 'function') functions.push([at, value]);
    collect(at, value, depth + 1);
  }
};
for (const [name, value] of Object.entries(roots)) { if (typeof value === 'function') functions.push([name, value]); collect(name, value, 0); }
const odd = () => pick([
  () => undefined, () => null, () => 0, () => -1, () => NaN, () => Infinity, () => 2 ** 31, () => 2 ** 53, () => 1n, () => '', () => 'a', () => '\\ud800',
  () => 'x'.repeat(below(20000)), () => 'https://a.test/?b=c', () => 'utf-8', () => 'SHA-256', () => 'base64', () => ({}), () => [], () => () => 1,
  () => Symbol('s'), () => Symbol.iterator, () => new Proxy({}, { get() { throw new Error('a trap'); } }), () => ({ valueOf() { throw 1; } }),
  () => ({ toString: () => 'text' }), () => new Uint8Array(below(64)), () => new ArrayBuffer(8), () => Object.create(null), () => ({ length: 5 }),
  () => ({ length: -1 }), () => /a/g, () => new Date(NaN), () => new Map([[1, 2]]), () => true, () => ({ then(resolve) { resolve(1); } }),
  () => ({ get name() { throw new TypeError('no'); } }), () => [[1, 2], [3]], () => ({ method: 'POST', body: 'b', headers: [['a', 'b']] }), () => Promise.resolve(1),
])();
const word = (value) => value === null ? 'null' : typeof value === 'object' ? 'object' : typeof value === 'number' || typeof value === 'string' ? typeof value + String(value).length : typeof value;
export default async ({ calls }) => {
  const made = [];
  const said = [];
  const argument = () => made.length > 0 && Math.random() < 0.4 ? pick(made) : odd();
  for (let call = 0; call < calls; call++) {
    const [name, target] = pick(functions);
    const args = Array.from({ length: below(4) }, argument);
    let end;
    try {
      const given = Math.random() < 0.4 ? Reflect.construct(target, args) : Reflect.apply(target, argument(), args);
      if (given !== null && /object|function/.test(typeof given)) { made.push(given); if (made.length > 40) made.shift(); }
      if (given instanceof Promise) given.then(() => undefined, () => undefined);
      end = word(given);
    } catch (thrown) { end = 'threw ' + typeof thrown; }
    said.push(name + ' ' + end);
    if (call % 10 === 0) await null;
  }
  return { functions: functions.length, said };
};`;

const CALLS = 500;
/** These limits depend on the machine, so a replay may stop at a different point. */
const MACHINE_DEPENDENT = /^SKILL_(?:CPU|HEAP|WALL)_EXCEEDED$/;
const RESOURCES = { cpuMs: 5_000, wallMs: 20_000, memoryMiB: 64 };

export function fuzzPlatform(): FuzzTarget {
  const reached: Record<string, number> = {};
  let opened: Promise<{ readonly sandbox: Sandbox; readonly source: string }> | undefined;
  let host: HostProcess | undefined;

  const open = async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-fuzz-platform-'));
    const manifest = {
      name: 'fuzz',
      version: '1.0.0',
      description: 'x',
      input: true,
      output: true,
    };
    writeFileSync(join(folder, 'skill.json'), JSON.stringify(manifest));
    writeFileSync(join(folder, 'index.js'), SOURCE);
    const skill = await loadSkillPackage(folder);
    rmSync(folder, { recursive: true });
    const sandbox = await startSandbox({ ports: realPorts, processes: realProcesses });
    if (!skill.ok || !sandbox.ok) throw new Error('the sandbox or its skill failed to load');
    return { sandbox: sandbox.value, source: skill.value.source };
  };
  return {
    name: 'platform',
    slowMs: 10_000,
    one: async (draw) => {
      opened ??= open();
      const { sandbox, source } = await opened;
      const run = async (tape?: Parameters<typeof runRequest>[1]) => {
        const request = runRequest(source, {
          input: { calls: CALLS },
          seed,
          resources: RESOURCES,
          tenant: 'fuzz',
          ...tape,
        });
        if (!host?.isAlive()) {
          const leased = await sandbox.lease(request.tenant, request.resources);
          claim(leased.ok, 'no host could be leased');
          host = leased.value;
        }
        return host.run(request);
      };
      const seed = String(draw.random.next());
      const first = await run();
      const code = first.result.ok ? 'value' : first.result.error.code;
      claim(code !== 'SANDBOX_DIED' && code !== 'INTERNAL', `the run failed with ${code}`);
      if (first.result.ok)
        for (const each of (first.result.value as { said: readonly string[] }).said) {
          const [name = ''] = each.split(' ', 1);
          reached[name] = (reached[name] ?? 0) + 1;
        }
      const again = await run({ tape: first.tape });
      const next = again.result.ok ? 'value' : again.result.error.code;
      if (MACHINE_DEPENDENT.test(code) || MACHINE_DEPENDENT.test(next)) return `${code}, a limit`;
      claim(next === code, `the outcome ${code} became ${next} in the replay`);
      claim(first.outputHash === again.outputHash, 'the replay produced a different output');
      return code;
    },
    reached: () => ({ 'functions that were called': Object.keys(reached).length }),
    close: async () => (await opened)?.sandbox.close(),
  };
}

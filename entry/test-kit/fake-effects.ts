/** Fake implementations of a skill's capabilities, configured by the test. */

import { once } from 'node:events';
import { seededRandom } from '../../chaos/environment/index.ts';
import {
  type Clock,
  type Json,
  type KeyValue,
  knownOptions,
  sleep,
} from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features/index.ts';
import type { HttpClient } from '../../host/index.ts';
import { standaloneHook } from '../../runtime/index.ts';
import type { HostEffects, LogLine } from '../../sandbox/index.ts';
import { memoryKeyValue } from '../../store/index.ts';
import { requireArgument } from './expectation.ts';
import type { FakeGuards } from './fake-guards.ts';
import { type FakeServices, fakeServices } from './fake-services.ts';
import { type MemoryFiles, memoryFiles } from './memory-files.ts';
import type { SteppedTime } from './stepped-time.ts';

/** An HTTP request from the skill, as the `http` fake receives it. */
export interface FakeRequest {
  readonly method: string;
  readonly url: string;
  /** Header names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Set if the skill sent bytes. `body` then holds them in base64. */
  readonly encoding?: 'base64';
}

/** The response of the `http` fake. */
export interface FakeResponse {
  /** Default: 200. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** A JSON body, sent with its content type. Takes the place of `body`. */
  readonly json?: Json;
  /** Makes the connection fail with this reason instead of responding. `ECONNREFUSED` and `ENOTFOUND` mean that the request has not left. */
  readonly failed?: string;
  /**
   * The latency in virtual time. The request times out if this reaches its `timeoutMs`. Default: 0.
   */
  readonly afterMs?: number;
}

/** The fakes behind the capabilities of a skill under test. */
export interface SkillFakes extends FakeServices {
  /**
   * Responds to the HTTP requests that the grants allow. If it throws, the test throws. It must not
   * wait for timers or I/O; use `afterMs` for latency. Without this fake the skill has no network,
   * whatever is granted.
   */
  readonly http?: (request: FakeRequest) => FakeResponse | Promise<FakeResponse>;
  /**
   * Resolves a host name. Return a private address to test egress refusals. Default: a public
   * address.
   */
  readonly addresses?: (host: string) => readonly string[];
  /** The initial entries of the key-value store, or a store to use. Default: an empty store. */
  readonly kv?: Readonly<Record<string, Json>> | KeyValue;
  /** The initial files of the run's workspace, by path. Default: none. */
  readonly files?: Readonly<Record<string, string>>;
  /** The initial memories of agents, by agent name. Default: none. */
  readonly memory?: Readonly<Record<string, readonly string[]>>;
  /** The guards that the code declares, as functions by name. One that is missing blocks. */
  readonly guards?: FakeGuards;
  /** The seed of `ctx.random`. Default: `skein`. */
  readonly random?: string;
}

/** The valid keys of `SkillFakes`. A misspelt fake would let a test pass without testing anything. */
export const FAKE_OPTIONS = knownOptions<SkillFakes>({
  http: true,
  addresses: true,
  kv: true,
  files: true,
  memory: true,
  random: true,
  secrets: true,
  tenantSecrets: true,
  notify: true,
  llm: true,
  guards: true,
  embed: true,
  actor: true,
});

export interface FakeEffects {
  readonly effects: HostEffects & Pick<Required<HostEffects>, 'secret'>;
  readonly store: KeyValue;
  readonly lines: LogLine[];
  readonly files: MemoryFiles;
  /** The errors that fakes have thrown. */
  readonly faults: unknown[];
}

const PUBLIC_ADDRESS = '8.8.8.8';
const AFTER_MS_MAX = 3_600_000;

export async function fakeEffects(
  fakes: SkillFakes,
  { space, time }: { readonly space: string; readonly time: SteppedTime },
): Promise<FakeEffects> {
  const { http, addresses = () => [PUBLIC_ADDRESS], kv, random = 'skein' } = fakes;
  const lines: LogLine[] = [];
  const faults: unknown[] = [];
  const files = memoryFiles(fakes.files ?? {});
  const store = await keyValueOf(kv, space, time.clock);
  const guarded = async (request: FakeRequest): Promise<FakeResponse> => {
    try {
      return (await http?.(request)) ?? {};
    } catch (thrown) {
      faults.push(thrown);
      return { failed: 'the fake threw an error' };
    }
  };
  const client: HttpClient = {
    resolve: async (host) => addresses(host),
    send: (request) => answer(request, guarded, time),
  };
  const effects: FakeEffects['effects'] = {
    ...(http ? { http: client } : {}),
    ...fakeServices(fakes, faults),
    fs: files,
    kv: store,
    memory: await standaloneHook(NODE_FEATURES, 'openFakeMemory')(fakes.memory ?? {}, time),
    random: seededRandom(random),
    clock: time.clock,
    log: (line: LogLine) => void lines.push(line),
  };
  return { effects, store, lines, files, faults };
}

/**
 * Returns the given store, or an in-memory store with the given entries.
 * @throws SkeinException with ARGUMENT_INVALID if an entry is rejected.
 */
export async function keyValueOf(
  kv: SkillFakes['kv'] = {},
  space: string,
  clock: Pick<Clock, 'wallMs'>,
): Promise<KeyValue> {
  if (isStore(kv)) return kv;
  const store = memoryKeyValue(clock);
  for (const [key, value] of Object.entries(kv)) {
    const written = await store.put(space, key, value);
    const facts = { found: key, expected: written.ok ? '' : written.error.message };
    requireArgument(written.ok, 'fakes.kv', facts);
  }
  return store;
}

const isStore = (kv: NonNullable<SkillFakes['kv']>): kv is KeyValue => typeof kv.get === 'function';

type Sent = Parameters<HttpClient['send']>[0];

async function answer(
  { secure, hostHeader, path, method, headers, body, timeoutMs, maxBytes, signal }: Sent,
  respond: (request: FakeRequest) => Promise<FakeResponse>,
  { timers }: SteppedTime,
): ReturnType<HttpClient['send']> {
  const url = `${secure ? 'https' : 'http'}://${hostHeader}${path}`;
  const content =
    typeof body === 'object'
      ? ({ body: Buffer.from(body).toString('base64'), encoding: 'base64' } as const)
      : { body };
  const response = await respond({ method, url, headers, ...content });
  const { afterMs = 0, failed } = response;
  const wait = (forMs: number) => Promise.race([sleep(timers, forMs), once(signal, 'abort')]);
  const sentBytes = Buffer.byteLength(body ?? '');
  const takesMs = Math.min(Math.max(0, afterMs), AFTER_MS_MAX);
  if (takesMs > 0) await wait(Math.min(takesMs, timeoutMs));
  if (takesMs >= timeoutMs) return { kind: 'timeout', bytes: sentBytes };
  if (signal.aborted)
    return { kind: 'failed', reason: 'the request was aborted', bytes: sentBytes };
  if (failed !== undefined) {
    const isUnsent = failed === 'ECONNREFUSED' || failed === 'ENOTFOUND';
    return { kind: 'failed', reason: failed, bytes: sentBytes, ...(isUnsent && { isUnsent }) };
  }
  const text = textOf(response);
  const receivedBytes = Buffer.byteLength(text);
  const bytes = sentBytes + receivedBytes;
  if (receivedBytes > maxBytes) {
    return { kind: 'too-large', bytes };
  }
  const { status = 200 } = response;
  return { kind: 'answered', status, headers: headersOf(response), body: text, bytes };
}

const textOf = ({ body = '', json }: FakeResponse): string =>
  json === undefined ? body : JSON.stringify(json);

const headersOf = ({ headers = {}, json }: FakeResponse): Record<string, string> => ({
  ...(json === undefined ? {} : { 'content-type': 'application/json' }),
  ...Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]),
  ),
});

/**
 * For every capability, a call has an effect only if the manifest requests it and the caller grants
 * it. The capabilities come from the schema, so a new one without a case here fails the test.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defineVirtualActor } from '../../cluster/index.ts';
import type {
  Capabilities,
  CapabilityGrants,
  Json,
  StructuredOutcome,
} from '../../contracts/index.ts';
import { grantsFrom } from '../../contracts/schemas.ts';
import { CapabilitySchema } from '../../contracts/skills/manifest.ts';
import { startNode } from '../../entry/start.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { handlerOf } from '../support/sandbox.ts';
import { skein } from '../support/skein-command.ts';
import { FULL } from '../support/tiers.ts';

type Capability = keyof Required<Capabilities>;

interface CapabilityCase {
  /** Skill code that uses the capability. */
  readonly use: string;
  readonly asked: Capabilities;
  readonly notAsked: Capabilities;
  readonly granted: () => CapabilityGrants;
  readonly notGranted: CapabilityGrants;
  /** The default when neither the manifest nor the grants mention the capability. */
  readonly bare: 'denied' | 'allowed';
  /** Counts the effects observed so far, including those of the last call. */
  readonly effects: (outcome: StructuredOutcome, skill: string) => Promise<number>;
}

const folder = mkdtempSync(join(tmpdir(), 'skein-gate-'));
const server = createServer((_request, response) => {
  requests++;
  // A model response, which also suits the other capabilities.
  response.end(JSON.stringify({ choices: [{ message: { content: 'hello' } }] }));
});
let tally = 0;
const tallyActor = defineVirtualActor({
  kind: 'tally',
  initial: () => ({ sum: 0 }),
  receive: {
    add: (state: { sum: number }, by: number) => {
      tally += by;
      state.sum += by;
      return state.sum;
    },
  },
});
let requests = 0;
const rows: string[] = [];
let node: SkeinNode;
const origin = () => `127.0.0.1:${(server.address() as AddressInfo).port}`;

const CASES: Readonly<Record<Capability, CapabilityCase>> = {
  http: {
    use: 'await ctx.http.request({ url: input.url });',
    asked: { http: { hosts: ['*'] } },
    notAsked: {},
    granted: () => ({ http: { hosts: [origin()], methods: ['GET'], privateAddresses: true } }),
    notGranted: {},
    bare: 'denied',
    effects: async () => requests,
  },
  kv: {
    use: "await ctx.kv.set('seen', true);",
    asked: { kv: true },
    notAsked: {},
    granted: () => ({ kv: true }),
    notGranted: {},
    bare: 'denied',
    effects: async (_outcome, skill) => {
      const held = await node.query({ kind: 'memories', skill });
      if (!held.ok) throw new Error(held.error.message);
      return held.value.length;
    },
  },
  fs: {
    use: "await ctx.fs.write('seen', 'x'); if ((await ctx.fs.read('seen')) !== 'x') throw new Error('no file');",
    asked: { fs: 'write' },
    notAsked: {},
    granted: () => ({ fs: 'write' }),
    notGranted: {},
    bare: 'denied',
    effects: async ({ ok }) => (ok ? 1 : 0),
  },
  secret: {
    use: "if ((await ctx.secret.get('gate')) !== 'the value of the gate') throw new Error('no secret');",
    asked: { secret: { names: ['gate'], reveal: true } },
    notAsked: {},
    granted: () => ({ secret: { names: ['gate'], reveal: true } }),
    notGranted: {},
    bare: 'denied',
    effects: async ({ ok }) => (ok ? 1 : 0),
  },
  actor: {
    use: "if ((await ctx.actor.ask('tally', 'gate', 'add', 1)) < 1) throw new Error('no actor');",
    asked: { actor: { kinds: ['tally'] } },
    notAsked: {},
    granted: () => ({ actor: { kinds: ['tally'] } }),
    notGranted: {},
    bare: 'denied',
    effects: async () => tally,
  },
  notify: {
    use: "await ctx.notify.send({ channel: 'ops', subject: 'gate', text: 'open' });",
    asked: { notify: { channels: ['ops'] } },
    notAsked: {},
    granted: () => ({ notify: { channels: ['ops'] } }),
    notGranted: {},
    bare: 'denied',
    effects: async () => requests,
  },
  llm: {
    use: "if ((await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content: 'hi' }] })).text !== 'hello') throw new Error('no model');",
    asked: { llm: { models: ['small'] } },
    notAsked: {},
    granted: () => ({ llm: { models: ['small'] } }),
    notGranted: {},
    bare: 'denied',
    effects: async () => requests,
  },
  memory: {
    use: "if ((await ctx.memory.remember({ agent: 'support', text: 'gate ' + Math.random() })).id.length !== 16) throw new Error('no memory');",
    asked: { memory: { agents: ['support'] } },
    notAsked: {},
    granted: () => ({ memory: { agents: ['support'] } }),
    notGranted: {},
    bare: 'denied',
    effects: async () => {
      const known = await node.query({ kind: 'relevant-memories', agent: 'support' });
      return known.ok ? known.value.facts.length : 0;
    },
  },
  random: {
    use: "if ((await ctx.random.bytes(8)).length !== 12) throw new Error('no entropy');",
    asked: { random: true },
    notAsked: {},
    granted: () => ({ random: true }),
    notGranted: {},
    bare: 'denied',
    effects: async ({ ok }) => (ok ? 1 : 0),
  },
  clock: {
    use: "if (!((await ctx.clock.now()) > 1.7e12)) throw new Error('no clock');",
    asked: { clock: true },
    notAsked: {},
    granted: () => ({ clock: true }),
    notGranted: {},
    bare: 'denied',
    effects: async ({ ok }) => (ok ? 1 : 0),
  },
  /** Both the manifest and the grants allow logging unless they opt out. */
  log: {
    use: "ctx.log.error('a line of the gate');",
    asked: { log: true },
    notAsked: { log: false },
    granted: () => ({ log: true }),
    notGranted: { log: false },
    bare: 'allowed',
    effects: async ({ usage }) => usage.logBytes,
  },
};
const cases = Object.entries(CASES) as [Capability, CapabilityCase][];

const ASKING = ['asked', 'not_asked', 'bare', 'ceiling'] as const;
const skillName = (capability: Capability, asking: (typeof ASKING)[number]) =>
  `gate_${capability}_${asking}`;

/**
 * Creates one skill per capability and manifest variant, so that no two tests share a key-value
 * namespace.
 */
function skillFolders(): readonly string[] {
  return cases.flatMap(([capability, { use, asked, notAsked }]) =>
    ASKING.map((asking) => {
      const name = skillName(capability, asking);
      const path = join(folder, name);
      const facts = { name, version: '1.0.0', description: 'A gate.', input: true, output: true };
      const resources = { cpuMs: 10_000, wallMs: 60_000 };
      const silent = asking === 'bare' ? {} : { capabilities: notAsked };
      const asks = asking === 'asked' || asking === 'ceiling';
      mkdirSync(path);
      writeFileSync(join(path, 'index.js'), handlerOf(`${use} return 'done';`));
      writeFileSync(
        join(path, 'skill.json'),
        JSON.stringify({ ...facts, resources, ...(asks ? { capabilities: asked } : silent) }),
      );
      return path;
    }),
  );
}

beforeAll(async () => {
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const secretsFile = join(folder, 'secrets.json');
  writeFileSync(secretsFile, '{"gate":{"value":"the value of the gate"}}', { mode: 0o600 });
  const started = await startNode({
    dataDir: 'memory',
    effects: {
      secretsFile,
      notify: { ops: { url: `http://${origin()}/notes`, privateAddresses: true } },
      llm: { small: { url: `http://${origin()}/v1/chat/completions`, privateAddresses: true } },
    },
    threads: 1,
    warmHosts: 0,
    log: { level: 'silent', format: 'json' },
    skillFolders: skillFolders(),
  });
  if (!started.ok) throw new Error(started.error.message);
  node = started.value;
  const registered = await node.virtual.register(tallyActor);
  if (!registered.ok) throw new Error(registered.error.message);
});
afterAll(async () => {
  process.stdout.write(`${['capability   asked  granted  outcome', ...rows.sort()].join('\n')}\n`);
  await node?.close();
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

async function use(
  testCase: CapabilityCase,
  skill: string,
  terms: { readonly grants?: CapabilityGrants; readonly profile?: object },
) {
  const input: Json = { url: `http://${origin()}/` };
  const before = { usage: { logBytes: 0 } } as StructuredOutcome;
  const effectsBefore = await testCase.effects(before, skill);
  const request = { target: { kind: 'skill', skill }, input, ...terms } as const;
  const outcome = await node.execute(request as Parameters<SkeinNode['execute']>[0]);
  return { outcome, hadEffect: (await testCase.effects(outcome, skill)) > effectsBefore };
}

function expectDenied(capability: Capability, seen: Awaited<ReturnType<typeof use>>): void {
  expect(seen.outcome).toMatchObject({
    ok: false,
    error: { code: 'CAPABILITY_DENIED', retryable: false, details: { capability } },
  });
  expect(seen.hadEffect).toBe(false);
}

function expectAllowed(seen: Awaited<ReturnType<typeof use>>): void {
  expect(seen.outcome).toMatchObject({ ok: true, value: 'done' });
  expect(seen.hadEffect).toBe(true);
}

it('has a case for every capability that a manifest can request', () => {
  expect(Object.keys(CASES).sort()).toEqual(Object.keys(CapabilitySchema.properties).sort());
});

describe.each(cases)('%s', (capability, testCase) => {
  it.each([
    { asked: false, granted: false },
    { asked: false, granted: true },
    { asked: true, granted: false },
    { asked: true, granted: true },
  ])('requested: $asked, granted: $granted', async ({ asked, granted }) => {
    const grants = granted ? testCase.granted() : testCase.notGranted;
    const seen = await use(testCase, skillName(capability, asked ? 'asked' : 'not_asked'), {
      grants,
    });
    if (asked && granted) expectAllowed(seen);
    else expectDenied(capability, seen);
    const became = seen.outcome.ok ? 'allowed' : seen.outcome.error.code;
    const facts = [
      capability.padEnd(12),
      String(asked).padEnd(6),
      String(granted).padEnd(8),
      became,
    ];
    rows.push(facts.join(' '));
  });

  it(`is ${testCase.bare} by default`, async () => {
    const seen = await use(testCase, skillName(capability, 'bare'), {});
    if (testCase.bare === 'denied') expectDenied(capability, seen);
    else expectAllowed(seen);
  });

  it('is denied by resource limits that withhold it, even if requested and granted', async () => {
    const profile = { name: 'strict', grants: testCase.notGranted };
    const terms = { grants: testCase.granted(), profile };
    expectDenied(capability, await use(testCase, skillName(capability, 'ceiling'), terms));
  });
});

it('the node’s log contains a granted log line but not a denied one', FULL, async () => {
  const run = (asking: 'asked' | 'not_asked') =>
    skein(['run', join(folder, skillName('log', asking)), '--json'], join(folder, 'data'));
  const denied = await run('not_asked');
  expect(JSON.parse(denied.stdout)).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
  expect(denied.stderr).not.toContain('a line of the gate');
  const granted = await run('asked');
  expect(JSON.parse(granted.stdout)).toMatchObject({ ok: true });
  expect(granted.stderr).toContain('a line of the gate');
});

it('a plan without grants allows only logging', () => {
  expect(grantsFrom(undefined)).toEqual({ log: true, kv: false });
});

/**
 * A skill author's CLI session against a group of node processes: from an empty folder to a skill
 * that runs on every node, followed by rejected packages and a killed node. The end-to-end test and
 * `npm run drill -- author-session` use it.
 */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Finished, finished, skein, startSkein } from './skein-command.ts';
import { until } from './until.ts';

export interface SessionStep {
  readonly what: string;
  readonly elapsedMs: number;
  /** A one-line summary of the output that the user sees. */
  readonly shown: string;
}

export interface SessionOptions {
  readonly nodes: number;
  /** Stops after the tampered package and the yank. The other rejections have their own tests. */
  readonly isShort?: boolean;
  readonly onStep?: (step: SessionStep) => void;
}

const HANDLER = `import type { Handler } from './skill-types.d.ts';

const shout: Handler = async ({ name, times = 1 }, ctx) => {
  ctx.log.info('shouting', { name });
  return { greeting: \`Hello, \${name.toUpperCase()}\${'!'.repeat(times)}\` };
};

export default shout;
`;
const READY_MS = 180_000;

export async function authorSession({
  nodes,
  isShort = false,
  onStep = () => undefined,
}: SessionOptions): Promise<readonly SessionStep[]> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-author-'));
  const data = join(folder, 'operator');
  const skill = join(folder, 'author', 'shout');
  const file = (version: string): string => join(folder, 'author', `shout-${version}.skein.json`);
  const key = join(folder, 'author', 'signer.key');
  mkdirSync(join(folder, 'author'));
  const steps: SessionStep[] = [];
  const step = async (what: string, act: () => Promise<string>): Promise<void> => {
    const startMs = performance.now();
    const shown = await act();
    const done = { what, elapsedMs: performance.now() - startMs, shown };
    steps.push(done);
    onStep(done);
  };
  const succeeds = async (...args: readonly string[]): Promise<Finished> => {
    const done = await skein(args, data);
    assert.equal(done.code, 0, `skein ${args.join(' ')}: ${done.stdout}${done.stderr}`);
    return done;
  };
  const failsWith = async (code: string, ...args: readonly string[]): Promise<string> => {
    const done = await skein(args, data);
    assert.notEqual(done.code, 0, `skein ${args.join(' ')} unexpectedly succeeded`);
    assert.match(done.stderr, new RegExp(`^error ${code}: `, 'm'));
    return firstLine(done.stderr);
  };
  const edit = (name: string, from: string, to: string): void => {
    const text = readFileSync(join(skill, name), 'utf8');
    assert.ok(text.includes(from), `${name} does not contain ${from}`);
    writeFileSync(join(skill, name), text.replace(from, to));
  };
  const pack = (version: string) => succeeds('skills', 'pack', skill, '--out', file(version));
  const runAt = async (name: string, wanted: string): Promise<string> => {
    const input = '{"name":"Ada","times":3}';
    const at = join(data, 'nodes', name);
    const { stdout, stderr } = await skein(['run', wanted, '--input', input, '--json'], at);
    const outcome = JSON.parse(stdout || '{}') as {
      readonly ok?: boolean;
      readonly value?: unknown;
      readonly spans?: readonly { readonly name: string; readonly thread: string }[];
    };
    assert.equal(outcome.ok, true, `${wanted} on ${name}: ${stdout}${stderr}`);
    assert.deepEqual(outcome.value, { greeting: 'Hello, ADA!!!' });
    const ran = outcome.spans?.find((span) => span.name.startsWith('sandbox call'))?.thread ?? '';
    // A busy node delegates the step. The thread name then starts with the other node's name.
    const place = ran.includes('/') ? ran : `its thread ${ran}`;
    return `sent to ${name}; ran on ${place}; returned ${JSON.stringify(outcome.value)}`;
  };

  const up = startSkein(['up', '--nodes', String(nodes), '--threads', '1'], data);
  const ended = finished(up);
  let output = '';
  up.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  try {
    await step('the operator starts the cluster', async () => {
      const isOver = ended.then(() => true);
      await until(
        'the group is ready',
        async () => output.includes('Ctrl-C to stop all nodes') || Promise.race([isOver, false]),
        READY_MS,
      );
      return output.split('\n').find((line) => line.includes('are ready after')) ?? output;
    });
    await step('init', async () => firstLine((await succeeds('skills', 'init', skill)).stdout));
    await step('test', async () => lastLine((await succeeds('skills', 'test', skill)).stdout));
    await step('edit only the function; test reports the mismatch', () => {
      writeFileSync(join(skill, 'index.ts'), HANDLER);
      return failsWith('SKILL_BUILD_FAILED', 'skills', 'test', skill);
    });
    await step('edit manifest, example and test; test', async () => {
      const manifest = JSON.parse(readFileSync(join(skill, 'skill.json'), 'utf8'));
      manifest.version = '1.0.0';
      manifest.input.properties.times = { type: 'integer', minimum: 1, maximum: 9 };
      manifest.examples = [{ input: { name: 'Ada' }, output: { greeting: 'Hello, ADA!' } }];
      writeFileSync(join(skill, 'skill.json'), JSON.stringify(manifest, null, 2));
      edit('index.test.ts', 'Hello, Ada!', 'Hello, ADA!');
      return lastLine((await succeeds('skills', 'test', skill)).stdout);
    });
    await step('pack', async () => (await pack('1.0.0')).stdout.trim().split('\n').join('; '));
    await step('keygen; the operator trusts the key', async () => {
      const made = JSON.parse((await succeeds('skills', 'keygen', key, '--json')).stdout);
      const signers = `signers:\n  - name: ada\n    publicKey: ${made.publicKey}\n    skills: [shout]\n`;
      writeFileSync(join(data, 'trusted-signers.yaml'), signers);
      return `key ${made.keyid.slice(0, 12)} may sign shout`;
    });
    await step('sign', async () =>
      firstLine((await succeeds('skills', 'sign', file('1.0.0'), '--key', key)).stdout),
    );
    await step('publish', async () =>
      firstLine((await succeeds('skills', 'publish', file('1.0.0'))).stdout),
    );
    const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
    for (const name of names) await step(`run on ${name}`, () => runAt(name, 'shout@^1'));

    await step('refused: a tampered package', async () => {
      const envelope = JSON.parse(readFileSync(file('1.0.0'), 'utf8'));
      const payload = Buffer.from(envelope.payload, 'base64').toString().replace('Hello', 'Hullo');
      envelope.payload = Buffer.from(payload).toString('base64');
      writeFileSync(file('bent'), JSON.stringify(envelope));
      return failsWith('PACKAGE_TAMPERED', 'skills', 'publish', file('bent'));
    });
    await step('yank: a version range no longer matches', async () => {
      await succeeds('skills', 'yank', 'shout@1.0.0', '--reason', 'too loud');
      return failsWith('SKILL_NOT_FOUND', 'run', 'shout@^1', '--input', '{"name":"Ada"}');
    });
    if (isShort) return steps;
    await step('refused: an untrusted key', async () => {
      edit('skill.json', '"version": "1.0.0"', '"version": "1.1.0"');
      await pack('1.1.0');
      const other = join(folder, 'author', 'other.key');
      await succeeds('skills', 'keygen', other);
      await succeeds('skills', 'sign', file('1.1.0'), '--key', other);
      return failsWith('SIGNATURE_REFUSED', 'skills', 'publish', file('1.1.0'));
    });
    await step('refused: an older version', async () => {
      edit('skill.json', '"version": "1.1.0"', '"version": "0.9.0"');
      await pack('0.9.0');
      await succeeds('skills', 'sign', file('0.9.0'), '--key', key);
      return failsWith('VERSION_REFUSED', 'skills', 'publish', file('0.9.0'));
    });
    await step('n1 is killed with -9, restarts, and runs the skill', async () => {
      const pid = () => pidOf(data);
      const before = await pid();
      process.kill(before ?? 0, 'SIGKILL');
      await until(
        'n1 has restarted',
        async () => {
          const now = await pid();
          return now !== undefined && now !== before;
        },
        READY_MS,
      );
      return runAt('n1', 'shout@1.0.0');
    });
    return steps;
  } finally {
    up.kill('SIGINT');
    await ended;
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the process ID of n1 if it is ready. */
async function pidOf(data: string): Promise<number | undefined> {
  const { code, stdout } = await skein(['status', '--json'], data);
  if (code !== 0) return undefined;
  const { nodes } = JSON.parse(stdout) as {
    readonly nodes: readonly {
      readonly name: string;
      readonly state: string;
      readonly pid: number;
    }[];
  };
  const found = nodes.find(({ name }) => name === 'n1');
  return found?.state === 'ready' ? found.pid : undefined;
}

const firstLine = (text: string): string => text.trim().split('\n')[0] ?? '';
const lastLine = (text: string): string => text.trim().split('\n').at(-1) ?? '';

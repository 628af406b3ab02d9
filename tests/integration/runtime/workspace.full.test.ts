/**
 * A run's workspace on a real node is shared by its steps across threads, and is deleted
 * afterwards.
 */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { until } from '../../support/until.ts';

const base = mkdtempSync(join(tmpdir(), 'skein-workspace-'));
const dataDir = join(base, 'data');
const grants = { fs: 'write' } as const;
let node: SkeinNode;

function skillFolder(name: string, body: string): string {
  const path = join(base, name);
  const facts = { name, version: '1.0.0', description: name, input: true, output: true };
  const resources = { cpuMs: 10_000, wallMs: 60_000 };
  mkdirSync(path);
  writeFileSync(join(path, 'index.js'), handlerOf(body));
  writeFileSync(
    join(path, 'skill.json'),
    JSON.stringify({ ...facts, resources, capabilities: { fs: 'write' } }),
  );
  return path;
}

/** Writes an actor that stores a file in its workspace, which is not part of its durable state. */
function actorFolder(name: string): string {
  const path = skillFolder(name, '');
  const messages = { note: { input: true, output: true } };
  const facts = { name, version: '1.0.0', description: name, input: false, output: false };
  writeFileSync(
    join(path, 'skill.json'),
    JSON.stringify({ ...facts, capabilities: { fs: 'write' }, actor: { messages, state: true } }),
  );
  writeFileSync(
    join(path, 'index.js'),
    `export const actor = {
      initial: () => ({ turns: 0 }),
      receive: {
        note: async (state, text, ctx) => {
          state.turns++;
          const before = (await ctx.fs.list('.')).length;
          await ctx.fs.write('kept', text);
          return [state.turns, before, await ctx.fs.read('kept')];
        },
      },
    };`,
  );
  return path;
}

async function start(): Promise<void> {
  const started = await startNode({
    dataDir,
    threads: 2,
    actorGrants: grants,
    log: { level: 'silent', format: 'json' },
    skillFolders: ['put', 'take', 'scribe'].map((name) => join(base, name)),
  });
  if (!started.ok) throw new Error(started.error.message);
  node = started.value;
}

beforeAll(async () => {
  mkdirSync(join(dataDir, 'workspaces/left'), { recursive: true });
  skillFolder('put', "await ctx.fs.mkdir('out'); return await ctx.fs.write('out/a', input.text);");
  skillFolder('take', "return await ctx.fs.read('out/a');");
  actorFolder('scribe');
  await start();
});
afterAll(async () => {
  await node?.close();
  rmSync(base, { recursive: true, force: true });
});

it('deletes leftover workspaces at startup', () => {
  expect(existsSync(join(dataDir, 'workspaces'))).toBe(false);
});

it('is shared by the steps of a run, and deleted when the run finishes', async () => {
  const plan = {
    plan: 'share',
    grants,
    steps: [
      { id: 'put', skill: 'put', input: { text: 'from step one' } },
      { id: 'take', skill: 'take', needs: ['put'] },
    ],
  };
  const outcome = await node.execute({ target: { kind: 'plan', plan } });
  expect(outcome).toMatchObject({ ok: true });
  expect(JSON.stringify(outcome)).toContain('from step one');
  await until('the workspace is gone', () => readdirSync(join(dataDir, 'workspaces')).length === 0);
});

it('is not visible to the next run', async () => {
  const target = { kind: 'skill', skill: 'take' } as const;
  expect(await node.execute({ target, grants })).toMatchObject({
    ok: false,
    error: { code: 'FILE_NOT_FOUND', details: { path: 'out/a' } },
  });
});

it('is read-only with a read grant', async () => {
  const target = { kind: 'skill', skill: 'put' } as const;
  const given = { target, input: { text: 'x' }, grants: { fs: 'read' } as const };
  expect(await node.execute(given)).toMatchObject({
    ok: false,
    error: { code: 'CAPABILITY_DENIED', details: { capability: 'fs' } },
  });
});

it('stores and returns a file as large as a call can carry', async () => {
  const text = 'x'.repeat(1_000_000);
  const steps = [
    { id: 'put', skill: 'put', input: { text } },
    { id: 'take', skill: 'take', needs: ['put'] },
  ];
  const plan = { plan: 'large', grants, steps };
  const outcome = await node.execute({ target: { kind: 'plan', plan } });
  expect(outcome).toMatchObject({ ok: true });
  expect(JSON.stringify(outcome)).toContain(text);
});

it('lasts for one turn in an actor', async () => {
  const turn = (payload: string) =>
    node.actors.ask({ skill: 'scribe', key: 'k', type: 'note', payload });
  const workspaces = () => readdirSync(join(dataDir, 'workspaces'));
  // The workspaces of failed runs are kept for a while.
  const before = workspaces();
  expect(await turn('one')).toEqual({ ok: true, value: [1, 0, 'one'] });
  expect(await turn('two')).toEqual({ ok: true, value: [2, 0, 'two'] });
  await until("the actor's workspaces are deleted", () =>
    workspaces().every((name) => before.includes(name)),
  );
});

it('survives a node restart along with its run', async () => {
  const plan = {
    plan: 'wait between',
    grants,
    steps: [
      { id: 'put', skill: 'put', input: { text: 'from before' } },
      { id: 'wait', skill: 'signal', input: { name: 'go' }, needs: ['put'] },
      { id: 'take', skill: 'take', needs: ['wait'] },
    ],
  };
  const held = node.execute({ target: { kind: 'plan', plan } });
  const runId = await until('the run waits', async () => {
    const runs = await node.query({ kind: 'runs', state: 'waiting' });
    return runs.ok && runs.value[0]?.runId;
  });
  await node.close();
  expect(await held).toMatchObject({ error: { code: 'RUN_INTERRUPTED' } });
  await start();
  expect(await node.runs.signal(runId, 'go', { by: 'ada' })).toMatchObject({ ok: true });
  const ended = await node.runs.follow(runId);
  expect(ended).toMatchObject({ ok: true, value: { ok: true } });
  expect(JSON.stringify(ended)).toContain('from before');
  await until('the workspace is gone', () => readdirSync(join(dataDir, 'workspaces')).length === 0);
});

/** Every entry of the catalog of known failures explains a run that has really failed. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { diagnosisOf, type StructuredOutcome, valueIn } from '../../../contracts/index.ts';
import {
  type ModelResponse,
  type ModelServer,
  startModelServer,
} from '../../../entry/test-kit/index.ts';
import { readEffects, type SkeinNode } from '../../../runtime/index.ts';
import { testCertificates } from '../../support/certificates.ts';
import { INJECTION, SCREEN } from '../../support/guards.ts';
import {
  REPRODUCTIONS,
  type Reproduction,
  type Surroundings,
} from '../../support/known-failures.ts';
import { freePort } from '../../support/ports.ts';
import { runWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const files = workflowFiles();
const servers: Server[] = [];
let answer: ModelResponse = 'Hello.';
let refusal: Extract<Reproduction, { status: number }>;
let work: () => unknown;
let models: ModelServer;
let node: SkeinNode;
let around: Surroundings;

async function portOf(server: Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

beforeAll(async () => {
  const { server: credentials, remove } = await testCertificates();
  remove();
  const web = createServer(({ url = '', socket }, response) => {
    if (url === '/reset') socket.destroy();
    else if (url.startsWith('/v1'))
      response.writeHead(refusal.status).end(JSON.stringify(refusal.body));
    else if (url !== '/hold')
      response.writeHead(Number(url.slice(1))).end('<!DOCTYPE html><p>Sorry.');
  });
  around = {
    host: `127.0.0.1:${await portOf(web)}`,
    tlsPort: await portOf(createTlsServer(credentials)),
    closedPort: await freePort(),
    folder: files.folder,
  };
  models = await startModelServer(() => answer);
  const model = (url: string, perMinute = 1_000) => ({ url, privateAddresses: true, perMinute });
  const llm = {
    small: model(models.url),
    rare: model(models.url, 1),
    refusing: model(`http://${around.host}/v1/chat/completions`),
  };
  const effects = files.write('effects.yaml', JSON.stringify({ llm }));
  node = await workflowNode({
    effects: valueIn(await readEffects(effects)),
    tools: {
      work: { effects: 'idempotent', run: () => work() },
      once: { effects: 'once', run: () => work() },
    },
  });
  valueIn(await node.register(SCREEN));
});
afterAll(async () => {
  await node.close();
  await models.close();
  for (const server of servers) server.close().closeAllConnections();
  files.remove();
});

function runPlan(steps: readonly object[], more: object = {}): Promise<StructuredOutcome> {
  const grants = {
    llm: { models: ['small', 'rare', 'refusing'] },
    http: { hosts: [around.host], privateAddresses: true },
  };
  const numbered = steps.map((step, at) => ({ id: `s${at}`, ...step }));
  return node.execute({
    target: { kind: 'plan', plan: { plan: 'known', grants, steps: numbered, ...more } },
  });
}

const ask = (input: object = {}) => ({
  skill: 'ask_model',
  input: { model: 'small', prompt: 'Hi.', ...input },
});

const CALL = files.make(
  'await ctx.call(input.name, null, { timeout: input.timeout, retry: { attempts: 1 } });',
);

function callTool(tool: () => unknown, timeout = '1m', name = 'work'): Promise<StructuredOutcome> {
  work = tool;
  return runWorkflow(node, CALL, { input: { name, timeout } });
}

function reproduce(id: string, how: Reproduction): Promise<StructuredOutcome> {
  answer = 'provider' in how ? how.provider : 'Hello.';
  if ('provider' in how) return runPlan([{ ...ask(how.input), ...how.step }]);
  if ('status' in how) {
    refusal = how;
    return runPlan([ask({ model: 'refusing' })]);
  }
  if ('tool' in how) return callTool(() => how.tool(around));
  if ('message' in how) return callTool(() => Promise.reject(new Error(how.message)));
  if ('path' in how)
    return runPlan([{ skill: 'http_call', input: { url: `http://${around.host}${how.path}` } }]);
  if ('skill' in how) {
    const manifest = {
      name: 'broken',
      version: '1.0.0',
      description: 'Fails.',
      input: true,
      output: true,
    };
    files.write(`${id}/skill.json`, JSON.stringify({ ...manifest, resources: { cpuMs: 200 } }));
    files.write(`${id}/index.js`, `export default async (input, ctx) => { ${how.skill} };`);
    return runPlan([{ skill: `${files.folder}/${id}`, input: {} }]);
  }
  if (how.special === 'budget') return runPlan([ask(), ask()], { budget: { attempts: 1 } });
  if (how.special === 'blocking-guard' || how.special === 'failed-guard')
    return runPlan([ask({ prompt: how.special === 'failed-guard' ? 'CRASH' : INJECTION })], {
      guards: ['screen'],
    });
  if (how.special === 'node-limit')
    return runPlan([ask({ model: 'rare' }), ask({ model: 'rare' })]);
  return callTool(
    () => new Promise(() => undefined),
    '10ms',
    how.special === 'slow-once' ? 'once' : 'work',
  );
}

it.each(Object.entries(REPRODUCTIONS))('explains a run as %s', async (id, how) => {
  const { runId } = await reproduce(id, how);
  const { run, error, thrownStatus } = valueIn(await node.query({ kind: 'run', run: runId }));
  expect(
    diagnosisOf(run.code ?? '', error ?? '', thrownStatus).known?.id,
    `${run.code}: ${error}`,
  ).toBe(id);
});

import { describe, expect, it } from 'vitest';
import { failedExecution, skillNameOf } from '../../../actors/index.ts';
import { failure } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { Executor } from '../../../features/workers/worker/executor.ts';
import { packageOf } from '../../../skills/index.ts';
import { manifestOf } from '../../support/packages.ts';

/** Returns the calls that reach the sandbox, and the reply's error. */
async function send({ manifest = {}, request = {}, source = 'source', limits = undefined } = {}) {
  const skill = packageOf({ ...manifestOf('add', '1.0.0'), ...manifest }, 'source');
  const calls = [];
  const invoke = async (call) => {
    calls.push(call);
    return failedExecution(failure('NODE_AWAY', { reason: 'ran' }), call, '');
  };
  const order = {
    keeper: 'n-1',
    skill: skillNameOf(skill),
    package: { manifest: skill.manifest, source },
    request: {
      input: 1,
      grants: {},
      resources: DEFAULT_RESOURCES,
      seed: 's',
      startWallMs: 0,
      attempt: 1,
      ...request,
    },
  };
  const reply = await new Executor({ invoke, sign: () => null, limits }).answer(
    JSON.stringify(order),
  );
  return { calls, error: JSON.parse(reply.split('\n')[1]).result.error };
}

describe('a cluster cannot make a worker', () => {
  it.each([
    [
      'run a skill that requests the network',
      { manifest: { capabilities: { http: { hosts: ['*'] } } } },
      'requests http',
    ],
    ['run a skill without the sandbox', { manifest: { sandbox: false } }, 'without the sandbox'],
    ['sign for code that differs from its hash', { source: 'other' }, 'does not match its hash'],
    [
      'use a store that the order names',
      { request: { kv: 'skein://n-1/main/root/kv' } },
      '/request',
    ],
  ])('%s', async (_, order, reason) => {
    const { calls, error } = await send(order);
    expect(calls).toEqual([]);
    expect(error).toMatchObject({
      code: 'SKILL_REFUSED',
      message: expect.stringContaining(reason),
    });
  });

  it('grant a capability', async () => {
    const grants = {
      kv: true,
      fs: 'write',
      secret: { names: ['token'] },
      http: { hosts: ['example.test'] },
    };
    const { calls } = await send({ request: { grants } });
    expect(Object.keys(calls[0].grants).filter((name) => calls[0].grants[name])).toEqual([]);
  });

  it("exceed its operator's limits", async () => {
    const resources = { cpuMs: 60_000, memoryMiB: 1_024 };
    const { calls } = await send({
      manifest: { resources },
      request: { resources: { ...DEFAULT_RESOURCES, ...resources } },
      limits: { name: 'limits.yaml', resources: { memoryMiB: 128 } },
    });
    expect(calls[0].resources).toMatchObject({ cpuMs: 60_000, memoryMiB: 128 });
  });
});

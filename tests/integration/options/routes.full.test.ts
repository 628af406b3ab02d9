/** Every optional parameter and field of a route either changes what it does, or is refused. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { operationsWith } from '../../../api/http/operations.ts';
import { extensions, requestViolations } from '../../support/openapi.ts';
import { withNats } from '../../support/with-nats.ts';
import { type DryRunProcess, startDryRun } from './dry-run/process.ts';
import { hasEffect, watchChanges } from './effects.ts';
import { NOT_SHOWN, requestsFor, VALUES } from './route-requests.ts';
import { startWorld } from './world.ts';

const optionalIn = (schema, place: string) =>
  Object.entries(schema?.properties ?? {})
    .filter(([name]) => !schema.required?.includes(name))
    .map(([name, type]) => ({ place, name, type }));
const optionsOf = ({ query, body }) => [
  ...optionalIn(query, 'parameters'),
  ...optionalIn(body, 'body'),
];
const operations = operationsWith(extensions);

/** Returns the values to try for a schema. One of them must have an effect. */
function samplesOf(type): unknown[] {
  if (type.anyOf) return type.anyOf.flatMap(samplesOf);
  if (type.enum || type.const) return type.enum ?? [type.const];
  if (type.type === 'boolean') return [true, false];
  if (type.type === 'integer' || type.type === 'number') return [Math.max(type.minimum ?? 1, 1)];
  return type.type === 'null' ? [] : ['other'];
}

withNats.describe('on a node with some of everything', () => {
  let world: Awaited<ReturnType<typeof startWorld>>;
  let watch: ReturnType<typeof watchChanges>;
  let dryGateway: DryRunProcess;
  beforeAll(async () => {
    world = await startWorld();
    watch = watchChanges();
    dryGateway = startDryRun('gateway', world.node.dataDir);
  }, 300_000);
  afterAll(async () => {
    watch?.restore();
    await dryGateway?.close();
    await world?.node[Symbol.asyncDispose]();
  });

  it.each(operations.filter((each) => optionsOf(each).length > 0))('$id', async (operation) => {
    const { id, method } = operation;
    const [{ parameters, body }] = Object.values(world.api.operations[id]);
    const { isBlocked = method === 'POST', ...base } = requestsFor(world)[id] ?? {
      parameters,
      body,
    };
    watch.isBlocking = isBlocked;
    /** A filter must change the response, because the node could ignore what the gateway passes on. */
    const observe = async (request): Promise<string> => {
      // A real experiment cannot be repeated while it lasts.
      if (id === 'beginExperiment')
        return dryGateway.ask({ key: world.node.apiKeys.admin, body: request.body });
      watch.changes = [];
      const { status, response } = await world.api.send(id, request);
      return JSON.stringify([status, response, method === 'POST' && watch.changes]);
    };
    expect(await observe(base)).not.toMatch(/^\[40[04]/);
    const ignored = [];
    for (const { place, name, type } of optionsOf(operation)) {
      if (base[place]?.[name] !== undefined || NOT_SHOWN[id]?.[name]) continue;
      const chosen = VALUES[`${id} ${name}`] ?? VALUES[name];
      let isEffective = false;
      for (const value of chosen === undefined ? samplesOf(type) : [chosen]) {
        const request = { ...base, [place]: { ...base[place], [name]: value } };
        expect(requestViolations(id, request), name).toEqual([]);
        isEffective ||= await hasEffect(
          () => observe(base),
          () => observe(request),
        );
      }
      if (!isEffective) ignored.push(name);
    }
    expect(ignored).toEqual([]);
  });

  it.each([
    ['configured', 'greeting'],
    ['set by a tenant', 'own'],
  ])('starts one run for each Idempotency-Key of a schedule that is %s', async (_, id) => {
    watch.isBlocking = false;
    const body = { workflow: 'hello', input: { name: 'Ada' }, cron: '0 2 29 2 *' };
    await world.api.prepare('setSchedule', { parameters: { id: 'own' }, body });
    const runs = async (): Promise<string[]> => {
      const parameters = { label: `schedule=${id}` };
      return (await world.api.prepare('listRuns', { parameters })).runs.map((run) => run.id);
    };
    const trigger = async (key: string): Promise<string> => {
      const request = { parameters: { id }, body: {}, headers: { 'idempotency-key': key } };
      return (await world.api.prepare('runSchedule', request)).last.run;
    };
    const before = await runs();
    const [first, concurrent] = await Promise.all([trigger('monday'), trigger('monday')]);
    expect(concurrent).toBe(first);
    const second = await trigger('tuesday');
    expect(second).not.toBe(first);
    expect(await trigger('monday')).toBe(second);
    expect((await runs()).toSorted()).toEqual([...before, first, second].toSorted());
  });

  it.each(operations.filter(({ method, body }) => method === 'POST' && !body))(
    '$id takes no body, and refuses a field',
    async ({ id }) => {
      const [{ parameters }] = Object.values(world.api.operations[id]);
      const refused = await world.api.send(id, { parameters, body: { version: '1' } });
      expect(refused).toMatchObject({ status: 400, response: { code: 'ARGUMENT_INVALID' } });
    },
  );
});

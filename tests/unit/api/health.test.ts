import { expect, it } from 'vitest';
import { healthOf } from '../../../api/http/health.ts';
import { success } from '../../../contracts/index.ts';
import { NATS_UNREACHABLE } from '../../../runtime/index.ts';
import { until } from '../../support/until.ts';

it('/v1/health stays not ready when the next status of an unready node is late', async () => {
  let requests = 0;
  const unready = success({ readiness: { troubles: [NATS_UNREACHABLE] } });
  const node = {
    isAnswering: async () => true,
    get: () => (++requests === 1 ? Promise.resolve(unready) : new Promise(() => undefined)),
  } as never;
  const late = await until('a second status is requested', async () => {
    const health = await healthOf(node);
    return requests > 1 && health;
  });
  expect(late).toEqual({ ready: false, reason: NATS_UNREACHABLE });
});

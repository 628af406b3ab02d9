import { errors } from '@nats-io/transport-node';
import { expect, it } from 'vitest';
import { watchingElections } from '../../../store/jetstream/elections.ts';
import { logStreamOf } from '../../../transport/index.ts';

const LOG = logStreamOf('shop', 'LOG');

/** A connection to a NATS cluster whose streams answer only when the test says so. */
async function afterTimeout() {
  const requests = [];
  const listeners = [];
  const connection = watchingElections({
    info: { cluster: 'c' },
    isClosed: () => false,
    isDraining: () => false,
    subscribe: (_subject, { callback }) => listeners.push(callback),
    request: () => requests[requests.push(Promise.withResolvers()) - 1].promise,
  });
  const first = connection.request('any');
  expect(listeners).toEqual([]);
  requests[0].reject(new errors.TimeoutError());
  await expect(first).rejects.toThrow(errors.TimeoutError);
  const elect = (stream) =>
    listeners[0](null, { subject: `$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.${stream}` });
  return { connection, requests, elect };
}

it.for([
  [`${LOG.subjectPrefix}7`, LOG.stream],
  [`$JS.API.STREAM.MSG.GET.${LOG.stream}`, LOG.stream],
  ['$KV.SKEIN_shop_RUNS.lease.a', 'KV_SKEIN_shop_RUNS'],
  ['$JS.API.STREAM.INFO.KV_SKEIN_shop_RUNS', 'KV_SKEIN_shop_RUNS'],
])(
  'a request to %s times out when %s has a new leader, and others wait',
  async ([subject, stream]) => {
    const { connection, requests, elect } = await afterTimeout();
    const [lost, ofOtherStream] = [subject, '$KV.SKEIN_shop_VALUES.a'].map((each) =>
      connection.request(each),
    );
    elect(stream);
    const later = connection.request(subject);
    await expect(lost).rejects.toThrow(errors.TimeoutError);
    for (const { resolve } of requests) resolve('answer');
    expect(await Promise.all([ofOtherStream, later])).toEqual(['answer', 'answer']);
  },
);

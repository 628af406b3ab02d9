/** An application waits for a result while the owner of the run is frozen, and another node takes over. */
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { NodeSockets } from '../../../api/app/node-sockets.ts';
import { Requests } from '../../../api/app/requests.ts';
import { Results } from '../../../api/app/results.ts';
import { Connection } from '../../../api/client/connection.ts';

const URLS = ['http://127.0.0.1:32001', 'http://127.0.0.1:32002'];
const RUN = 'run-0123456789abcdef';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** There is one partition. Only the gateway that is not `frozen` answers a request for the result. */
function application(frozen: number) {
  const gateways = [];
  const sockets = new NodeSockets(URLS, (url, events) => {
    const at = URLS.indexOf(url);
    const send = (message: object): void => events.onMessage(JSON.stringify(message));
    const list = (owned: readonly number[]): void =>
      send({ nodes: [{ node: url, count: 1, owned }], tenant: 'default' });
    gateways[at] = { list, close: events.onClose };
    const receive = (line: string): void => {
      const { id, path } = JSON.parse(line.split('\u001e')[0]);
      if (path === '/v1/runs') send({ id, body: { id: RUN }, isOpen: true });
      else if (path && at !== frozen) send({ id, body: { isFinished: true, output: 'done' } });
    };
    return { send: (frame) => frame.split('\n').forEach(receive), close: () => undefined };
  });
  const fetch = () => new Promise(() => undefined);
  const connection = new Connection({ url: URLS, key: 'key', fetch });
  const requests = new Requests(connection, 'key', undefined, () => sockets);
  const results = new Results(requests);
  onTestFinished(() => {
    results.close();
    sockets.close();
  });
  const [owner, other] = [gateways[frozen], gateways[1 - frozen]];
  owner.list([0]);
  other.list([]);
  const outputs: unknown[] = [];
  const awaitResult = async (withStart: boolean): Promise<void> => {
    let early: Promise<undefined> | undefined;
    const onOutput = (output): void => {
      early = output;
    };
    const onSocket = { address: { run: RUN }, onOutput };
    if (withStart) void requests.send({ path: '/v1/runs', body: {}, onSocket });
    await vi.advanceTimersByTimeAsync(10);
    expect(early !== undefined).toBe(withStart);
    results.of(RUN, undefined, early).then(
      (output) => outputs.push(output),
      () => undefined,
    );
    await vi.advanceTimersByTimeAsync(1_000);
  };
  return { owner, other, outputs, awaitResult };
}

it.each([
  ['the output of its start', 0, true],
  ['the output of its start', 1, true],
  ['a held request', 0, false],
  ['a held request', 1, false],
])(
  'asks the new owner at once instead of waiting for %s at URL %i',
  async (_wait, frozen, withStart) => {
    const { other, outputs, awaitResult } = application(frozen);
    await awaitResult(withStart);
    other.list([]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(outputs).toEqual([]);
    other.list([0]);
    await vi.advanceTimersByTimeAsync(200);
    expect(outputs).toEqual(['done']);
  },
);

it('asks another gateway if the socket of its first URL has closed and no URL leads to the owner', async () => {
  const { owner, outputs, awaitResult } = application(0);
  await awaitResult(true);
  owner.close();
  await vi.advanceTimersByTimeAsync(20);
  expect(outputs).toEqual(['done']);
});

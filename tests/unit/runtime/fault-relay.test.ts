/** The fault channel between nodes, on a simulated bus. */
import { expect, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedBus,
  simulatedIdentity,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { type NodeId, success } from '../../../contracts/index.ts';
import { NO_FAULTS } from '../../../host/index.ts';
import { FaultRelay } from '../../../runtime/services/fault-relay.ts';
import {
  DatagramRequests,
  FAULT_CHANNEL,
  OWN_OPERATOR,
  RefusedPackets,
} from '../../../transport/index.ts';
import { recordingLog } from '../../support/systems.ts';

const [A, B] = ['n-a', 'n-b'] as NodeId[];
const BLOCK = { kind: 'block', by: 'ada' } as const;
const crashOf = (life: number) => ({
  kind: 'process',
  life,
  request: { by: 'ada', experiment: 'one', fault: 'crash-node', forMs: 1_000 },
});

function world() {
  const time = simulatedTime();
  const { clock, timers } = time;
  const random = seededRandom('relay');
  const bus = simulatedBus(time, random.fork('bus'));
  const start = (self: NodeId, { life = 1, guest = '' } = {}) => {
    const executed: string[] = [];
    const execute = (what: string) => () => success(executed.push(what));
    const relay = new FaultRelay({
      self,
      life,
      threads: [],
      faults: {
        block: execute('block'),
        injectIntoProcess: execute('process'),
        inject: ({ faults }) => success(faults.application),
        turns: { read: ({ scopes }) => scopes },
      },
      operatorOf: (node) => (node === guest ? 'visitor' : OWN_OPERATOR),
    });
    const options = {
      self: { node: self, thread: FAULT_CHANNEL },
      identity: simulatedIdentity(self),
      epoch: life,
      subjectOf: (node: string) => node,
      bus: bus.join(self, new SimulatedLife()),
      clock,
      timers,
      random: random.fork(`${self}/${life}`),
      refused: new RefusedPackets({ timers, log: recordingLog().log }),
    };
    relay.open((server) => new DatagramRequests(options, server));
    const send = async (to: NodeId, request: object) => {
      const answer = relay.send(to, request, 20_000);
      await time.advance(21_000);
      return answer;
    };
    return { relay, executed, send };
  };
  return { time, bus, start };
}

it('executes a request once, although its responses are lost and its packets are replayed', async () => {
  const { time, bus, start } = world();
  const outside = bus.join('outside', new SimulatedLife());
  const recorded: Uint8Array[] = [];
  outside.subscribe(B, (packet) => recorded.push(packet));
  const [a, b] = [start(A), start(B)];
  await a.send(B, { kind: 'describe' });
  time.timers.after(2_000, bus.add({ from: B, to: A, isCut: true }));
  expect(await a.send(B, BLOCK)).toEqual(success(1));
  expect(recorded.length).toBeGreaterThan(8);
  const replay = async (): Promise<void> => {
    for (const packet of [...recorded]) outside.publish(B, packet);
    await time.advance(1_000);
  };
  await replay();
  expect(b.executed).toEqual(['block']);
  b.relay.close();
  const restarted = start(B, { life: 2 });
  await replay();
  expect(restarted.executed).toEqual([]);
});

it('reaches a restarted node, which refuses a process fault for its previous incarnation', async () => {
  const { start } = world();
  const [a, b] = [start(A), start(B)];
  expect(await a.send(B, crashOf(1))).toMatchObject({ ok: true });
  b.relay.close();
  expect(await a.send(B, BLOCK)).toMatchObject({ error: { code: 'NODE_AWAY' } });
  const restarted = start(B, { life: 2 });
  expect(await a.send(B, crashOf(1))).toMatchObject({
    error: { message: expect.stringContaining('has restarted') },
  });
  expect(restarted.executed).toEqual([]);
  expect(await a.send(B, crashOf(2))).toMatchObject({ ok: true });
});

it("carries an application's faults and the request for turns, with their scopes", async () => {
  const { start } = world();
  const [a] = [start(A), start(B)];
  const scope = { actorKind: 'cart', tenant: 'acme' };
  const application = [{ id: 0, fault: 'slow-calls', scope, delayMs: 100 }];
  const faults = { ...NO_FAULTS, application, services: [{ status: 503, scope }] };
  expect(await a.send(B, { kind: 'inject', request: { by: 'ada', faults } })).toEqual(
    success(application),
  );
  const request = { experiment: 'one', scopes: [scope] };
  expect(await a.send(B, { kind: 'turns', request })).toEqual(success([scope]));
});

it.each([
  ['from', { guest: '' }, { guest: A }],
  ['to', { guest: B }, { guest: '' }],
])('refuses a request %s a guest, whatever the guest believes', async (_way, ofA, ofB) => {
  const { start } = world();
  const [a, b] = [start(A, ofA), start(B, ofB)];
  expect(await a.send(B, BLOCK)).toMatchObject({ error: { code: 'FAULTS_NOT_ACCEPTED' } });
  expect(b.executed).toEqual([]);
});

it.each([
  ['malformed', { kind: 'block' }],
  ['larger than a packet', { kind: 'block', by: 'x'.repeat(300_000) }],
])('refuses a request that is %s', async (_what, request) => {
  const { start } = world();
  const [a, b] = [start(A), start(B)];
  expect(await a.send(B, request)).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
  expect(b.executed).toEqual([]);
});

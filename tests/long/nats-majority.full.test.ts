/**
 * Leases on three nats-servers with three replicas. They survive the loss of one server, and expire
 * on time without a majority.
 */
import { afterEach, expect } from 'vitest';
import { acceptTerms, acquireLease, type Lease } from '../../cluster/index.ts';
import type { Result, SharedState } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { openJetStreamState } from '../../store/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { dialTest } from '../support/jetstream.ts';
import { startNatsCluster } from '../support/nats-cluster.ts';
import { recordingLog } from '../support/systems.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

/** Longer than the servers need to elect another leader. */
const TERMS = valueIn(acceptTerms({ ttlMs: 10_000, stopMs: 500, isStateForgetful: false }));

async function stateAt(url: string): Promise<SharedState> {
  const nats = await dialTest(url);
  open.push(nats.close);
  const options = { nats, cluster: 'test', name: 'majority', replicas: 3 };
  const { timers } = realPorts;
  // A cluster of servers has to elect its leader first.
  const opened = await until('the bucket is open', async () => {
    const state = await openJetStreamState({ ...options, timers, log: recordingLog().log });
    return state.ok && state.value;
  });
  open.push(opened.close);
  return opened;
}

withNats.it(
  'a lease survives the loss of one server, cannot be held without a majority, and is acquired again afterwards',
  async () => {
    const servers = await startNatsCluster();
    open.push(servers.close);
    const [one, two] = [await stateAt(servers.urls[0] ?? ''), await stateAt(servers.urls[1] ?? '')];
    const take = (state: SharedState, holder: string, over?: number): Promise<Result<Lease>> =>
      acquireLease({ state, ports: realPorts, key: 'lease', holder, terms: TERMS }, over);

    const first = valueIn(await take(one, 'one'));
    expect(await take(two, 'two')).toMatchObject({ error: { code: 'LEASE_HELD' } });

    await servers.kill(2);
    await until('a write succeeds without the third server', async () => {
      const written = await two.put('other', 1);
      return written.ok;
    });
    expect(first.isHeld()).toBe(true);

    let lostReason = '';
    first.onLost((reason) => {
      lostReason = reason;
    });
    await servers.kill(1);
    const killedMs = realPorts.clock.monotonicMs();
    await until('the owner has stopped', () => !first.isHeld());
    expect(realPorts.clock.monotonicMs() - killedMs).toBeLessThan(TERMS.ttlMs * 1.5);
    expect(lostReason).not.toBe('');
    // Until the last server notices that it is alone, it may still report the lease that it has stored.
    await until('the shared state is unavailable', async () => {
      const { error } = await take(two, 'two');
      expect(['LEASE_HELD', 'STATE_UNAVAILABLE']).toContain(error?.code);
      return error.code === 'STATE_UNAVAILABLE';
    });

    await servers.rejoin(1);
    // A renewal that was in flight may be committed after the first read, so each try reads again.
    const takeOver = async () => {
      const found = await two.get('lease');
      const taken = found.ok ? await take(two, 'two', found.value?.revision) : found;
      return taken.ok && taken.value;
    };
    const second = await until('another node holds the lease', takeOver, 60_000);
    expect(second.token.revision).toBeGreaterThan(first.token.revision);
    expect(first.isHeld()).toBe(false);
    await second.release();
  },
);

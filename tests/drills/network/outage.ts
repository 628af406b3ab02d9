/**
 * Kills the rendezvous server under load and restarts it later. Checks that new runs are refused
 * meanwhile, that started runs wait and then finish, and that nothing acknowledged is lost or
 * duplicated.
 */

import type { CheckContext } from './check.ts';
import type { Audit, EndedRun, LoadReport } from './commands.ts';
import { checkDelivery, othersOf, startExchange } from './exchange.ts';
import { findings } from './finding.ts';
import { allSeeAll, lastSeenMs, type Machine, startMachines } from './machines.ts';
import { nowMs, sleep, until } from './now.ts';
import { MACHINES } from './topology.ts';

const BEFORE_MS = 5_000;
const AFTER_MS = 5_000;
const STEADY_MS = 10_000;
const DETECTION_MS = 5_000;
const WAIT_MS = 60_000;
const REFUSAL_MS = 5_000;
/** The error of a run that was refused, and that of one whose caller was detached after its start. */
const OUTAGE_CODES: readonly (string | null)[] = ['CLUSTER_UNAVAILABLE', 'RUN_INTERRUPTED'];

export interface OutageContext extends CheckContext {
  readonly outageMs: number;
  /** `kill` stops the nats-server, and `restart` starts a new one on the same data. */
  readonly kill: () => Promise<void>;
  readonly restart: () => Promise<void>;
}

export async function outage(context: OutageContext): Promise<void> {
  const { network, report, progress, outageMs } = context;
  const rows = findings('outage', report);
  const machines = await startMachines(network, MACHINES, { cluster: 'outage' });
  await until('all nodes see each other', () => allSeeAll(machines));
  await Promise.all(machines.map((machine) => machine.say({ do: 'load', isOn: true })));
  await startExchange(machines);
  await sleep(BEFORE_MS);
  // The timers of these runs fire during the outage.
  const forMs = Math.round(outageMs / 2);
  await Promise.all(machines.map((machine) => machine.say({ do: 'start-sleeper', forMs })));

  progress(`killing the nats-server for ${outageMs} ms`);
  const killedMs = nowMs();
  await context.kill();
  const downMs = nowMs();
  const areConnected = async (is: boolean): Promise<boolean> => {
    const all = await Promise.all(machines.map((machine) => machine.report()));
    return all.every(({ isConnected }) => isConnected === is);
  };
  await until('every node reports that it is disconnected', () => areConnected(false));
  rows.atMost(
    'every node reports that it is disconnected after',
    nowMs() - killedMs,
    'ms',
    DETECTION_MS,
  );
  await sleep(Math.max(0, outageMs - (nowMs() - killedMs) - 1_000));
  const inOutage = await Promise.all(machines.map((machine) => machine.report()));
  rows.holds(
    'no node reports a connection during the outage',
    !inOutage.some(({ isConnected }) => isConnected),
    'checked at the end of the outage',
  );
  for (const [at, { links }] of inOutage.entries()) {
    const paths = links.map(({ path }) => path).join(', ');
    progress(`links of ${machines[at]?.name} at the end of the outage: ${paths || 'none'}`);
  }

  const backMs = nowMs();
  await context.restart();
  progress('the nats-server has restarted');
  const heard = machines.map((machine) => {
    const peers = othersOf(machines, machine).map(({ id }) => id());
    return machine.say<Record<string, number>>({ do: 'heard-since', sinceMs: nowMs(), peers });
  });
  const heardMs = Math.max(...(await Promise.all(heard)).flatMap((each) => Object.values(each)));
  rows.atMost('messages flow between all nodes again after', heardMs - backMs, 'ms', STEADY_MS);
  await until('every node reports that it is connected', () => areConnected(true), WAIT_MS);
  rows.atMost('every node reports that it is connected after', nowMs() - backMs, 'ms', STEADY_MS);
  const firstWrites = async (): Promise<readonly number[]> =>
    (await Promise.all(machines.map(loadOf))).map(({ resumedMs }) => resumedMs);
  const wroteAgain = async () => (await firstWrites()).every((atMs) => atMs > backMs);
  await until('shared writes resume', wroteAgain, WAIT_MS);
  const wrote = await firstWrites();
  rows.atMost(
    'shared writes are acknowledged again after',
    Math.max(...wrote) - backMs,
    'ms',
    STEADY_MS,
  );
  await until('all nodes see each other', () => allSeeAll(machines), WAIT_MS);
  rows.atMost(
    'membership converges after',
    Math.max(0, lastSeenMs(machines) - backMs),
    'ms',
    STEADY_MS,
  );
  const isNewSuccess = ({ code, startedMs }: EndedRun): boolean =>
    code === null && startedMs > backMs;
  await untilEveryLoad('new runs succeed again', ({ runs }) => runs.some(isNewSuccess));
  await untilEveryLoad('the sleeping runs finish', ({ sleeper }) => sleeper !== undefined);
  await sleep(Math.max(0, backMs + STEADY_MS - nowMs()) + AFTER_MS);

  await Promise.all(machines.map((machine) => machine.say({ do: 'load', isOn: false })));
  await untilEveryLoad('every request has ended', ({ inFlight }) => inFlight === 0);
  const loads = await Promise.all(machines.map(loadOf));
  checkRefusals(loads.flatMap(({ runs }) => runs));
  checkRecovery(loads);
  await checkDelivery(machines, rows, { mayLose: linksLost(machines) });
  await checkDurability(machines);
  for (const machine of machines) await machine.end();

  function untilEveryLoad(what: string, holds: (load: LoadReport) => boolean): Promise<void> {
    const holdsForAll = async (): Promise<boolean> =>
      (await Promise.all(machines.map(loadOf))).every(holds);
    return until(what, holdsForAll, WAIT_MS);
  }

  function checkRefusals(runs: readonly EndedRun[]): void {
    // A run that starts just before the server's return may wait for it and succeed.
    const during = runs.filter(
      ({ startedMs }) => startedMs > downMs && startedMs < backMs - REFUSAL_MS,
    );
    const refused = during.filter(({ code }) => code === 'CLUSTER_UNAVAILABLE');
    // Only half of the offered load is required, because the machine may be busy.
    const wanted = Math.round((machines.length * (outageMs - REFUSAL_MS)) / 1_000);
    rows.atLeast('new runs refused during the outage', refused.length, 'runs', wanted);
    rows.atMost('new runs with another outcome', during.length - refused.length, 'runs', 0);
    const slowestMs = Math.max(0, ...refused.map(({ startedMs, endedMs }) => endedMs - startedMs));
    rows.atMost('the slowest refusal', slowestMs, 'ms', REFUSAL_MS);
    const isExcused = ({ code, startedMs, endedMs }: EndedRun): boolean =>
      OUTAGE_CODES.includes(code) && endedMs > killedMs && startedMs < backMs + STEADY_MS;
    const failed = runs.filter((run) => run.code !== null && !isExcused(run));
    rows.atMost('runs that failed for another reason or at another time', failed.length, 'runs', 0);
  }

  function checkRecovery(all: readonly LoadReport[]): void {
    const firstMs = all.map(({ runs }) => runs.find(isNewSuccess)?.endedMs ?? Number.NaN);
    rows.atMost('new runs succeed again after', Math.max(...firstMs) - backMs, 'ms', STEADY_MS);
    const waited = all.filter(({ sleeper }) => sleeper?.code === null && sleeper.endedMs > backMs);
    rows.atLeast('started runs that waited and then succeeded', waited.length, 'runs', all.length);
  }

  async function checkDurability(all: readonly Machine[]): Promise<void> {
    let succeeded = 0;
    const sums = { written: 0, refusedWrites: 0, unknownWrites: 0 };
    const audits = { lostRuns: 0, repeatedRuns: 0, lostWrites: 0, ghostWrites: 0 };
    for (const machine of all) {
      const load = await loadOf(machine);
      const audit = await machine.say<Audit>({ do: 'audit' });
      succeeded += load.runs.filter(({ code }) => code === null).length;
      for (const name of Object.keys(sums) as (keyof typeof sums)[]) sums[name] += load[name];
      for (const name of Object.keys(audits) as (keyof typeof audits)[])
        audits[name] += audit[name];
    }
    rows.atLeast('runs acknowledged', succeeded, 'runs', 1);
    rows.atMost('acknowledged runs missing from the journal', audits.lostRuns, 'runs', 0);
    rows.atMost('calls executed twice', audits.repeatedRuns, 'runs', 0);
    rows.atLeast('shared writes acknowledged', sums.written, 'writes', 1);
    rows.atLeast('shared writes definitely rejected', sums.refusedWrites, 'writes', 1);
    rows.atMost('shared writes of unknown outcome', sums.unknownWrites, 'writes');
    rows.atMost('acknowledged shared writes that were lost', audits.lostWrites, 'writes', 0);
    rows.atMost('rejected shared writes that were stored', audits.ghostWrites, 'writes', 0);
  }
}

const loadOf = (machine: Machine): Promise<LoadReport> => machine.say({ do: 'load-report' });

/**
 * Counts the links whose closure was logged. Their unacknowledged tells may be lost
 * (docs/internals/semantics.md).
 */
function linksLost(machines: readonly Machine[]): number {
  return machines
    .flatMap(({ warnings }) => warnings)
    .filter((line) => line.includes('a link to another node closed')).length;
}

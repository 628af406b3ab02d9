/**
 * Kills the rendezvous server under load and restarts it later. Reports what continues, waits or is
 * rejected, and checks that nothing acknowledged is lost or duplicated.
 */

import type { CheckContext } from './check.ts';
import type { Audit, LoadReport, MachineReport } from './commands.ts';
import { checkDelivery, othersOf, startExchange } from './exchange.ts';
import { findings, percentileOf } from './finding.ts';
import { allSeeAll, lastSeenMs, type Machine, startMachines } from './machines.ts';
import { nowMs, sleep, until } from './now.ts';
import { MACHINES } from './topology.ts';

const BEFORE_MS = 5_000;
const AFTER_MS = 5_000;
const STEADY_MS = 10_000;
const DETECTION_MS = 5_000;
const WAIT_MS = 60_000;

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
  const before = await Promise.all(machines.map(loadOf));

  progress(`killing the nats-server for ${outageMs} ms`);
  const killedMs = nowMs();
  await context.kill();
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
  const during = await Promise.all(machines.map(loadOf));
  const inOutage = await Promise.all(machines.map((machine) => machine.report()));
  rows.holds(
    'no node reports a connection during the outage',
    !inOutage.some(({ isConnected }) => isConnected),
    'checked at the end of the outage',
  );
  reportOutage(machines, { before, during, inOutage, outageMs });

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
  await sleep(AFTER_MS);

  await Promise.all(machines.map((machine) => machine.say({ do: 'load', isOn: false })));
  await checkDelivery(machines, rows, { mayLose: linksLost(machines) });
  await checkDurability(machines);
  for (const machine of machines) await machine.end();

  function reportOutage(
    all: readonly Machine[],
    found: {
      before: readonly LoadReport[];
      during: readonly LoadReport[];
      inOutage: readonly MachineReport[];
      outageMs: number;
    },
  ): void {
    const times = all.flatMap((_, at) => {
      const { runTimesMs } = found.during[at] as LoadReport;
      return runTimesMs.slice((found.before[at] as LoadReport).runs);
    });
    const failed = found.during.flatMap(({ failedRuns }) => Object.values(failedRuns));
    // Only half of the offered load is required, because the machine may be busy.
    const wanted = Math.round((all.length * found.outageMs) / 1_000);
    rows.atLeast('runs acknowledged during the outage', times.length, 'runs', wanted);
    rows.atMost('run duration during the outage, p99', percentileOf(times, 0.99), 'ms');
    rows.atMost(
      'runs that failed',
      failed.reduce((sum, count) => sum + count, 0),
      'runs',
      0,
    );
    for (const [at, { links }] of found.inOutage.entries()) {
      const paths = links.map(({ path }) => path).join(', ');
      progress(`links of ${all[at]?.name} at the end of the outage: ${paths || 'none'}`);
    }
  }

  async function checkDurability(all: readonly Machine[]): Promise<void> {
    const sums = { runs: 0, written: 0, refusedWrites: 0, unknownWrites: 0 };
    const audits = { lostRuns: 0, repeatedRuns: 0, lostWrites: 0, ghostWrites: 0 };
    for (const machine of all) {
      const load = await loadOf(machine);
      const audit = await machine.say<Audit>({ do: 'audit' });
      for (const name of Object.keys(sums) as (keyof typeof sums)[]) sums[name] += load[name];
      for (const name of Object.keys(audits) as (keyof typeof audits)[])
        audits[name] += audit[name];
    }
    rows.atLeast('runs acknowledged', sums.runs, 'runs', 1);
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

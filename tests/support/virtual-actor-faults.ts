/** Seeded faults, healing and final checks for the virtual actor harness. */

import { virtualActorsChecker } from '../../chaos/checkers/virtual-actors.ts';
import type { Fact } from '../../chaos/facts/fact.ts';
import type { CounterView } from '../../chaos/workloads/virtual-counter.ts';
import {
  VIRTUAL_KEYS,
  type VirtualActorHarness,
  type VirtualMachine,
} from './virtual-actor-harness.ts';

/**
 * Covers, twice over, a lease expiry (2.4 s), a watch restart (3 s), the wait for higher-ranked
 * nodes and the backoff after a failed start.
 */
const HEALED_WITHIN_MS = 20_000;

export async function injectVirtualActorFaults(
  harness: VirtualActorHarness,
  forMs: number,
): Promise<void> {
  const { time, state, bus, machines } = harness;
  const random = harness.random.fork('troubles');
  const between = (least: number, most: number): number => least + random.next() * (most - least);
  const anyOf = <T>(of: readonly T[]): T => of[Math.floor(random.next() * of.length)] as T;
  const later = (delayMs: number, then: () => void): void => void time.timers.after(delayMs, then);
  const restartIn = (machine: VirtualMachine, delayMs: number): void =>
    later(delayMs, () => {
      if (!machine.actors && !machine.system) harness.start(machine);
    });
  const toxicFor = (
    leastMs: number,
    mostMs: number,
    toxic: Parameters<typeof bus.add>[0],
  ): void => {
    later(between(leastMs, mostMs), bus.add(toxic));
  };
  const kinds: Readonly<Record<string, () => void>> = {
    cutState: () => state.cut(anyOf(machines).name),
    heal: () => state.heal(),
    down: () => {
      state.setDown(true);
      later(between(10, 4_000), () => state.setDown(false));
    },
    lose: () => {
      Object.assign(state.faults, { answerLoss: between(0, 0.4), requestLoss: between(0, 0.2) });
      later(between(500, 3_000), () =>
        Object.assign(state.faults, { answerLoss: 0, requestLoss: 0 }),
      );
    },
    slow: () => {
      Object.assign(state.faults, { jitterMs: between(1, 600), watchLagMs: between(0, 500) });
      later(between(500, 3_000), () => Object.assign(state.faults, { jitterMs: 1, watchLagMs: 0 }));
    },
    crash: () => {
      const machine = anyOf(machines);
      if (!machine.actors) return;
      harness.crash(machine);
      restartIn(machine, between(1, 6_000));
    },
    leave: () => {
      const machine = anyOf(machines);
      void harness.leave(machine).then(() => restartIn(machine, between(1, 2_000)));
    },
    pause: () => {
      const { life } = anyOf(machines);
      life.hang();
      later(between(50, 8_000), () => life.wake());
    },
    /** Pauses a node after its write is applied and before the reply. */
    stall: () => {
      const { name, life } = anyOf(machines);
      let isArmed = true;
      state.onLogRequest(({ member, operation }) => {
        if (!isArmed || member !== name || operation !== 'append') return;
        isArmed = false;
        life.hang();
        later(between(2_000, 8_000), () => life.wake());
      });
      later(5_000, () => {
        isArmed = false;
      });
    },
    /** Delivers a node's requests so late that another node may have taken over. */
    delay: () => later(between(500, 4_000), state.stall(anyOf(machines).name)),
    split: () => {
      const { name } = anyOf(machines);
      toxicFor(200, 6_000, { from: name, isCut: true });
      toxicFor(200, 6_000, { to: name, isCut: true });
    },
    lossy: () => toxicFor(500, 4_000, { loss: 0.2, repeat: 0.2, jitterMs: between(0, 80) }),
    ...(harness.losesWrites && {
      rollback: () => {
        const { life } = anyOf(machines);
        const isPausedOver = random.next() < 0.5;
        if (isPausedOver) life.hang();
        later(between(0, 2_000), () => state.crash(Math.ceil(between(0, 12))));
        later(between(2_005, 3_500), () => {
          state.setDown(false);
          if (isPausedOver) later(between(1, 200), () => life.wake());
        });
      },
    }),
    weigh: () => harness.weights.set(anyOf(machines).name, anyOf([0, 0.2, 1, 4])),
    suspect: () => {
      const { unseen, actors } = anyOf(machines);
      const { name } = anyOf(machines);
      if (!unseen.delete(name)) unseen.add(name);
      actors?.reconsider();
    },
  };
  const names = Object.keys(kinds);
  for (let passedMs = 0; passedMs < forMs;) {
    kinds[anyOf(names)]?.();
    const waitMs = between(50, 1_500);
    passedMs += waitMs;
    await time.advance(waitMs);
  }
}

const OUTCOMES = {
  acknowledged: 'answered',
  refused: 'not-delivered',
  unknown: 'unknown',
} as const;

export interface Verdict {
  readonly violations: readonly string[];
  /** Keys that did not respond in time after healing. */
  readonly silent: readonly string[];
  readonly states: ReadonlyMap<string, CounterView>;
}

/**
 * Heals all faults. Every key must then respond, with each acknowledged increment applied exactly
 * once.
 */
export async function healAndVerify(harness: VirtualActorHarness): Promise<Verdict> {
  const { time, state, bus, machines, weights } = harness;
  await time.advance(4_000);
  Object.assign(state.faults, { answerLoss: 0, requestLoss: 0, jitterMs: 1, watchLagMs: 0 });
  state.heal();
  bus.heal();
  for (const machine of machines) {
    weights.set(machine.name, 1);
    machine.unseen.clear();
    machine.life.wake();
    if (!machine.actors && !machine.system) harness.start(machine);
  }
  await time.advance(HEALED_WITHIN_MS / 2);
  harness.stopAsking();
  await time.advance(HEALED_WITHIN_MS / 2);
  const states = new Map<string, CounterView>();
  const silent: string[] = [];
  for (const key of VIRTUAL_KEYS) {
    const found = await readOf(harness, key);
    if (found) states.set(key, found);
    else silent.push(key);
  }
  if (!harness.losesWrites) {
    checkCounters(harness, states);
    await checkReminders(harness, states);
  }
  return { violations: harness.violations, silent, states };
}

async function readOf(harness: VirtualActorHarness, key: string): Promise<CounterView | undefined> {
  let found: CounterView | undefined;
  const machine = harness.machines.find(({ actors }) => actors) as VirtualMachine;
  void harness
    .handle(machine, key)
    .ask('read', undefined, { timeoutMs: 4_000 })
    .then((result) => {
      if (result.kind === 'answered') found = structuredClone(result.value);
    });
  await harness.time.advance(4_100);
  return found;
}

/** Checks the clients' outcomes against the final states, using the simulator's checker. */
function checkCounters(
  harness: VirtualActorHarness,
  states: ReadonlyMap<string, CounterView>,
): void {
  const checker = virtualActorsChecker((_invariant, what) => harness.violate(what));
  const emit = (fact: Fact): void => checker.observe(fact, 0);
  for (const [id, { key, outcome }] of harness.increments) {
    emit({ kind: 'counter asked', id, key, what: 'increment' });
    if (outcome !== 'open')
      emit({ kind: 'counter told', id, outcome: OUTCOMES[outcome], code: undefined });
  }
  let id = harness.counts.asked;
  for (const [key, found] of states) {
    if (found.echoed.length < found.done.length) harness.violate(`${key} lost a durable message`);
    emit({ kind: 'counter asked', id: ++id, key, what: 'read' });
    emit({ kind: 'counter found', id, key, ...found });
  }
}

/** Checks that reminders keep firing without any asks. */
async function checkReminders(
  harness: VirtualActorHarness,
  before: ReadonlyMap<string, CounterView>,
): Promise<void> {
  await harness.time.advance(4_000);
  for (const [key, { fired }] of before) {
    if (fired.length === 0) continue;
    const after = await readOf(harness, key);
    if (after && after.fired.length <= fired.length)
      harness.violate(`the reminder of ${key} stopped firing`);
  }
}

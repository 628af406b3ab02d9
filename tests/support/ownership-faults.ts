/** Seeded faults and healing for the ownership harness. */
import { KEYS, type Machine, type OwnershipHarness } from './ownership-harness.ts';

export interface OwnershipFaults {
  /** Processes pause for up to 8 s. */
  readonly pauses: boolean;
  /** The shared state loses acknowledged writes. */
  readonly rollbacks: boolean;
}

/**
 * Covers, twice over, a lease expiry (3.7 s), a watch restart (3 s) and the wait for higher-ranked
 * nodes, plus the backoff after a failed start.
 */
const HEALED_WITHIN_MS = 30_000;

export async function injectFaults(
  harness: OwnershipHarness,
  { pauses, rollbacks }: OwnershipFaults,
  forMs: number,
): Promise<void> {
  const { time, state, machines } = harness;
  const random = harness.random.fork('troubles');
  const between = (least: number, most: number): number => least + random.next() * (most - least);
  const anyOf = <T>(of: readonly T[]): T => of[Math.floor(random.next() * of.length)] as T;
  const later = (delayMs: number, then: () => void): void => {
    time.timers.after(delayMs, then);
  };
  const restartIn = (machine: Machine, delayMs: number): void =>
    later(delayMs, () => {
      if (!machine.ownership) harness.start(machine);
    });
  const kinds: Readonly<Record<string, () => void>> = {
    cut: () => state.cut(anyOf(machines).name),
    heal: () => state.heal(),
    down: () => {
      state.setDown(true);
      later(between(10, 3_000), () => state.setDown(false));
    },
    lose: () => {
      Object.assign(state.faults, { answerLoss: between(0, 0.6), requestLoss: between(0, 0.3) });
      later(between(500, 4_000), () =>
        Object.assign(state.faults, { answerLoss: 0, requestLoss: 0 }),
      );
    },
    slow: () => {
      Object.assign(state.faults, { jitterMs: between(1, 900), watchLagMs: between(0, 500) });
      later(between(500, 4_000), () => Object.assign(state.faults, { jitterMs: 1, watchLagMs: 0 }));
    },
    crash: () => {
      const machine = anyOf(machines);
      harness.crash(machine);
      restartIn(machine, between(1, 6_000));
    },
    leave: () => {
      const machine = anyOf(machines);
      const { ownership } = machine;
      void ownership?.close().then(() => {
        if (machine.ownership !== ownership) return;
        harness.crash(machine);
        restartIn(machine, between(1, 2_000));
      });
    },
    weigh: () => harness.weights.set(anyOf(machines).name, anyOf([0, 0.2, 1, 4])),
    suspect: () => {
      const { unseen, ownership } = anyOf(machines);
      const { name } = anyOf(machines);
      if (!unseen.delete(name)) unseen.add(name);
      ownership?.reconsider();
    },
    ...(pauses && {
      pause: () => {
        const { life } = anyOf(machines);
        life.hang();
        later(between(50, 8_000), () => life.wake());
      },
      /** Pauses a node after its write is applied and before the reply. */
      stall: () => {
        const { name, life } = anyOf(machines);
        const end = state.onWrite(({ text }) => {
          if (!text?.includes(`"${name}"`)) return;
          end();
          life.hang();
          later(between(2_000, 8_000), () => life.wake());
        });
        later(5_000, end);
      },
    }),
    ...(rollbacks && {
      rollback: () => {
        const { life } = anyOf(machines);
        const isPausedOver = pauses && random.next() < 0.5;
        if (isPausedOver) life.hang();
        later(between(0, 2_000), () => state.crash(Math.ceil(between(0, 12))));
        later(between(2_005, 3_500), () => {
          state.setDown(false);
          if (isPausedOver) later(between(1, 200), () => life.wake());
        });
      },
    }),
  };
  const names = Object.keys(kinds);
  for (let passedMs = 0; passedMs < forMs; ) {
    kinds[anyOf(names)]?.();
    const waitMs = between(50, 1_500);
    passedMs += waitMs;
    await time.advance(waitMs);
  }
}

/**
 * Heals all faults, waits for recovery, and returns the keys that do not have exactly one owner.
 */
export async function heal(harness: OwnershipHarness): Promise<readonly string[]> {
  const { time, state, machines, weights } = harness;
  await time.advance(8_000);
  Object.assign(state.faults, { answerLoss: 0, requestLoss: 0, jitterMs: 1, watchLagMs: 0 });
  state.heal();
  for (const machine of machines) {
    weights.set(machine.name, 1);
    machine.unseen.clear();
    machine.life.wake();
    if (!machine.ownership) harness.start(machine);
  }
  await time.advance(HEALED_WITHIN_MS);
  return KEYS.filter((key) => harness.claims(key).length !== 1);
}

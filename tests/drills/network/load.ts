/**
 * Generates durable load on one machine: journaled runs and writes to the cluster's shared state.
 */

import type { RunId, SharedState, StructuredOutcome } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { openJetStreamState } from '../../../store/index.ts';
import { createLog } from '../../../telemetry/index.ts';
import { dialNats } from '../../../transport/index.ts';
import type { Audit, EndedRun, LoadReport } from './commands.ts';
import { nowMs, sleep } from './now.ts';

const RUN_EVERY_MS = 500;
const WRITE_EVERY_MS = 50;
const IN_FLIGHT_MAX = 64;

const endedRun = (startedMs: number, outcome: StructuredOutcome): EndedRun => ({
  startedMs,
  endedMs: nowMs(),
  code: outcome.ok ? null : outcome.error.code,
});

export class Load {
  readonly #node: SkeinNode;
  readonly #state: SharedState;
  readonly #runs: EndedRun[] = [];
  readonly #succeeded: RunId[] = [];
  readonly #written: string[] = [];
  readonly #refused: string[] = [];
  #sleeper: EndedRun | undefined;
  #unknown = 0;
  #wrote = 0;
  #inFlight = 0;
  #resumedMs = 0;
  #wasRefused = false;
  #isOn = false;

  static async start(node: SkeinNode, natsUrl: string): Promise<Load> {
    const log = createLog({
      level: 'silent',
      format: 'json',
      clock: realPorts.clock,
      bindings: {},
    });
    const nats = await dialNats({ url: natsUrl, name: `${node.id}/load`, log });
    if (!nats.ok) throw new Error(nats.error.message);
    const { timers } = realPorts;
    const options = { nats: nats.value, cluster: 'outage', name: 'load', timers, log };
    const state = await openJetStreamState(options);
    if (!state.ok) throw new Error(state.error.message);
    return new Load(node, state.value);
  }

  private constructor(node: SkeinNode, state: SharedState) {
    this.#node = node;
    this.#state = state;
    setInterval(
      () => this.#isOn && this.#inFlight < IN_FLIGHT_MAX && void this.#run(),
      RUN_EVERY_MS,
    );
    setInterval(
      () => this.#isOn && this.#inFlight < IN_FLIGHT_MAX && void this.#write(),
      WRITE_EVERY_MS,
    );
  }

  set isOn(isOn: boolean) {
    this.#isOn = isOn;
  }

  /** Starts a run that sleeps, and resolves once it is acknowledged. */
  startSleeper(forMs: number): Promise<void> {
    return new Promise((acknowledged) => void this.#sleep(forMs, () => acknowledged()));
  }

  report(): LoadReport {
    return {
      runs: this.#runs,
      sleeper: this.#sleeper,
      written: this.#written.length,
      refusedWrites: this.#refused.length,
      unknownWrites: this.#unknown,
      resumedMs: this.#resumedMs,
      inFlight: this.#inFlight,
    };
  }

  /** Verifies that everything acknowledged exists, and that no rejected write does. */
  async audit(): Promise<Audit> {
    let lostRuns = 0;
    let repeatedRuns = 0;
    for (const runId of this.#succeeded) {
      const found = await this.#node.query({ kind: 'budget', runId });
      if (!found.ok) lostRuns++;
      else if (found.value.attempts !== 1) repeatedRuns++;
    }
    const keys = await this.#state.keys('');
    if (!keys.ok) throw new Error(keys.error.message);
    const there = new Set(keys.value);
    return {
      lostRuns,
      repeatedRuns,
      lostWrites: this.#written.filter((key) => !there.has(key)).length,
      ghostWrites: this.#refused.filter((key) => there.has(key)).length,
    };
  }

  async #run(): Promise<void> {
    this.#inFlight++;
    const startedMs = nowMs();
    const input = { value: [1, 2, 3], ops: [{ sum: null }] };
    const target = { kind: 'skill', skill: 'json_transform' } as const;
    const outcome = await this.#node.execute({ target, input });
    this.#inFlight--;
    this.#runs.push(endedRun(startedMs, outcome));
    if (outcome.ok) this.#succeeded.push(outcome.runId);
  }

  async #sleep(forMs: number, onEvent: () => void): Promise<void> {
    const startedMs = nowMs();
    const steps = [{ id: 'wait', skill: 'sleep', input: { for: `${forMs}ms` } }];
    const target = { kind: 'plan', plan: { plan: 'sleeper', steps } } as const;
    let outcome = await this.#node.execute({ target }, onEvent);
    // The outage detaches the caller from the run, so the caller follows it again.
    while (!outcome.ok && outcome.error.code === 'RUN_INTERRUPTED') {
      await sleep(RUN_EVERY_MS);
      const followed = await this.#node.runs.follow(outcome.runId);
      if (followed.ok) outcome = followed.value;
    }
    this.#sleeper = endedRun(startedMs, outcome);
  }

  /** Each write creates a new key, so applying it twice would cause a conflict. */
  async #write(): Promise<void> {
    this.#inFlight++;
    const key = `${this.#node.id}.${++this.#wrote}`;
    const written = await this.#state.create(key, { at: nowMs() });
    this.#inFlight--;
    if (written.ok) {
      this.#written.push(key);
      if (this.#wasRefused) this.#resumedMs = nowMs();
      this.#wasRefused = false;
      return;
    }
    this.#wasRefused = true;
    const { error } = written;
    const details = error.details as { readonly mayHaveHappened?: boolean };
    if (details.mayHaveHappened === true) this.#unknown++;
    else this.#refused.push(key);
  }
}

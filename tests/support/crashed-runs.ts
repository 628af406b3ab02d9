/**
 * Executes random plans on a node that crashes at each journal write and recovers from its journal.
 * External effects go to one service that honours idempotency keys and one that does not, which
 * exposes duplicates.
 */

import assert from 'node:assert/strict';
import { announce } from '../../actors/effects/at-most-once.ts';
import type { Execution, Invocation } from '../../actors/index.ts';
import { type SimulatedTime, seededRandom, simulatedTime } from '../../chaos/environment/index.ts';
import {
  failure,
  type Journal,
  type Json,
  NO_USAGE,
  type Plan,
  type Random,
  type Result,
  type RunId,
  type SkillManifest,
  type Step,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import { defineActor } from '../../kernel/index.ts';
import type { FailureRule } from '../../runs/engine/calls/failure-rules.ts';
import { RunController } from '../../runs/engine/control/run-controller.ts';
import { NodeRuns } from '../../runs/engine/node-runs.ts';
import { outcomeOf } from '../../runs/history/load-run.ts';
import { RunIndex } from '../../runs/history/run-index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import { Contents, memoryJournal } from '../../store/index.ts';
import { idleLimiter } from './idle-limiter.ts';
import { testSystem } from './systems.ts';
import { runOn } from './virtual-run.ts';

type Body = (input: Json, invocation: Invocation, world: ExternalSystems) => Result<Json>;

/** The external systems that the skills change. */
export interface ExternalSystems {
  /** The applied requests, by idempotency key. */
  readonly done: Map<string, number>;
  /** Request counts at the service that has no idempotency keys. */
  readonly once: Map<string, number>;
  /** The idempotency keys of the refunds, by the call that they compensate. */
  readonly refunds: Map<string, Set<string>>;
  /** The time at which each action is approved. */
  readonly approvedAtMs: Map<string, number>;
  readonly time: SimulatedTime;
}

const unavailable = failure('SERVICE_FAILED', { service: 'shop', reason: 'it is down' });

const SKILLS: Readonly<Record<string, { effects: SkillManifest['effects']; body: Body }>> = {
  adds: { effects: 'none', body: (input) => success(sumOf(input) + 1) },
  /** Fails on the first attempt. */
  tries: {
    effects: 'none',
    body: (input, { attempt }) => (attempt === 1 ? unavailable : success(sumOf(input) + 1)),
  },
  pays: {
    effects: 'idempotent',
    body: (input, { task = '' }, { done }) => {
      done.set(task, 1);
      return success(sumOf(input) + 1);
    },
  },
  mails: {
    effects: 'once',
    body: (input, { task = '' }, { once }) => {
      once.set(task, (once.get(task) ?? 0) + 1);
      return success(sumOf(input) + 1);
    },
  },
  /** Has no effect until it is approved. */
  asks: {
    effects: 'idempotent',
    body: (input, { task = '' }, { approvedAtMs, time, done }) => {
      const nowMs = time.clock.monotonicMs();
      const atMs = approvedAtMs.get(task) ?? nowMs + 700;
      approvedAtMs.set(task, atMs);
      const required = { approval: task, actionHash: '', risk: 'high', expiresAtMs: 1e15 };
      if (nowMs < atMs)
        return failure('APPROVAL_REQUIRED', { ...required, action: 'pay', approvers: 1 });
      done.set(task, 1);
      return success(sumOf(input) + 1);
    },
  },
};

/** The value of the secret that the skills of `SECRET_SKILLS` read. */
export const SECRET_VALUE = 'canary-0123456789';

/** Skills that read a secret before they act. */
const SECRET_SKILLS: typeof SKILLS = {
  paysSecretly: SKILLS.pays,
  mailsSecretly: SKILLS.mails,
};
const SECRET_READ = {
  seq: 1,
  name: 'secret.get',
  args: ['bank'],
  answer: success(SECRET_VALUE),
  atMs: 0,
};

/** The skills of plans that fail and compensate their payments. */
const COMPENSATION_SKILLS: typeof SKILLS = {
  breaks: { effects: 'none', body: () => failure('SKILL_NEVER_SETTLED', { skill: 'breaks' }) },
  refunds: {
    effects: 'idempotent',
    body: (input, { task = '' }, { refunds }) => {
      const { of, call } = input as { readonly of: string; readonly call: number };
      refunds.set(`${of}/${call}`, (refunds.get(`${of}/${call}`) ?? new Set()).add(task));
      return success(null);
    },
  },
};

/**
 * An agent that calls one real and one unknown tool per round, and returns the sum of the results.
 */
const decides: Body = (input) => {
  const { turns, tools } = input as unknown as {
    readonly turns: readonly { readonly gave: readonly Json[] }[];
    readonly tools: readonly { readonly name: string }[];
  };
  const gave = turns.flatMap((turn) => turn.gave);
  const known = gave.filter((each) => typeof each === 'number');
  const next = tools.slice(2 * turns.length, 2 * turns.length + 1);
  const calls = next.map(({ name }) => ({ tool: name, input: WAITS[name] ?? [1, known] }));
  if (calls.length > 0) return success({ calls: [...calls, { tool: 'nothing' }] });
  // The agent must have been told of every failed or unknown tool.
  assert.equal(gave.length - known.length, turns.length + 1);
  return success(sumOf(known));
};
const USED = ['pays', 'mails', 'breaks', 'signal'];

/** Steps that only wait. */
const WAITS: Readonly<Record<string, Json>> = { sleep: { for: '4s' }, signal: { name: 'go' } };

const ALL_SKILLS = { ...SKILLS, ...COMPENSATION_SKILLS, ...SECRET_SKILLS };

const bodyOf = (name: string): Body =>
  name === 'decides' ? decides : (ALL_SKILLS[name] as { readonly body: Body }).body;

const sumOf = (input: Json): number =>
  Array.isArray(input) ? input.reduce((sum: number, each) => sum + sumOf(each), 0) : Number(input);

/** Returns a plan with random dependencies, in which some steps make several calls. */
export function randomPlan(random: Random): Plan {
  const below = (most: number): number => Math.floor(random.next() * most);
  const names = [...Object.keys(SKILLS), ...Object.keys(WAITS)];
  const steps = Array.from({ length: 1 + below(6) }, (_, at): Step => {
    const needs = Array.from({ length: at }, (_, id) => `s${id}`).filter(() => below(3) === 0);
    const given = needs.map((id) => `\${steps.${id}}`);
    if (below(8) === 0)
      return { id: `s${at}`, skill: 'decides', needs, tools: USED, retry: { attempts: 3 } };
    const name = names[below(names.length)] ?? 'adds';
    const waits = WAITS[name];
    if (waits) return { id: `s${at}`, skill: name, needs, input: waits };
    const several = {
      forEach: { items: [1, 2, 3], inFlight: 1 + below(3) },
      input: ['${item}', given],
    };
    return {
      id: `s${at}`,
      skill: name,
      retry: { attempts: 3 },
      ...(below(4) === 0 ? several : { input: [1, given] }),
    };
  });
  return { plan: 'random', steps, output: steps.map(({ id }) => `\${steps.${id}}`) };
}

/** Adds a compensation to each payment step, and a final step that fails. */
function failingPlan({ steps, ...plan }: Plan): Plan {
  const undone = steps.map((step): Step => {
    const call = step.forEach ? '${index}' : 0;
    const undo = { skill: 'refunds', input: { of: step.id, call } };
    return step.skill === 'pays' ? { ...step, undo } : step;
  });
  const needs = steps.map(({ id }) => id);
  return { ...plan, steps: [...undone, { id: 'last', skill: 'breaks', needs }] };
}

/** A fake skill pool. Each call takes a few milliseconds and has its effect halfway through. */
function poolOf(outside: ExternalSystems, isAlive: () => boolean, random: Random) {
  const { time } = outside;
  const later = (): Promise<void> =>
    new Promise((resolve) => void time.timers.after(random.next() * 20, resolve));
  return defineActor({
    kind: 'skills',
    initial: () => null,
    receive: {
      invoke: (_none, invocation: Invocation, ctx) => {
        const { input, skill, seed, startWallMs } = invocation;
        const work = async (): Promise<Execution> => {
          await later();
          const announced = await announce(invocation.reach, ctx.system);
          const result =
            isAlive() && announced.ok
              ? bodyOf(skill.manifest.name)(input, invocation, outside)
              : unavailable;
          await later();
          const effects = skill.manifest.name in SECRET_SKILLS ? [SECRET_READ] : [];
          const tape = { seed, startWallMs, effects };
          return {
            result,
            usage: { ...NO_USAGE, hostCalls: 1 },
            tape,
            limitTouched: false,
            thread: 't1',
          };
        };
        return ctx.replyLater(work());
      },
      /** A skill that reads a secret can be re-executed only from an effect log that has it. */
      verify: (_none, { execution: { result, tape } }: { readonly execution: Execution }) => {
        assert.deepEqual(tape.effects, [SECRET_READ]);
        return { result, agreeing: 2, executions: [], usage: NO_USAGE };
      },
      show: (_none, approval: string) => {
        const isApproved = (outside.approvedAtMs.get(approval) ?? 0) <= time.clock.monotonicMs();
        return success({ state: isApproved ? 'approved' : 'waiting', expiresAtMs: 1e15 });
      },
    },
  });
}

/**
 * Starts one incarnation of a node that crashes after `writes` journal writes. The last write is
 * stored.
 */
export function startIncarnation(
  kept: Journal,
  outside: ExternalSystems,
  seed: string,
  writes: number,
  failureRules: () => readonly FailureRule[] = () => [],
) {
  const index = new RunIndex(kept, outside.time.timers);
  const { system } = testSystem(outside.time);
  let left = writes;
  const never = new Promise<never>(() => undefined);
  const journal: Journal = {
    ...kept,
    append: async (...args) => {
      if (left <= 0) return never;
      const appended = await kept.append(...args);
      left--;
      return left <= 0 ? never : appended;
    },
  };
  const pool = system.spawn(
    poolOf(outside, () => left > 0, seededRandom(seed)),
    undefined,
  );
  const registry = {
    find: (name: string) => {
      const effects = name === 'decides' ? 'none' : ALL_SKILLS[name]?.effects;
      const manifest = { name, version: '1.0.0', input: true, effects };
      return success({ manifest, source: name, contentHash: name });
    },
  } as unknown as SkillRegistry;
  const gate = {
    admit: () => undefined,
    enter: () => undefined,
    releaseRequest: () => undefined,
    leave: () => undefined,
  };
  const contents = new Contents(journal, system.clock);
  const parts = { system, registry, journal, contents, index, policy: undefined };
  const runs = new NodeRuns({
    ...parts,
    gate,
    pool,
    verifier: pool,
    approvals: pool,
    failureRules,
    workflows: { limiter: idleLimiter(system) },
  });
  const accounts = { wrongStepsOf: async () => ({ ok: true, value: [] }) as const };
  const control = new RunController({
    // These runs are plans, which use nothing of workflows.
    workflows: {},
    ...parts,
    runs,
    accounts,
    durability: 'fsynced',
  });
  return { runs, control, system, isAlive: () => left > 0 };
}

export interface Crashed {
  readonly outcome: StructuredOutcome;
  readonly outside: ExternalSystems;
  /** The number of incarnations that it took to finish the run. */
  readonly lives: number;
  readonly journal: Journal;
}

/** Executes a plan. Each successive incarnation crashes after the number of writes in `crashes`. */
export async function runCrashing(
  plan: Plan,
  seed: string,
  crashes: readonly number[],
): Promise<Crashed> {
  const time = simulatedTime();
  const kept = { done: new Map(), once: new Map(), refunds: new Map(), approvedAtMs: new Map() };
  const outside = { ...kept, time };
  const journal = memoryJournal(time);
  const index = new RunIndex(journal, time.timers);
  for (let life = 0; ; life++) {
    const writes = crashes[life] ?? Number.POSITIVE_INFINITY;
    const { runs, control, isAlive } = startIncarnation(
      journal,
      outside,
      `${seed}/${life}`,
      writes,
    );
    const left = await runOn(time, index.unfinished());
    if (!left.ok) throw new Error(left.error.message);
    if (life > 0) runs.resume(left.value);
    else void runs.execute({ target: { kind: 'plan', plan } }, () => undefined);
    for (let waitedMs = 0; isAlive(); waitedMs += 50) {
      if (waitedMs > 60_000) throw new Error(`the run never finishes in incarnation ${life}`);
      await time.advance(50);
      const [run] = valueIn(await index.search({ limit: 1 }));
      if (run && run.elapsedMs !== null) break;
      // A signal can be lost in a crash, so it is resent until one is received.
      if (run?.state === 'waiting' && waitedMs % 1_000 === 0) {
        void control.signal(run.runId, 'go', { by: 'ada', value: 7 });
        // A real node resumes the run when an approval is decided.
        runs.resume([run.runId]);
      }
    }
    const outcome = await outcomeIn(journal);
    if (outcome) return { outcome, outside, lives: life + 1, journal };
  }
}

function valueIn<T>(result: Result<T>): T {
  if (result.ok) return result.value;
  throw new Error(result.error.message);
}

async function outcomeIn(journal: Journal): Promise<StructuredOutcome | undefined> {
  const page = await journal.follow('run/', 0);
  const stream = page.ok ? page.value.events.at(-1)?.stream : undefined;
  if (stream === undefined) return undefined;
  const found = await outcomeOf(stream.slice('run/'.length) as RunId, journal);
  return (found.ok && found.value) || undefined;
}

/**
 * Runs one random plan with a crash after each write in turn, and a second crash soon after
 * recovery. Throws if any effect is repeated or missing. Returns the number of crashes.
 */
export async function crashEverywhere(seed: number): Promise<number> {
  const plan = randomPlan(seededRandom(`plan ${seed}`));
  const whole = await runCrashing(plan, `${seed}`, []);
  assert(whole.outcome.ok, `plan ${seed} fails without any crash`);
  let crashCount = 0;
  for (let write = 1; ; write++) {
    const crashed = await runCrashing(plan, `${seed}`, [write, 1 + (write % 5)]);
    crashCount += crashed.lives - 1;
    checkOutcome(crashed, whole, plan);
    if (crashed.lives === 1) return crashCount;
  }
}

/**
 * Like `crashEverywhere`, but the plan fails at the end. Exactly the payments that were made must
 * be refunded.
 */
export async function compensateEverywhere(seed: number): Promise<number> {
  const plan = failingPlan(randomPlan(seededRandom(`plan ${seed}`)));
  const paying = new Set(plan.steps.flatMap(({ id, undo }) => (undo ? id : [])));
  let crashCount = 0;
  for (let write = 1; ; write++) {
    const crashed = await runCrashing(plan, `${seed}`, [write, 1 + (write % 5)]);
    crashCount += crashed.lives - 1;
    const { outcome, outside } = crashed;
    assert(!outcome.ok && /SKILL_NEVER_SETTLED|EFFECT_UNKNOWN/.test(outcome.error.code));
    const paid = [...outside.done.keys()].flatMap((task) => {
      const [, step = '', call = ''] = task.split('/');
      return paying.has(step) ? `${step}/${call}` : [];
    });
    assert.deepEqual([...outside.refunds.keys()].sort(), paid.sort());
    for (const [of, tasks] of outside.refunds)
      assert.equal(tasks.size, 1, `${of} was refunded twice`);
    if (crashed.lives === 1) return crashCount;
  }
}

/** Checks a crashed run against `whole`, the same run without crashes. */
function checkOutcome({ outcome, outside }: Crashed, whole: Crashed, plan: Plan): void {
  for (const [task, times] of outside.once)
    assert.equal(times, 1, `${task} took effect ${times} times`);
  if (outcome.ok) {
    assert.deepEqual(outcome.value, whole.outcome.ok && whole.outcome.value);
    assert.deepEqual(outside.done, whole.outside.done);
    assert.deepEqual(outside.once, whole.outside.once);
  } else {
    // An at-most-once effect with an unknown outcome must be reported and not retried.
    assert.equal(outcome.error.code, 'EFFECT_UNKNOWN');
    const { skill, tools } = plan.steps.find(({ id }) => id === outcome.step) ?? {};
    assert(skill === 'mails' || tools?.includes('mails'));
  }
}

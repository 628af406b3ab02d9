/**
 * Random plans, carried out by a node that dies at any of its writes and goes on from its journal. What the skills do outside is done by a
 * receiver that honours idempotency keys, as a good service does; one that takes whatever comes shows what is done twice.
 */
import assert from 'node:assert/strict';
import { announce } from '../../actors/effects/announce.ts';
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
import type { FailureRule } from '../../runs/engine/failure-rules.ts';
import { NodeRuns } from '../../runs/engine/node-runs.ts';
import { RunController } from '../../runs/engine/run-controller.ts';
import { outcomeOf } from '../../runs/history/load-run.ts';
import { RunIndex } from '../../runs/history/run-index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import { Contents, memoryJournal } from '../../store/index.ts';
import { testSystem } from './systems.ts';
import { runOn } from './virtual-run.ts';

type Body = (input: Json, invocation: Invocation, world: Outside) => Result<Json>;

/** What the skills change, and what they may only do once. */
export interface Outside {
  /** How often each request was carried out, by its idempotency key. */
  readonly done: Map<string, number>;
  /** Requests of skills whose service knows no keys. */
  readonly once: Map<string, number>;
  /** By the call that they take back: the idempotency keys of those that did it. */
  readonly refunds: Map<string, Set<string>>;
  /** Approvals by action, and when people give them. */
  readonly approvedAtMs: Map<string, number>;
  readonly time: SimulatedTime;
}

const again = failure('SANDBOX_UNAVAILABLE', { reason: 'no host was free' });

const SKILLS: Readonly<Record<string, { effects: SkillManifest['effects']; body: Body }>> = {
  adds: { effects: 'none', body: (input) => success(sumOf(input) + 1) },
  /** Fails at first. */
  tries: {
    effects: 'none',
    body: (input, { attempt }) => (attempt === 1 ? again : success(sumOf(input) + 1)),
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
  /** Does nothing before people have said so. */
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

/** Of plans that fail, and take back what they have paid. */
const UNDONE: typeof SKILLS = {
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

/** Uses its tools two at a time, and one that there is not, and gives the sum of what they gave. */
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
  // What broke, or was not there, it was told.
  assert.equal(gave.length - known.length, turns.length + 1);
  return success(sumOf(known));
};
const USED = ['pays', 'mails', 'breaks', 'signal'];

/** Steps that call nobody. */
const WAITS: Readonly<Record<string, Json>> = { sleep: { for: '4s' }, signal: { name: 'go' } };

const bodyOf = (name: string): Body =>
  name === 'decides' ? decides : (SKILLS[name] ?? (UNDONE[name] as { readonly body: Body })).body;

const sumOf = (input: Json): number =>
  Array.isArray(input) ? input.reduce((sum: number, each) => sum + sumOf(each), 0) : Number(input);

/** Steps in any order of dependence, some of them with several calls. */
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

/** The same steps, of which those that pay can be taken back, and one more that fails when all is done. */
function failingPlan({ steps, ...plan }: Plan): Plan {
  const undone = steps.map((step): Step => {
    const call = step.forEach ? '${index}' : 0;
    const undo = { skill: 'refunds', input: { of: step.id, call } };
    return step.skill === 'pays' ? { ...step, undo } : step;
  });
  const needs = steps.map(({ id }) => id);
  return { ...plan, steps: [...undone, { id: 'last', skill: 'breaks', needs }] };
}

/** Skills run for some milliseconds; what they do outside is done in the middle. */
function poolOf(outside: Outside, isAlive: () => boolean, random: Random) {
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
          const told = await announce(invocation.reach, ctx.system);
          const result =
            isAlive() && told.ok ? bodyOf(skill.manifest.name)(input, invocation, outside) : again;
          await later();
          const tape = { seed, startWallMs, effects: [] };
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
      show: (_none, approval: string) => {
        const isApproved = (outside.approvedAtMs.get(approval) ?? 0) <= time.clock.monotonicMs();
        return success({ state: isApproved ? 'approved' : 'waiting', expiresAtMs: 1e15 });
      },
    },
  });
}

/** One life of a node, which ends with its write number `writes`: that one is kept, and nothing follows it. */
export function startLife(
  kept: Journal,
  outside: Outside,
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
      const effects = name === 'decides' ? 'none' : (SKILLS[name] ?? UNDONE[name])?.effects;
      const manifest = { name, version: '1.0.0', input: true, effects };
      return success({ manifest, source: name, contentHash: name });
    },
  } as unknown as SkillRegistry;
  const gate = { admit: () => undefined, enter: () => undefined, leave: () => undefined };
  const contents = new Contents(journal, system.clock);
  const parts = { system, registry, journal, contents, index, policy: undefined };
  const runs = new NodeRuns({
    ...parts,
    gate,
    pool,
    verifier: pool,
    approvals: pool,
    failureRules,
  });
  const accounts = { wrongStepsOf: async () => ({ ok: true, value: [] }) as const };
  const control = new RunController({ ...parts, runs, accounts, durability: 'fsynced' });
  return { runs, control, isAlive: () => left > 0 };
}

export interface Crashed {
  readonly outcome: StructuredOutcome;
  readonly outside: Outside;
  /** Of its node, until the run was over. */
  readonly lives: number;
}

/** Carries out a plan on a node that dies after each of so many writes, one after the other. */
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
    const { runs, control, isAlive } = startLife(journal, outside, `${seed}/${life}`, writes);
    const left = await runOn(time, index.unfinished());
    if (!left.ok) throw new Error(left.error.message);
    if (life > 0) runs.resume(left.value);
    else void runs.execute({ target: { kind: 'plan', plan } }, () => undefined);
    for (let waitedMs = 0; isAlive(); waitedMs += 50) {
      if (waitedMs > 60_000) throw new Error(`life ${life} of the run never ends`);
      await time.advance(50);
      const [run] = valueIn(await index.search({ limit: 1 }));
      if (run && run.elapsedMs !== null) break;
      // What came too late for one life of the node is sent again: one of them is heard.
      if (run?.state === 'waiting' && waitedMs % 1_000 === 0) {
        void control.signal(run.runId, 'go', { by: 'ada', value: 7 });
        // As the book of a node does when people have decided.
        runs.resume([run.runId]);
      }
    }
    const outcome = await outcomeIn(journal);
    if (outcome) return { outcome, outside, lives: life + 1 };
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
 * One random plan whose node dies after each of its writes in turn, and its next life a little later. Throws when anything is done twice or left out.
 * @returns how many nodes died
 */
export async function crashEverywhere(seed: number): Promise<number> {
  const plan = randomPlan(seededRandom(`plan ${seed}`));
  const whole = await runCrashing(plan, `${seed}`, []);
  assert(whole.outcome.ok, `plan ${seed} fails by itself`);
  let deaths = 0;
  for (let write = 1; ; write++) {
    const crashed = await runCrashing(plan, `${seed}`, [write, 1 + (write % 5)]);
    deaths += crashed.lives - 1;
    judge(crashed, whole, plan);
    if (crashed.lives === 1) return deaths;
  }
}

/** As `crashEverywhere`, with a plan that fails in the end: all that was paid is paid back, and nothing else. */
export async function undoEverywhere(seed: number): Promise<number> {
  const plan = failingPlan(randomPlan(seededRandom(`plan ${seed}`)));
  const paying = new Set(plan.steps.flatMap(({ id, undo }) => (undo ? id : [])));
  let deaths = 0;
  for (let write = 1; ; write++) {
    const crashed = await runCrashing(plan, `${seed}`, [write, 1 + (write % 5)]);
    deaths += crashed.lives - 1;
    const { outcome, outside } = crashed;
    assert(!outcome.ok && /SKILL_NEVER_SETTLED|EFFECT_UNKNOWN/.test(outcome.error.code));
    const paid = [...outside.done.keys()].flatMap((task) => {
      const [, step = '', call = ''] = task.split('/');
      return paying.has(step) ? `${step}/${call}` : [];
    });
    assert.deepEqual([...outside.refunds.keys()].sort(), paid.sort());
    for (const [of, tasks] of outside.refunds)
      assert.equal(tasks.size, 1, `${of} is paid back twice`);
    if (crashed.lives === 1) return deaths;
  }
}

/** What must hold whatever happened; `whole`: the same run on a node that never died. */
function judge({ outcome, outside }: Crashed, whole: Crashed, plan: Plan): void {
  for (const [task, times] of outside.once)
    assert.equal(times, 1, `${task} was done ${times} times`);
  if (outcome.ok) {
    assert.deepEqual(outcome.value, whole.outcome.ok && whole.outcome.value);
    assert.deepEqual(outside.done, whole.outside.done);
    assert.deepEqual(outside.once, whole.outside.once);
  } else {
    // Nobody knows whether a message has left that may leave once only: that is said, and not tried again.
    assert.equal(outcome.error.code, 'EFFECT_UNKNOWN');
    const { skill, tools } = plan.steps.find(({ id }) => id === outcome.step) ?? {};
    assert(skill === 'mails' || tools?.includes('mails'));
  }
}

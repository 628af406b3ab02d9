/**
 * Checks steps that are delegated to other nodes:
 * - An at-most-once effect happens at most once, across all nodes.
 * - An idempotent task uses the same key on every node.
 * - A step that is reported as successful was executed and has the right result.
 * - A node performs the effect of one attempt once.
 * - An outcome is unknown only if its node was really lost, and no caller waits for a lost node.
 */

import type { Effects } from '../facts/delegation-facts.ts';
import type { Fact } from '../facts/fact.ts';
import type { Checker, Report } from './checker.ts';

interface Task {
  readonly effects: Effects;
  readonly attempts: number;
  readonly beganMs: number;
  open: number;
  done: number;
  readonly keys: Set<string>;
  /**
   * The number of external effects per node that started the task. The code may start more often,
   * because a call resumes from its effect log.
   */
  readonly begun: Map<string, number>;
}

/** Longer than the time limit of a run plus its last ask. */
const RUN_MS_MAX = 60_000;

export function delegationChecker(report: Report): Checker {
  const tasks = new Map<string, Task>();
  /** When each node's latest incarnation ended. */
  const endedMs = new Map<string, number>();
  let isCalm = false;
  /** Skills store their data in the shared state, so lost writes can change their results. */
  let lostWritesMs = -1;
  const violate = (what: string): void => report('delegation', what);
  const end = (
    name: string,
    task: Task,
    {
      code,
      isRight,
      lost,
    }: { code: string | undefined; isRight: boolean; lost: string | undefined },
  ): void => {
    if (--task.open < 0) violate(`${name} finished more often than it was requested`);
    if (code === 'INTERNAL') violate(`${name} failed with an internal error`);
    const mayHaveLost = task.effects === 'none' && lostWritesMs >= task.beganMs;
    if (code === undefined && !isRight && !mayHaveLost) violate(`${name} returned a wrong result`);
    if (code === undefined && task.begun.size === 0)
      violate(`${name} succeeded but no node executed it`);
    const isDone = task.effects === 'none' || task.done > 0;
    if (code === undefined && !isDone) violate(`${name} succeeded without performing its effect`);
    if (lost === undefined) return;
    if (task.effects !== 'once') violate(`${name} is safe to retry but was not retried`);
    if (isCalm && (endedMs.get(lost) ?? -1) < task.beganMs)
      violate(`${name} has an unknown outcome although ${lost} was not lost`);
  };
  return {
    observe: (fact, nowMs) => {
      switch (fact.kind) {
        case 'phase':
          isCalm = fact.phase === 'calm' || fact.phase === 'failing';
          return;
        case 'task began': {
          const { task, effects, attempts, calls } = fact;
          const none = { done: 0, keys: new Set<string>(), begun: new Map<string, number>() };
          return void tasks.set(task, { effects, attempts, beganMs: nowMs, open: calls, ...none });
        }
        case 'task performed': {
          const task = tasks.get(fact.task);
          if (!task) return violate(`${fact.by} executed ${fact.task}, which was never requested`);
          return void task.begun.set(fact.by, task.begun.get(fact.by) ?? 0);
        }
        case 'state lost writes':
          lostWritesMs = nowMs;
          return;
        case 'task effect': {
          const task = tasks.get(fact.task);
          if (!task) return violate(`${fact.task} had an effect but was never requested`);
          return recordEffect(task, fact, report);
        }
        case 'task ended': {
          const task = tasks.get(fact.task);
          if (!task) return violate(`${fact.task} finished without starting`);
          // A node that cannot execute a task must refuse it, so that another node takes it. Its
          // actors must not fail.
          if (fact.code === 'ACTOR_FAILED') violate(`${fact.task} failed because an actor failed`);
          return end(fact.task, task, fact);
        }
        case 'tasks due':
          for (const [name, task] of tasks)
            if (task.open > 0) violate(`${name} has not finished ${fact.since}`);
          return;
        case 'node ended': {
          const [node = ''] = fact.node.split('#', 1);
          endedMs.set(node, nowMs);
          for (const [name, task] of tasks) if (name.startsWith(`${fact.node} `)) task.open = 0;
        }
      }
    },
    finish: (nowMs) => {
      for (const [name, { open, beganMs }] of tasks)
        if (open > 0 && nowMs - beganMs > RUN_MS_MAX) violate(`${name} never finished`);
    },
  };
}

function recordEffect(
  task: Task,
  fact: Extract<Fact, { kind: 'task effect' }>,
  report: Report,
): void {
  const violate = (what: string): void => report('delegation', what);
  const times = (task.begun.get(fact.by) ?? 0) + 1;
  task.begun.set(fact.by, times);
  if (times > task.attempts)
    violate(`${fact.by} performed the effect of ${fact.task} ${times} times`);
  task.keys.add(fact.key);
  if (!fact.isRepeat) task.done++;
  if (fact.key === '') violate(`${fact.task} had an effect without an idempotency key`);
  if (task.keys.size > 1)
    violate(`${fact.task} used several idempotency keys: ${[...task.keys].join(', ')}`);
  if (task.done > 1) report('effects', `${fact.task} took effect ${task.done} times`);
}

/** Executes a program once on a node that crashes, and keeps what the outside world has seen. */
import type { WorkflowSandbox } from '../../../actors/index.ts';
import { SILENT } from '../../../chaos/test-kit/test-system.ts';
import { CrashingNode } from '../../../chaos/test-kit/workflows/crashing-node.ts';
import { SkippedTime } from '../../../chaos/test-kit/workflows/skipped-time.ts';
import {
  type Journal,
  type StructuredOutcome,
  sleep,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { memoryJournal } from '../../../store/index.ts';
import type { ToolContext } from '../../../workflow.ts';
import type { Program } from './program.ts';
import type { ReusedContexts } from './reused-contexts.ts';

/** The numbers, from 1, of the journal writes and of the effect after which the node crashes. */
export interface CrashPoints {
  readonly writes?: readonly number[];
  readonly effect?: number;
}

/** Replaces a part of the node with a faulty one. */
export interface PlantedBug {
  readonly journal?: (real: Journal) => Journal;
  readonly sandbox?: (real: WorkflowSandbox) => WorkflowSandbox;
}

/** One execution of a tool. */
export interface Effect {
  readonly tool: string;
  readonly at: string;
  readonly key: string;
  readonly input: string;
  /** Whether the history already had the end of this call. */
  readonly wasFinished: boolean;
}

export const ROOT = 'p';
/** This is shorter than the waits of a program that must be interrupted. */
const WITHIN_MS = 30 * 86_400_000;
const TOOLS = { idempotent: 'idempotent', once: 'once', unknown: 'idempotent' } as const;

export class Execution {
  readonly effects: Effect[] = [];
  readonly node: CrashingNode;
  writes = 0;
  crashes = 0;
  readonly #time = new SkippedTime();
  readonly #crashAt: CrashPoints;
  #finishedEffects = 0;

  constructor(code: ReusedContexts, seed: number, crashAt: CrashPoints, bug: PlantedBug = {}) {
    this.#crashAt = crashAt;
    code.reset();
    const journal = memoryJournal(this.#time);
    const tools = Object.entries(TOOLS).map(
      ([name, effects]) =>
        [name, { effects, run: (input, ctx) => this.#tool(name, input, ctx) }] as const,
    );
    this.node = new CrashingNode({
      surroundings: { tools: new Map(tools), registry: { find: () => success(code.skill) } },
      sandbox: bug.sandbox?.(code) ?? code,
      journal: bug.journal?.(journal) ?? journal,
      time: this.#time,
      seed: String(seed),
      log: SILENT,
      onWrite: () => {
        this.writes++;
        if (crashAt.writes?.includes(this.writes)) this.#crash();
      },
    });
  }

  /** Returns the outcome once all runs have finished, or undefined if one never does. */
  async run(program: Program): Promise<StructuredOutcome | undefined> {
    const { node } = this;
    const finish = async (): Promise<StructuredOutcome> => {
      const target = { kind: 'skill', skill: 'interpreter' } as const;
      const runId = valueIn(await node.start({ target, input: { program, at: ROOT } }));
      const outcome = await node.outcomeOf(runId);
      for (const other of node.histories.keys()) await node.outcomeOf(other);
      await this.#time.idle();
      return outcome;
    };
    const outcome = finish();
    const hasFinished = await this.#time.runUntilSettled(outcome, WITHIN_MS);
    node.close();
    return hasFinished ? outcome : undefined;
  }

  #crash(): void {
    this.crashes++;
    this.node.crash();
  }

  async #tool(tool: string, input, { idempotencyKey: key, runId }: ToolContext): Promise<unknown> {
    const { at, takesMs = 0, failures = 0, throws, returns = at, signal, cancel } = input;
    const { timers } = this.#time;
    const earlier = this.effects.filter((effect) => effect.key === key).length;
    const wasFinished = (this.node.histories.get(runId) ?? []).some(
      (event) => /^step\.(succeeded|failed)$/.test(event.type) && key.includes(`/${event.step}/`),
    );
    this.effects.push({ tool, at, key, input: JSON.stringify(input), wasFinished });
    if (signal && earlier === 0)
      timers.after(signal.afterMs, () => void this.node.signal(signal.to, at, at));
    if (cancel && earlier === 0)
      timers.after(cancel.afterMs, () => void this.node.cancel(cancel.to));
    if (takesMs > 0) await sleep(timers, takesMs);
    if (++this.#finishedEffects === this.#crashAt.effect) this.#crash();
    if (throws !== undefined || earlier < failures) throw new Error(throws ?? 'not yet');
    return returns;
  }
}

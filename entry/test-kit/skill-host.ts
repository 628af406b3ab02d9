/**
 * Emulates a sandbox host in the test's own realm, without isolation. The node's side of the run is
 * real: grants, call and log limits, the effect log and the watchdog. Host call results are
 * delivered one at a time, each when the skill is idle, because replay depends on that order.
 */

import type { PlainHandler, SkillContext } from '../../contracts/authoring/skill/index.ts';
import type { SandboxExit } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  type AnswerFrame,
  type Ending,
  HostedRun,
  judgeInput,
  judgeOutput,
  PlainRun,
  type RunFrame,
  type RunReport,
  type RunRequest,
  SkillCalls,
} from '../../sandbox/index.ts';
import { skillGlobals } from './skill-globals.ts';
import type { SteppedTime } from './stepped-time.ts';

/** The default export of a skill. */
// biome-ignore lint/suspicious/noExplicitAny: each skill declares its own input
export type SkillHandler = (input: any, ctx: SkillContext) => unknown;

export interface HostedSkill {
  readonly report: RunReport;
  /** The original value that the skill threw. */
  readonly thrown: unknown;
}

const RUN = 1;
/**
 * Microtask turns before a result may be delivered (QUIET_TURNS), and before the skill counts as
 * blocked (SILENT_TURNS).
 */
const QUIET_TURNS = 500;
const SILENT_TURNS = 20_000;

export async function runInFakeHost(
  handler: SkillHandler,
  request: RunRequest,
  time: SteppedTime,
): Promise<HostedSkill> {
  if (request.skill.manifest.sandbox === false) return runUnsandboxed(handler, request, time);
  return new SkillHost(handler, request, time).run();
}

/**
 * Runs an unsandboxed skill on real time, because it may wait for I/O that the test kit cannot see.
 */
async function runUnsandboxed(
  handler: SkillHandler,
  request: RunRequest,
  { clock, timers }: SteppedTime,
): Promise<HostedSkill> {
  let thrown: unknown;
  const rejections = unhandledRejections((reason) => run?.fail(reason));
  let run: PlainRun | undefined;
  const hosted = new HostedRun(request, { clock, timers });
  await hosted.enter({
    run: RUN,
    processorTimes: () => undefined,
    send: (frame) => {
      if (frame.kind === 'answer') return run?.deliver(frame);
      run = new PlainRun(frame, async () => handler as PlainHandler, {
        timers,
        send: (message) => void hosted.receive(message, 0),
      });
      void run.end.then(({ ending, limitTouched, thrown: last }) => {
        thrown = last;
        const usage = { cpuMs: 0, heapBytes: 0, limitTouched };
        hosted.receive({ kind: 'done', run: RUN, ending, ...usage }, 0);
      });
    },
    endHost: (exit) => hosted.hostEnded(exit),
  });
  const report = await hosted.report;
  rejections.end();
  return { report, thrown };
}

class SkillHost {
  readonly #handler: SkillHandler;
  readonly #time: SteppedTime;
  readonly #hosted: HostedRun;
  readonly #answers: AnswerFrame[] = [];
  #frame: RunFrame | undefined;
  #nowMs = 0;
  #events = 0;
  #limit: Ending | undefined;
  #isOver = false;
  #thrown: unknown;

  constructor(handler: SkillHandler, request: RunRequest, time: SteppedTime) {
    this.#handler = handler;
    this.#time = time;
    this.#hosted = new HostedRun(request, time);
  }

  async run(): Promise<HostedSkill> {
    await this.#hosted.enter({
      run: RUN,
      processorTimes: () => undefined,
      send: (frame, sent) => {
        if (frame.kind === 'run') this.#frame = frame;
        else this.#answers.push(frame);
        this.#events++;
        sent?.();
      },
      endHost: (exit) => this.#end(exit),
    });
    const frame = this.#frame;
    if (!frame) return { report: await this.#hosted.report, thrown: undefined };
    this.#nowMs = frame.startWallMs;
    const refusal = judgeInput(frame);
    if (refusal) this.#done(refusal, false);
    else await this.#runWithGlobals(frame);
    return { report: await this.#hosted.report, thrown: this.#thrown };
  }

  async #runWithGlobals(frame: RunFrame): Promise<void> {
    const calls = new SkillCalls(frame, {
      call: (call, bytes) => this.#receive({ kind: 'call', run: RUN, ...call }, bytes),
      abort: (seq) => this.#receive({ kind: 'abort', run: RUN, seq }, 0),
      item: (value) => this.#receive({ kind: 'item', run: RUN, value }, 0),
      log: (line, bytes) => this.#receive({ kind: 'log', run: RUN, ...line }, bytes),
    });
    const wall = this.#time.timers.after(frame.resources.wallMs, () => {
      this.#limit = { kind: 'limit', limit: 'wall' };
    });
    const rejections = unhandledRejections();
    const { ctx, wait, startFetch } = calls;
    const run = { ctx, wait, startFetch, startMs: frame.startWallMs };
    const enter = skillGlobals({ nowMs: () => this.#nowMs, seed: frame.seed, run });
    let leave = enter();
    /**
     * Yields to the real event loop, because Node reports unhandled rejections only once the
     * microtask queue is empty.
     */
    const flushRejections = async (): Promise<void> => {
      leave();
      await new Promise<void>((resolve) => realTimers.immediate(resolve));
      leave = enter();
    };
    const ending = await this.#drive(frame, calls, flushRejections).finally(() => {
      leave();
      wall.cancel();
      rejections.end();
    });
    const left = ending.kind === 'value' ? rejections.left[0] : undefined;
    if (left) this.#thrown = left.reason;
    if (!this.#isOver) this.#done(left ? calls.endingOf(left.reason) : ending, calls.limitTouched);
  }

  async #drive(
    frame: RunFrame,
    calls: SkillCalls,
    flushRejections: () => Promise<void>,
  ): Promise<Ending> {
    let ending: Ending | undefined;
    const settle = (made: () => Ending): void => {
      if (calls.isSettled) return;
      ending = made();
      calls.isSettled = true;
      this.#events++;
    };
    let ended: (() => Ending) | undefined;
    void this.#callHandler(frame, calls).then(
      (value) => {
        ended = () => {
          const output = calls.outputOf(value);
          return 'kind' in output ? output : judgeOutput(frame, output.json);
        };
        this.#events++;
      },
      (thrown) => {
        this.#thrown = thrown;
        ended = () => calls.endingOf(thrown);
        this.#events++;
      },
    );
    for (;;) {
      await this.#drain();
      await flushRejections();
      // The run also waits for calls that the skill did not await.
      if (ended && calls.owed === 0) settle(ended);
      if (ending || this.#isOver) break;
      if (ended) this.#hosted.receive({ kind: 'abort', run: RUN, seq: 0 }, 0);
      const answer = this.#answers.shift();
      if (answer) this.#deliver(answer, calls);
      else if (!(await this.#isBlocked())) continue;
      else if (calls.inFlight === 0) return { kind: 'never-settled' };
      else if (this.#limit || !(await this.#time.step())) break;
    }
    return ending ?? this.#limit ?? { kind: 'never-settled' };
  }

  async #callHandler(frame: RunFrame, calls: SkillCalls): Promise<unknown> {
    return this.#handler(structuredClone(frame.input), calls.ctx);
  }

  #deliver(answer: AnswerFrame, calls: SkillCalls): void {
    this.#nowMs = Math.max(this.#nowMs, answer.atMs);
    calls.deliver(answer);
  }

  /** Lets the skill's pending microtasks run. */
  async #drain(): Promise<void> {
    for (let turn = 0; turn < QUIET_TURNS; turn++) await Promise.resolve();
  }

  /**
   * Returns true if many more microtask turns produce no event: the skill is waiting for a call, or
   * will never settle.
   */
  async #isBlocked(): Promise<boolean> {
    const before = this.#events;
    for (let turn = 0; turn < SILENT_TURNS; turn++) {
      await Promise.resolve();
      if (this.#events !== before) return false;
    }
    return true;
  }

  #receive(frame: Parameters<HostedRun['receive']>[0], bytes: number): void {
    this.#events++;
    const violation = this.#hosted.receive(frame, bytes);
    if (violation) this.#end({ kind: 'protocol', reason: violation });
  }

  #done(ending: Ending, limitTouched: boolean): void {
    const usage = { cpuMs: 0, heapBytes: 0, limitTouched };
    this.#hosted.receive({ kind: 'done', run: RUN, ending, ...usage }, 0);
  }

  #end(exit: SandboxExit): void {
    this.#isOver = true;
    this.#hosted.hostEnded(exit);
  }
}

/**
 * Captures unhandled rejections as the skill's failures, and hides them from other listeners until
 * `end`.
 */
function unhandledRejections(onRejection: (reason: unknown) => void = () => undefined) {
  const others = process.listeners('unhandledRejection');
  const left: { readonly reason: unknown }[] = [];
  process.removeAllListeners('unhandledRejection');
  process.on('unhandledRejection', (reason) => {
    left.push({ reason });
    onRejection(reason);
  });
  const end = (): void => {
    process.removeAllListeners('unhandledRejection');
    for (const other of others) process.on('unhandledRejection', other);
  };
  return { left, end };
}

/**
 * The node's side of a batch: short calls of one skill that go to a host in one frame and come back
 * in one. Each call passes the policy and gets its own report, as if it had run alone.
 *
 * A batch has no effects, so it can be abandoned at any point. The host returns results up to the first
 * call that does anything but compute a valid output and log. The other calls become runnable again,
 * as do all of them if the host exceeds a limit or dies. A call therefore fails only when it runs alone.
 */
import Type, { type Static } from 'typebox';
import { type Clock, closed, fits, type Json, type Timers } from '../../contracts/index.ts';
import { HostWatchdog } from '../hosts/watchdog.ts';
import { type DoneFrame, type HostFrame, LOG_LINE, type RunFrame } from '../protocol/frames.ts';
import { type HostJob, type HostSlot, KILLED } from './host-job.ts';
import type { HostedRun } from './hosted-run.ts';
import { refuseInput } from './refuse-input.ts';
import type { RunRequest } from './run-request.ts';

/** The most calls in one batch. */
export const BATCH_CALLS = 16;
/** The CPU limit of a whole batch, and so the most that a slow call wastes before it runs alone. */
const BATCH_CPU_MS = 100;
const INPUT_BYTES_MAX = 16 * 1024;

type Call = Pick<RunRequest, 'skill' | 'entry' | 'resources' | 'tape' | 'resumes'>;

/** Whether a call is of a kind that a batch can hold. Its limits must be no tighter than a batch's. */
export const isBatchable = ({ skill, entry, resources, tape, resumes }: Call): boolean =>
  (entry === undefined || entry.kind === 'skill') &&
  skill.manifest.sandbox !== false &&
  skill.manifest.webAssembly !== true &&
  resources.cpuMs >= BATCH_CPU_MS &&
  !tape &&
  !resumes;

/** Whether a call can join a batch, which also depends on the size of its input. */
export const fitsBatch = (request: RunRequest): boolean =>
  isBatchable(request) &&
  !refuseInput(request, Math.min(INPUT_BYTES_MAX, request.resources.inputBytes));

const ResultSchema = Type.Object(
  { value: Type.Unsafe<Json>({}), logs: Type.Array(Type.Object(LOG_LINE, closed)) },
  closed,
);
const areResults = fits(Type.Array(ResultSchema));

interface Member {
  readonly run: HostedRun;
  readonly frame: RunFrame;
}

type Phase =
  /** The batch has no host yet, or the policy is deciding on its calls. */
  | { readonly kind: 'forming' }
  | { readonly kind: 'sent'; readonly slot: HostSlot; readonly members: readonly Member[] }
  | { readonly kind: 'ended' };

export interface HostedBatchPorts {
  readonly clock: Clock;
  readonly timers: Timers;
}

export class HostedBatch implements HostJob {
  readonly request: RunRequest;
  /** Resolves with the calls that the batch should have finished and did not. */
  readonly report: Promise<readonly HostedRun[]>;
  #runs: readonly HostedRun[];
  readonly #ports: HostedBatchPorts;
  readonly #settle: (unfinished: readonly HostedRun[]) => void;
  #phase: Phase = { kind: 'forming' };
  #watchdog: HostWatchdog | undefined;

  /** All runs must satisfy `fitsBatch`. */
  constructor(first: HostedRun, others: readonly HostedRun[], ports: HostedBatchPorts) {
    const { promise, resolve } = Promise.withResolvers<readonly HostedRun[]>();
    this.report = promise;
    this.#settle = resolve;
    this.request = first.request;
    this.#runs = [first, ...others.filter(({ request }) => hasSameTerms(request, first.request))];
    this.#ports = ports;
  }

  get runs(): readonly HostedRun[] {
    return this.#runs;
  }

  get isComputing(): boolean {
    return this.#phase.kind !== 'ended';
  }

  async enter(slot: HostSlot): Promise<void> {
    const permitted: Member[] = [];
    const slotOf = (run: HostedRun): HostSlot => ({
      ...slot,
      send: (frame) => void (frame.kind === 'run' && permitted.push({ run, frame })),
      // A call that is abandoned needs no kill, because the batch ends soon anyway.
      endHost: () => undefined,
    });
    await Promise.all(this.#runs.map((run) => run.enter(slotOf(run))));
    if (this.#phase.kind === 'ended') return;
    const [first] = permitted;
    if (!first) return this.#end();
    const members = permitted.filter(({ frame }) => frame.log === first.frame.log);
    for (const member of permitted) if (!members.includes(member)) member.run.leaveHost();
    this.#runs = members.map(({ run }) => run);
    this.#phase = { kind: 'sent', slot, members };
    const frames = members.map(({ frame }) => frame);
    const frame = {
      ...first.frame,
      resources: { ...first.frame.resources, cpuMs: BATCH_CPU_MS },
      input: frames.map(({ input }) => input),
      calls: frames.map(({ seed, loadSeed, startWallMs }) => ({ seed, loadSeed, startWallMs })),
    };
    slot.send(frame, () => this.#watch(slot, frame));
  }

  #watch({ endHost, processorTimes }: HostSlot, { resources: limits, loadMs }: RunFrame): void {
    if (this.#phase.kind === 'ended') return;
    const { clock, timers } = this.#ports;
    const resources = { ...limits, cpuMs: limits.cpuMs + loadMs };
    const onEnd = (): void => endHost(KILLED);
    this.#watchdog = new HostWatchdog({ clock, timers, processorTimes, resources, onEnd });
  }

  receive(frame: HostFrame): string | undefined {
    if (this.#phase.kind !== 'sent') return 'a frame while no batch is active';
    const { slot, members } = this.#phase;
    if (frame.kind !== 'done' || frame.run !== slot.run) return 'a frame that ends no batch';
    const { ending } = frame;
    const results = ending.kind === 'value' ? ending.value : [];
    if (!areResults(results) || results.length > members.length)
      return 'results that do not match the batch';
    for (const [at, { run }] of members.slice(0, results.length).entries()) {
      const violation = complete(
        run,
        results[at] as CallResult,
        frame,
        frame.cpuMs / members.length,
      );
      if (violation) return violation;
    }
    this.#end();
    if (ending.kind !== 'value' || frame.isBroken) slot.endHost(KILLED);
    return undefined;
  }

  /** Each call meets the cause again when it runs alone, and reports it then. */
  readonly refuse = (): void => this.#end();
  readonly suspend = this.refuse;
  readonly hostEnded = this.refuse;

  #end(): void {
    if (this.#phase.kind === 'ended') return;
    this.#phase = { kind: 'ended' };
    this.#watchdog?.stop();
    for (const run of this.#runs) run.leaveHost();
    this.#settle(this.#runs.filter(({ isRunnable }) => isRunnable));
  }
}

type CallResult = Static<typeof ResultSchema>;

/** Gives a run the frames that it would have received alone. Returns a protocol violation, if any. */
function complete(
  run: HostedRun,
  { value, logs }: CallResult,
  done: DoneFrame,
  cpuMs: number,
): string | undefined {
  // The call was abandoned or halted meanwhile.
  if (!run.isComputing) return undefined;
  for (const line of logs) {
    const violation = run.receive({ kind: 'log', run: done.run, ...line }, 0);
    if (violation) return violation;
  }
  return run.receive({ ...done, cpuMs, ending: { kind: 'value', value } }, 0);
}

function hasSameTerms(one: RunRequest, other: RunRequest): boolean {
  const names = Object.keys(one.resources) as (keyof RunRequest['resources'])[];
  return (
    one.skill === other.skill &&
    one.mayReuseContext === other.mayReuseContext &&
    one.grants.log === other.grants.log &&
    names.every((name) => one.resources[name] === other.resources[name])
  );
}

/**
 * Runs that come to a group: each goes to the ready node with the fewest of them. One that was not accepted (the node drains, is full,
 * or closed the connection before the run began) goes to the next; while no node is ready it waits. One whose node ends goes on with the next
 * life of that node, and whoever waits for it hears all of it.
 */

import {
  failure,
  LIMITS,
  newRunId,
  type Ports,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
} from '../../contracts/index.ts';
import type { GroupOperator } from '../../ops/index.ts';
import { isTransient, type RunEvent } from '../../runs/index.ts';
import { isOwnOrder } from '../../sandbox/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import { ControlClient, type ControlRun, type RunAnswer } from './client.ts';

/** How long a run waits for a node that is ready: longer than a node takes to be replaced. */
const PATIENCE_MS = 30_000;
/** How long whoever follows a run waits for its node: one that ended too often is tried again a minute later. */
const BACK_MS = 90_000;
/** Of IDs that were chosen by who asked; the journals know of the older ones. */
const CHOSEN_MAX = 10_000;
/** Who was passed over may take the run a little later. */
const AGAIN_MS = 100;

type Attempt =
  | { readonly kind: 'over'; readonly answer: Result<RunAnswer> }
  | { readonly kind: 'not accepted'; readonly why: SkeinError };

export class GroupRuns {
  readonly #group: Pick<GroupOperator, 'nodes' | 'onChange'>;
  readonly #ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly #clientOf: (dataDir: string) => Pick<ControlClient, 'run' | 'follow'>;
  readonly #inFlight = new Map<string, number>();
  /** When each node was last given a run, as a number that grows. */
  readonly #given = new Map<string, number>();
  /** IDs that whoever asked has chosen: two who ask at once with the same one might be sent to two nodes. */
  readonly #chosen = new Set<RunId>();
  #runsGiven = 0;
  #waiting = 0;

  constructor(
    group: Pick<GroupOperator, 'nodes' | 'onChange'>,
    ports: Pick<Ports, 'clock' | 'timers' | 'random'>,
    clientOf: (dataDir: string) => Pick<ControlClient, 'run' | 'follow'> = (dataDir) =>
      new ControlClient(dataDir),
  ) {
    this.#group = group;
    this.#ports = ports;
    this.#clientOf = clientOf;
  }

  /** Runs that wait for a node. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Failures of its own: OVERLOADED when no node took the run in time, RUN_INTERRUPTED when its node ended and does not come back, RUN_CONFLICT. */
  async run(
    given: ControlRun,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    const { runId } = given;
    if (runId === undefined) return this.#give(given, onEvent, left);
    if (this.#chosen.has(runId))
      return failure('RUN_CONFLICT', { runId, state: 'begun', wish: 'begin' });
    this.#chosen.add(runId);
    let hasBegun = false;
    const hear = (event: RunEvent): void => {
      hasBegun = true;
      onEvent(event);
    };
    const answer = await this.#give(given, hear, left);
    const [oldest = runId] = this.#chosen;
    if (!hasBegun) this.#chosen.delete(runId);
    else if (this.#chosen.size > CHOSEN_MAX) this.#chosen.delete(oldest);
    return answer;
  }

  async #give(
    given: ControlRun,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    const request = { runId: newRunId(this.#ports.random), ...given };
    const untilMs = this.#ports.clock.monotonicMs() + PATIENCE_MS;
    let why: SkeinError | undefined;
    for (;;) {
      for (const passedOver = new Set<string>(); ; ) {
        const node = this.#next(passedOver);
        if (!node) break;
        const attempt = await this.#attempt(node, request, onEvent, left);
        if (attempt.kind === 'over') return attempt.answer;
        passedOver.add(node.name);
        why = attempt.why;
      }
      // Room on a disk does not come by waiting.
      if (why?.code === 'JOURNAL_UNAVAILABLE') return { ok: false, error: why };
      if (this.#ports.clock.monotonicMs() >= untilMs || this.#waiting >= LIMITS.groupWaitingRuns) {
        if (why?.code === 'OVERLOADED') return { ok: false, error: why };
        const reason = why?.message ?? 'no node of the group is ready';
        return failure('OVERLOADED', { reason });
      }
      await this.#change();
    }
  }

  #next(passedOver: ReadonlySet<string>) {
    const inFlight = ({ name }: { readonly name: string }) => this.#inFlight.get(name) ?? 0;
    // Of short runs there is mostly none under way: else the first would have them all.
    const given = (name: string): number => this.#given.get(name) ?? 0;
    // Who is in trouble may still say better than nobody why nothing runs.
    const troubles = ({ facts }: GroupNode) => Math.min(1, facts?.troubles.length ?? 0);
    const [best] = this.#group
      .nodes()
      .filter(({ state, name }) => state === 'ready' && !passedOver.has(name))
      .sort(
        (a, b) =>
          troubles(a) - troubles(b) || inFlight(a) - inFlight(b) || given(a.name) - given(b.name),
      );
    if (best) this.#given.set(best.name, ++this.#runsGiven);
    return best;
  }

  async #attempt(
    { name, dataDir }: { readonly name: string; readonly dataDir: string },
    request: ControlRun,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ): Promise<Attempt> {
    let told = 0;
    let runId: string | undefined;
    const hear = (event: RunEvent): void => {
      if (event.type === 'run.started') runId = event.runId;
      if (!isTransient(event)) told++;
      onEvent(event);
    };
    this.#count(name, 1);
    const client = this.#clientOf(dataDir);
    const answer = await this.#unlessSilent(
      { name, mayLeave: () => runId !== undefined },
      (tell) => client.run(request, tell, left),
      hear,
    );
    this.#count(name, -1);
    if (left?.aborted) return { kind: 'over', answer };
    const cut = interruption(answer) ?? (answer.ok ? undefined : runId);
    if (cut !== undefined) {
      const rejoined = await this.#rejoin(cut, told || undefined, onEvent, left);
      const isUnbegun = !rejoined.ok && rejoined.error.code === 'RUN_NOT_FOUND';
      return isUnbegun
        ? { kind: 'not accepted', why: rejoined.error }
        : { kind: 'over', answer: rejoined };
    }
    if (told > 0) return { kind: 'over', answer };
    const why = answer.ok ? refusal(answer.value.outcome) : answer.error;
    const isOver = why === undefined || (!answer.ok && !NOT_ASKED.has(why.code));
    return isOver ? { kind: 'over', answer } : { kind: 'not accepted', why };
  }

  /** A run that was begun, on whatever node has it. Failures: RUN_NOT_FOUND, RUN_INTERRUPTED. */
  async follow(
    runId: string,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    return this.#rejoin(runId, undefined, onEvent, left);
  }

  /**
   * A node that stands still may hold the connection for ever: whoever listens leaves it then, but not before the run has begun, which it might
   * do yet. Failure of its own: NODE_UNRESPONSIVE.
   */
  async #unlessSilent(
    { name, mayLeave }: { readonly name: string; readonly mayLeave: () => boolean },
    ask: (tell: (event: RunEvent) => void) => Promise<Result<RunAnswer>>,
    onEvent: (event: RunEvent) => void,
  ): Promise<Result<RunAnswer>> {
    const { promise, resolve } = Promise.withResolvers<Result<RunAnswer>>();
    const forget = this.#group.onChange(() => {
      const node = this.#group.nodes().find((each) => each.name === name);
      if (node?.state === 'unresponsive' && mayLeave())
        resolve(failure('NODE_UNRESPONSIVE', { endpoint: name, waitedMs: LIMITS.nodeSilentMs }));
    });
    let isLeft = false;
    const asked = ask((event) => {
      if (!isLeft) onEvent(event);
    });
    const answer = await Promise.race([asked, promise]);
    isLeft = true;
    forget();
    return answer;
  }

  /** Hears a run to its end, whichever node goes on with it. `told`: events that are known already; undefined: perhaps there is no such run. */
  async #rejoin(
    runId: string,
    told: number | undefined,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ): Promise<Result<RunAnswer>> {
    const { clock } = this.#ports;
    let known = told ?? 0;
    for (let untilMs = clock.monotonicMs() + BACK_MS; ; ) {
      let isAway = false;
      for (const { state, name, dataDir } of this.#group.nodes()) {
        let at = 0;
        const hear = (event: RunEvent): void => {
          if (isTransient(event)) return onEvent(event);
          if (++at <= known) return;
          known = at;
          untilMs = clock.monotonicMs() + BACK_MS;
          onEvent(event);
        };
        const client = this.#clientOf(dataDir);
        const sinceMs = clock.monotonicMs();
        const follow = (tell: typeof hear) => client.follow(runId, tell, left);
        const answer = READING.has(state)
          ? await this.#unlessSilent({ name, mayLeave: () => true }, follow, hear)
          : undefined;
        const isHere = answer && (answer.ok || answer.error.code !== 'RUN_NOT_FOUND');
        // Whoever carries it out may have had nothing to say for an hour.
        if (clock.monotonicMs() - sinceMs > AGAIN_MS) untilMs = clock.monotonicMs() + BACK_MS;
        if (isHere && !interruption(answer) && !isUnheard(answer)) return answer;
        isAway ||= !answer || Boolean(isHere);
      }
      if (!isAway && told === undefined) return failure('RUN_NOT_FOUND', { runId });
      const reason = 'its node ended and has not come back';
      if (left?.aborted || clock.monotonicMs() >= untilMs)
        return failure('RUN_INTERRUPTED', { runId, reason });
      await this.#change();
    }
  }

  #count(name: string, by: 1 | -1): void {
    this.#inFlight.set(name, (this.#inFlight.get(name) ?? 0) + by);
  }

  /** Settles when a node changes, at the latest after AGAIN_MS. */
  async #change(): Promise<void> {
    this.#waiting++;
    await new Promise<void>((resolve) => {
      const timer = this.#ports.timers.after(AGAIN_MS, () => finish());
      const forget = this.#group.onChange(() => finish());
      const finish = (): void => {
        timer.cancel();
        forget();
        resolve();
      };
    });
    this.#waiting--;
  }
}

/** Why a node did not begin the run, if it did not. */
function refusal(outcome: StructuredOutcome): SkeinError | undefined {
  if (outcome.ok || outcome.attempts > 0) return undefined;
  const { code } = outcome.error;
  return REFUSALS.has(code) || isOfOneNode(outcome.error) ? outcome.error : undefined;
}

/** Of a node that began nothing. */
const REFUSALS: ReadonlySet<string> = new Set([
  'NODE_DRAINING',
  'OVERLOADED',
  'JOURNAL_UNAVAILABLE',
]);
/** The run never came to the node. */
const NOT_ASKED: ReadonlySet<string> = new Set(['NODE_UNREACHABLE', 'NODE_UNRESPONSIVE']);

/** Halted alone: the others may take it. */
function isOfOneNode({ code, details }: SkeinError): boolean {
  if (code !== 'HALTED') return false;
  const { scope, order } = details as { readonly scope?: unknown; readonly order?: unknown };
  return String(scope).startsWith('node ') || isOwnOrder(String(order));
}

/** The ID of a run that is not over, though its node says no more of it. */
function interruption(answer: Result<RunAnswer>): string | undefined {
  const error = answer.ok
    ? answer.value.outcome.ok
      ? undefined
      : answer.value.outcome.error
    : answer.error;
  return error?.code === 'RUN_INTERRUPTED'
    ? (error as SkeinError<'RUN_INTERRUPTED'>).details.runId
    : undefined;
}

/** It says nothing of the run: its node may be starting or ending. */
const isUnheard = (answer: Result<RunAnswer>): boolean =>
  !answer.ok &&
  answer.error.code !== 'STORE_UNAVAILABLE' &&
  (answer.error.retryable || NOT_ASKED.has(answer.error.code));
const READING: ReadonlySet<GroupNode['state']> = new Set(['ready', 'draining', 'drained']);

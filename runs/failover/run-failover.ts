/**
 * Who goes on with the runs of a node that is gone. Each node has a lease on its own name; when it runs out, another takes it and the runs with
 * it, and gives both back when the node has returned. One lease a node, however many runs it has.
 */

import type { MemberReport } from '../../cluster/index.ts';
import { candidatesAmong, Ownership } from '../../cluster/index.ts';
import {
  type Journal,
  type NodeId,
  type Ports,
  type Result,
  type RunId,
  type SharedState,
  type SkeinError,
  within,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Contents } from '../../store/index.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import type { RunControl } from '../engine/run-control.ts';
import { SharedRuns, type Unheard } from './run-replication.ts';

export interface RunHomesParts {
  readonly system: ActorSystem;
  readonly ports: Ports & { readonly endedRunsMax?: number };
  readonly journal: Journal;
  readonly contents: Contents;
  readonly members: () => readonly MemberReport[];
  readonly runs: () => NodeRuns;
  /** Runs of this node's own journal that have no end, and those of them that do not wait. */
  readonly open: () => Promise<readonly { readonly run: RunId; readonly node: NodeId }[]>;
  readonly unfinished: () => Promise<readonly RunId[]>;
  /** Of all runs, wherever they are. */
  readonly control: () => Pick<RunControl, 'cancel' | 'signal'>;
  readonly openState: () => Promise<Result<SharedState>>;
  /** Learns what other nodes have done with what people approve here. */
  readonly hearApprovals: () => Promise<void>;
  /** Whether this node may go on with runs of others: one that ends may not. */
  readonly takesWork: () => boolean;
  /** Whether a node answers, whatever the others have heard of it. */
  readonly answers: (node: NodeId) => Promise<boolean>;
}

/** A node that is gone is noticed within 5.5 s, and its runs go on a moment later. */
const TERMS = { ttlMs: 5_000, stopMs: 500 };
const PATIENCE = { patienceMs: 500, handOverAfterMs: 5_000 };
/** How often a home is looked at that this node stands in for: its node may still have been there, or have come and gone. */
const LOOK_EVERY_MS = 1_000;
const AGAIN_MS = 2_000;
/** How often it is asked how much room there is for records of runs; the last of it is for those that have begun. */
const ROOM_EVERY_MS = 5_000;
const ROOM_MIN = 0.1;
const TELL_TRIES = 15;
/** A start does not wait longer for the shared state; nor one that has lost runs, which the others may know. */
const START_MS = 3_000;
const RECOVERY_MS = 60_000;
/** For what is still to be shared when the node ends. */
const SETTLE_MS = 2_000;

export class RunHomes {
  readonly #parts: RunHomesParts;
  #shared: SharedRuns | undefined;
  #ownership: Ownership | undefined;
  #state: SharedState | undefined;
  #endHomes: () => void = () => undefined;
  #hasRoom = true;
  #isClosed = false;

  constructor(parts: RunHomesParts) {
    this.#parts = parts;
  }

  /** Undefined until it is known which runs of earlier lives others have gone on with. */
  readonly shared = (): SharedRuns | undefined => this.#shared;

  /**
   * Goes on with what earlier lives of this node have left, but for what another node has taken over: that comes back by and by. Which that is
   * the shared state alone knows, so nothing goes on before it was read. `damage`: the journal has lost its end; what the others do not know is
   * given up. Settles when that is done, or takes long.
   */
  async open(damage?: SkeinError): Promise<void> {
    await within(this.#parts.ports.timers, damage ? RECOVERY_MS : START_MS, this.#open(damage));
  }

  /** Whether the cluster can keep the record of one more run. */
  readonly hasRoom = (): boolean => this.#hasRoom || this.#parts.members().length < 2;

  /** Other nodes have come or gone. */
  reconsider(): void {
    this.#ownership?.reconsider();
    this.#parts.runs().share();
  }

  /** The others may take over at once what this node leaves behind. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#endHomes();
    const { timers } = this.#parts.ports;
    if (this.#shared) await within(timers, SETTLE_MS, this.#shared.settled());
    await this.#ownership?.close();
    this.#shared?.close();
    await this.#state?.close();
  }

  async #open(damage: SkeinError | undefined): Promise<void> {
    const { system, ports, journal, contents, members } = this.#parts;
    const { node, log } = system;
    const opened = await this.#parts.openState();
    if (!opened.ok && !this.#isClosed) ports.timers.after(AGAIN_MS, () => void this.#open(damage));
    if (!opened.ok) return;
    const state = opened.value;
    if (this.#isClosed) return state.close();
    this.#state = state;
    const isNeeded = (): boolean => members().length > 1;
    const shared = new SharedRuns({
      state,
      node,
      journal,
      contents,
      isNeeded,
      timers: ports.timers,
      random: ports.random,
      endedRunsMax: ports.endedRunsMax,
    });
    await this.#recall(shared, damage);
    if (this.#isClosed) return;
    const ownership = Ownership.open({
      state,
      ports,
      log,
      node,
      kind: 'runs',
      hasHomes: true,
      candidates: () => candidatesAmong(members()),
      terms: TERMS,
      ...PATIENCE,
      activate: (home) => this.#standFor(home as NodeId, shared),
    });
    if (!ownership.ok) return;
    this.#ownership = ownership.value;
    this.#endHomes = shared.homes((home) => void ownership.value.claim(home));
  }

  async #recall(shared: SharedRuns, damage: SkeinError | undefined): Promise<void> {
    const { system } = this.#parts;
    const runs = this.#parts.runs();
    const recalled = new Set<RunId>();
    const hear = (some: readonly RunId[]) => {
      for (const run of some) recalled.add(run);
    };
    const logs = shared.logsOf(system.node);
    this.#endHomes = () => logs.close();
    do await logs.whole();
    while (!this.#isClosed && !(await shared.recall(logs, hear)));
    const unheard = await shared.unheard(logs);
    logs.close();
    if (this.#isClosed) return;
    for (const run of new Set(unheard.map((word) => word.run)))
      await runs.note(run, { type: 'run.moved' }, false);
    // What stands here of those is old, and is not to wake. Runs of other homes come back with their home, if they do.
    const lost: { readonly run: RunId }[] = [];
    for (const { run, node } of await this.#parts.open()) {
      if (runs.known(run)) continue;
      if (node !== system.node || shared.elsewhere.has(run))
        await runs.note(run, { type: 'run.moved' }, false);
      else if (damage && !recalled.has(run)) lost.push({ run });
    }
    if (damage) await runs.giveUpAll(lost, damage);
    this.#shared = shared;
    void this.#lookForRoom();
    void this.#tellAgain(unheard);
    runs.share();
    await this.#parts.hearApprovals();
    runs.resume(await this.#parts.unfinished());
    await runs.wakeDue();
  }

  async #lookForRoom(): Promise<void> {
    if (this.#isClosed) return;
    const room = await this.#state?.room();
    // What cannot be asked now is as it was.
    if (room?.ok) this.#hasRoom = room.value > ROOM_MIN;
    this.#parts.ports.timers.after(ROOM_EVERY_MS, () => void this.#lookForRoom());
  }

  /** While the other nodes are not there yet it is tried again. */
  async #tellAgain(unheard: readonly Unheard[], triesLeft = TELL_TRIES): Promise<void> {
    const { system, ports, control } = this.#parts;
    const left: Unheard[] = [];
    for (const word of unheard) {
      const { run, signal } = word;
      const told = signal
        ? await control().signal(run, signal.name, signal)
        : await control().cancel(run, 'who cancelled it before');
      const isLater = !told.ok && told.error.code !== 'RUN_CONFLICT' && triesLeft > 0;
      const said = signal ? `the signal ${signal.name}` : 'that it is cancelled';
      if (isLater) left.push(word);
      else if (told.ok)
        system.log.warn('a run hears late what people had said to it', { run, said });
      else
        system.log.error('a run never heard what people had said to it', {
          run,
          said,
          error: told.error,
        });
    }
    if (left.length === 0 || this.#isClosed) return;
    ports.timers.after(AGAIN_MS, () => void this.#tellAgain(left, triesLeft - 1));
  }

  /** Carries out the runs of a home, its own or that of a node that is gone. @returns what gives them back */
  async #standFor(home: NodeId, shared: SharedRuns): Promise<() => Promise<void>> {
    const { system, ports, runs, members } = this.#parts;
    const isOwn = home === system.node;
    const logs = shared.logsOf(home);
    let isOver = false;
    // A home that is back, or has only just joined, runs what it has itself, and is given back in a moment. One that drains does not.
    const isAway = () =>
      candidatesAmong(members()).every(({ node, weight }) => node !== home || weight === 0);
    let count = 0;
    const goOn = (adopted: readonly RunId[]): void => {
      if (isOver) for (const run of adopted) shared.release(run);
      else runs().resume(adopted);
      count += isOver ? 0 : adopted.length;
    };
    let seen = -1;
    let knowsEnds = false;
    const adopt = async (): Promise<boolean> => {
      const all = logs.all();
      if (isOwn) return shared.adopt(home, all, goOn);
      if (!this.#parts.takesWork() || !isAway()) return false;
      // It may have come back, and gone on with its runs, before anybody has heard of it. What it writes from here on bars this node from the run.
      const isIdle = all?.every((log) => log.isOver);
      if (!isIdle && (await this.#parts.answers(home))) return false;
      return shared.adopt(home, all, goOn);
    };
    const look = async (): Promise<void> => {
      // It may have had its home before, and could not say so for a while.
      if (isOwn) await runs().leave(shared.overtaken(logs));
      const { changes } = logs;
      const isWhole = seen === changes || (await adopt());
      if (isWhole) seen = changes;
      if (count > 0 && !isOwn)
        system.log.info('goes on with runs of a node that is gone', { home, runs: count });
      count = 0;
      // Once, and after what has no end.
      if (!isOwn && isWhole && !knowsEnds) await shared.remember(home, logs.all());
      knowsEnds ||= isWhole;
      if (isOver || this.#isClosed) return;
      if (isOwn && isWhole) logs.close();
      else ports.timers.after(LOOK_EVERY_MS, look);
    };
    void logs.whole().then(look);
    return async () => {
      isOver = true;
      logs.close();
      // What a node has itself it keeps, also while it cannot say so: NATS may be away. Should another have gone on with a run, its next
      // write is refused. Only one that drains gives its runs to others; when it ends they go on with its next life, or with whoever takes its home.
      if (!isOwn || (isAway() && !this.#isClosed)) await runs().leave(shared.runsOf(home));
    };
  }
}

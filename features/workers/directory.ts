/**
 * Knows the workers of all hubs. Workers are not in gossip: a node follows the roster of each member
 * instead, and only once it has a call for a worker.
 */
import { NodeLossWatcher } from '../../actors/index.ts';
import { isGone, type MemberReport } from '../../cluster/index.ts';
import { type NodeId, sleep, type TimerHandle } from '../../contracts/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import { type ReadAccounts, statementsOf } from './earnings.ts';
import type { HubAccess } from './hub.ts';
import type { ConnectedWorker, Statement } from './protocol.ts';
import { type MemberParts, RemoteHub } from './remote-hub.ts';

export interface DirectoryParts extends MemberParts {
  readonly members: () => readonly MemberReport[];
}

const NEW_MEMBERS_MS = 1_000;
/** A member of an earlier release has no hub, and never answers with a roster. */
const RETRY = { minMs: 250, maxMs: 30_000, jitterRatio: 0.2 };

export class Directory {
  readonly #parts: DirectoryParts;
  readonly #losses = new NodeLossWatcher();
  /** The rosters that are being followed, by member. */
  readonly #followed = new Map<NodeId, { workers: readonly ConnectedWorker[] }>();
  #onChange: ((workers: readonly ConnectedWorker[]) => void) | undefined;
  #timer: TimerHandle | undefined;

  constructor(parts: DirectoryParts) {
    this.#parts = parts;
  }

  hubOf(member: NodeId): HubAccess {
    const { system, hub } = this.#parts;
    return member === system.node ? hub : new RemoteHub(system, member, this.#losses);
  }

  /** Asks every hub for its workers. A member that does not answer is left out. */
  async list(): Promise<readonly ConnectedWorker[]> {
    const rosters = await Promise.all(this.#hubs().map((member) => this.hubOf(member).roster('')));
    return newestOf(rosters.flatMap((roster) => roster?.workers ?? []));
  }

  /** Asks every member what the workers have in its ledger. Returns statements in the same order. */
  statementsOf(workers: readonly NodeId[]): Promise<readonly Statement[]> {
    const { system, accounts, members } = this.#parts;
    const ledgerOf = (member: NodeId): ReadAccounts =>
      member === system.node
        ? accounts
        : (some) => new RemoteHub(system, member, this.#losses).accounts(some);
    // A stopped member still owes its workers, so its ledger counts as unread.
    const stopped = members()
      .filter(isGone)
      .map(() => async () => undefined);
    return statementsOf(workers, [...this.#hubs().map(ledgerOf), ...stopped]);
  }

  /** Calls `onChange` with all workers whenever they change. Only the first call has an effect. */
  follow(onChange: (workers: readonly ConnectedWorker[]) => void): void {
    if (this.#onChange) return;
    this.#onChange = onChange;
    this.#followNewMembers();
  }

  #followNewMembers(): void {
    for (const member of this.#hubs()) if (!this.#followed.has(member)) void this.#follow(member);
    this.#timer = this.#parts.system.timers.after(NEW_MEMBERS_MS, () => this.#followNewMembers());
  }

  memberGone(member: NodeId): void {
    if (this.#followed.delete(member)) this.#publish();
    this.#losses.lost(member, 'the node has died, left or restarted');
  }

  close(): void {
    this.#timer?.cancel();
    this.#followed.clear();
  }

  #hubs(): readonly NodeId[] {
    const { system, members } = this.#parts;
    const others = members().flatMap((member) => (isGone(member) ? [] : member.node));
    return [...new Set([system.node, ...others])];
  }

  async #follow(member: NodeId): Promise<void> {
    const { timers, random } = this.#parts.system;
    const entry = { workers: [] as readonly ConnectedWorker[] };
    this.#followed.set(member, entry);
    for (let version = '', failures = 0; this.#followed.get(member) === entry;) {
      const roster = await this.hubOf(member).roster(version);
      if (version !== (roster?.version ?? '')) {
        version = roster?.version ?? '';
        entry.workers = roster?.workers ?? [];
        this.#publish();
      }
      failures = roster ? 0 : failures + 1;
      if (failures > 0) await sleep(timers, backoffDelayMs(RETRY, failures, random));
    }
  }

  #publish(): void {
    this.#onChange?.(newestOf([...this.#followed.values()].flatMap(({ workers }) => workers)));
  }
}

/**
 * Returns each worker once, in the order of arrival. A worker that has moved to another hub stays on
 * its old roster until that hub notices.
 */
export function newestOf(workers: readonly ConnectedWorker[]): readonly ConnectedWorker[] {
  const oldestFirst = workers.toSorted(
    (a, b) => a.connectedAtMs - b.connectedAtMs || a.hub.localeCompare(b.hub),
  );
  return [...new Map(oldestFirst.map((worker) => [worker.node, worker])).values()];
}

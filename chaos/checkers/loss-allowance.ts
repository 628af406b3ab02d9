/**
 * Decides which runs are outside the guarantee. A run is, only if the server has lost acknowledged
 * events of it that a node had acted on, and before they were logged again every node that had them
 * lost its disk or its lease.
 */
import { type Fact, nodeOf } from '../facts/fact.ts';

interface Copies {
  /** The number of events that the cluster has, and the most that any journal has had. */
  stored: number;
  journaled: number;
  /** The number of events in each node's journal. */
  readonly nodes: Map<string, number>;
  /** A full disk refused events, so a node may have acted on some that no journal has. */
  hasUncached: boolean;
  /** Set once the server has lost events: the nodes that have been without a lease since. */
  away: Set<string> | undefined;
}

const RUN_STREAMS = 'run/';

export class LossAllowance {
  readonly #runs = new Map<string, Copies>();
  readonly #away = new Set<string>();
  readonly #allowed = new Set<string>();
  readonly #clients = new Map<string, string>();

  /** Returns whether the run may be lost, repeated or changed. */
  covers(runId: string): boolean {
    return this.#allowed.has(runId);
  }

  /** Like `covers`, for the run that a client's request started. */
  coversClient(client: string): boolean {
    return this.covers(this.#clients.get(client) ?? '');
  }

  observe(fact: Fact): void {
    switch (fact.kind) {
      case 'run logged': {
        const run = this.#of(fact.runId);
        if (fact.client !== undefined) this.#clients.set(fact.client, fact.runId);
        if (fact.after === run.stored) run.stored += fact.types.length;
        return;
      }
      case 'run deleted':
        this.#of(fact.runId).stored = 0;
        return;
      case 'run lost events': {
        const run = this.#of(fact.runId);
        if (run.stored >= run.journaled || !run.away) run.away = new Set(this.#away);
        run.stored = fact.left;
        if (run.hasUncached) this.#allowed.add(fact.runId);
        return this.#judge(fact.runId, run);
      }
      case 'journaled':
      case 'journal found': {
        if (!fact.stream.startsWith(RUN_STREAMS)) return;
        const runId = fact.stream.slice(RUN_STREAMS.length);
        const run = this.#of(runId);
        run.nodes.set(nodeOf(fact.node), fact.streamSequence);
        run.journaled = Math.max(run.journaled, fact.streamSequence);
        // A journal is read from its first event, so a copy is only complete at the end.
        return fact.kind === 'journaled' ? this.#judge(runId, run, true) : undefined;
      }
      case 'journal refused':
        if (fact.stream.startsWith(RUN_STREAMS))
          this.#of(fact.stream.slice(RUN_STREAMS.length)).hasUncached = true;
        return;
      case 'disk wiped':
      case 'disk damage':
        for (const run of this.#runs.values()) run.nodes.delete(fact.node);
        return this.#judgeAll();
      case 'node lease':
        if (fact.isHeld) return void this.#away.delete(fact.node);
        this.#away.add(fact.node);
        for (const run of this.#runs.values()) run.away?.add(fact.node);
        return this.#judgeAll();
    }
  }

  #judgeAll(): void {
    for (const [runId, run] of this.#runs) this.#judge(runId, run);
  }

  /** `onlyIfAway` spares a copy that is being written, and is therefore short for a moment. */
  #judge(runId: string, { stored, journaled, nodes, away }: Copies, onlyIfAway = false): void {
    if (!away || stored >= journaled) return;
    const holders = [...nodes].filter(([, length]) => length >= journaled);
    if (onlyIfAway && holders.length === 0) return;
    if (holders.every(([node]) => away.has(node))) this.#allowed.add(runId);
  }

  #of(runId: string): Copies {
    const run = this.#runs.get(runId) ?? {
      stored: 0,
      journaled: 0,
      nodes: new Map(),
      hasUncached: false,
      away: undefined,
    };
    this.#runs.set(runId, run);
    return run;
  }
}

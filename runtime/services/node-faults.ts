/**
 * Faults that people inject into this node to see what it does. Whoever does so renews them each second: without a word for
 * `FAULT_LEASE_MS` they end. They are refused while somebody has barred them, which a file in the data directory says.
 */

import fs from 'node:fs';
import { join } from 'node:path';
import {
  type Blow,
  canonicalJson,
  DEFAULT_TENANT,
  type FaultHits,
  failure,
  type Journal,
  type Json,
  type NodeId,
  type Result,
  type StandingFaults,
  success,
} from '../../contracts/index.ts';
import {
  activeFaults,
  describeActiveFaults,
  faultHit,
  faultHits,
  NO_FAULTS,
  setActiveFaults,
  strike,
} from '../../host/index.ts';
import type { ActorSystem, AskResult } from '../../kernel/index.ts';
import type { PolicyRefs } from '../../sandbox/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { auditTo } from '../policy/audit-operator.ts';
import { judgePerson } from '../policy/authorize-operator.ts';

/** A machine with much to do may be that late. */
export const FAULT_LEASE_MS = 5_000;
/** In the data directory of a node that takes no faults; it holds who barred them. */
export const FAULTS_BARRED_FILE = 'faults-barred';

/** What is to be wrong with a node from now on, in the place of what was. */
export interface FaultWish {
  readonly by: string;
  /** While one renews its faults, others are refused. */
  readonly experiment?: string;
  /** Of what an experiment says, from 1: a node that is busy may hear it in another order. */
  readonly sequence?: number;
  /** It says no more. */
  readonly isOver?: boolean;
  /** All that the experiment is going to do, for the policy of the node. Default: what it does here. */
  readonly intent?: FaultIntent;
  /** What is about to be done to its process, which could not say so afterwards. */
  readonly announces?: string;
  readonly faults: StandingFaults;
  /** What happens now, once. */
  readonly blows?: readonly Blow[];
}

/** How far an experiment reaches. */
export interface FaultIntent {
  /** Their names, as `disk-full`. */
  readonly faults: readonly string[];
  /** That it touches. */
  readonly nodes: number;
  readonly forMs: number;
}

/** How another node took a question. */
export interface Reached {
  readonly node: NodeId;
  readonly answer: AskResult<unknown>['kind'];
  readonly elapsedMs: number;
}

/** That was heard last. */
let last = { experiment: '', sequence: 0 };
let deniedLast = '';
/** Who has the faults of this process now. */
let holder:
  | { readonly by: string; readonly experiment: string; readonly untilMs: number }
  | undefined;

export class NodeFaults {
  readonly #dataDir: string;
  readonly #system: ActorSystem;
  readonly #journal: Journal;
  readonly #policy: PolicyRefs;

  constructor(dataDir: string, system: ActorSystem, journal: Journal, policy: PolicyRefs) {
    this.#dataDir = dataDir;
    this.#system = system;
    this.#journal = journal;
    this.#policy = policy;
  }

  /** Until it is said again, for FAULT_LEASE_MS at most. @returns what faults have done here since the node began. Failures: FAULTS_BARRED, FAULTS_UNDER_WAY, POLICY_DENIED, ARGUMENT_INVALID (it has no such actor). */
  async inject(wish: FaultWish): Promise<Result<FaultHits>> {
    const { by, experiment = '', sequence = 0, isOver, faults, announces, blows = [] } = wish;
    const barredBy = this.#barredBy();
    if (barredBy !== undefined) {
      holder = undefined;
      this.#stand(NO_FAULTS, barredBy);
      return failure('FAULTS_BARRED', { by: barredBy });
    }
    // Whatever the policy says by now, faults may end.
    const isEnd = isOver === true && isNone(faults) && blows.length === 0;
    if (!isEnd && (experiment === '' || experiment !== last.experiment)) {
      const denied = await this.#judge(wish);
      if (denied) return denied;
    }
    const nowMs = this.#system.clock.monotonicMs();
    if (holder && holder.experiment !== experiment && nowMs < holder.untilMs)
      return failure('FAULTS_UNDER_WAY', { by: holder.by });
    // What was said later holds.
    if (experiment !== '' && last.experiment === experiment && sequence <= last.sequence)
      return success(faultHits());
    const aimed = this.#aim(blows);
    if (!aimed.ok) return aimed;
    last = { experiment, sequence };
    holder = isOver ? undefined : { by, experiment, untilMs: nowMs + FAULT_LEASE_MS };
    this.#stand(faults, by);
    // It may be the last that it says.
    if (announces !== undefined) await this.#note('faults.struck', { by, what: announces });
    for (const blow of aimed.value) {
      void this.#note('faults.struck', { by, ...blow });
      if (blow.kind !== 'kill-actor') strike(blow, this.#system.random.next());
      else if (treeOf(this.#system).kill(blow.actor)) faultHit('system actors killed');
    }
    return success(faultHits());
  }

  /** For people who look at the node; empty: nothing is wrong on purpose. */
  warnings(): readonly string[] {
    const what = describeActiveFaults();
    if (what.length > 0) return [`faults are injected into ${what.join(', ')}`];
    // Others may be broken, which could not say so.
    const isHeld = holder && this.#system.clock.monotonicMs() < holder.untilMs;
    return isHeld ? [`${holder?.by} experiments with faults here`] : [];
  }

  /** Asks nodes for a sign of life, as any actor asks another. */
  async reach(nodes: readonly NodeId[], timeoutMs: number): Promise<Result<readonly Reached[]>> {
    const { clock } = this.#system;
    const ask = async (node: NodeId): Promise<Reached> => {
      const begunMs = clock.monotonicMs();
      const ref = this.#system.refAt(`skein://${node}/main/root/runs`);
      const answered = ref.ok && (await this.#system.ask(ref.value, 'here', null, { timeoutMs }));
      const elapsedMs = clock.monotonicMs() - begunMs;
      return { node, answer: answered ? answered.kind : 'not-delivered', elapsedMs };
    };
    return success(await Promise.all(nodes.map(ask)));
  }

  /** Names the actor of each blow that leaves it open, and refuses all blows if one names an actor that this node lacks. */
  #aim(blows: readonly Blow[]): Result<readonly Required<Blow>[]> {
    const aimed: Required<Blow>[] = [];
    for (const blow of blows) {
      if (blow.kind !== 'kill-actor') {
        aimed.push(blow);
        continue;
      }
      const names = treeOf(this.#system).names();
      const actor =
        blow.actor ?? names[Math.floor(this.#system.random.next() * names.length)] ?? '';
      if (!names.includes(actor)) {
        const expected = `an actor of node ${this.#system.node}: ${names.join(', ')}`;
        return failure('ARGUMENT_INVALID', { argument: 'actor', found: actor, expected });
      }
      aimed.push({ kind: blow.kind, actor });
    }
    return success(aimed);
  }

  /** @returns why the policy of this node does not let them do it */
  async #judge({
    by,
    faults,
    intent,
    experiment = '',
    blows = [],
  }: FaultWish): Promise<Result<never> | undefined> {
    const standing = isNone(faults) ? [] : Object.keys(Object(broken(faults)));
    const names = [...standing, ...blows.map(({ kind }) => kind)];
    if (!intent && names.length === 0) return undefined;
    const here = { faults: names, nodes: 1, forMs: FAULT_LEASE_MS };
    const { node } = this.#system;
    const judged = await judgePerson(this.#system, this.#policy, {
      action: 'fault.inject',
      resource: { type: 'Node', id: node },
      attributes: { ...(intent ?? here) },
      by,
      tenant: DEFAULT_TENANT,
    });
    if (judged.ok) return undefined;
    // Whoever asks says it again each second.
    if (experiment === '' || experiment !== deniedLast)
      void this.#note('faults.denied', { by, reason: judged.error.message });
    deniedLast = experiment;
    return judged;
  }

  #stand(faults: StandingFaults, by: string): void {
    const isNews = nameOf(faults) !== nameOf(activeFaults());
    if (isNews) void this.#note('faults.changed', { by, faults: broken(faults) });
    // A main thread that stands still is not told again.
    const stillMs = Math.max(0, ...faults.hung.map(({ forMs }) => forMs));
    setActiveFaults(isNone(faults) ? NO_FAULTS : faults, FAULT_LEASE_MS + stillMs);
  }

  #note(
    type: 'faults.changed' | 'faults.struck' | 'faults.denied',
    body: Json & object,
  ): Promise<void> {
    const { log } = this.#system;
    const isEnd = (body as { readonly faults?: Json }).faults === 'none';
    const what = isEnd
      ? 'faults that were injected have ended'
      : type === 'faults.denied'
        ? 'the policy denies faults on purpose'
        : 'faults are injected on purpose';
    log.warn(what, { ...body });
    return auditTo(this.#journal, log)({ type, body });
  }

  #barredBy(): string | undefined {
    try {
      const by = fs.readFileSync(join(this.#dataDir, FAULTS_BARRED_FILE), 'utf8').trim();
      // On a full disk there was no room for the name.
      return by || 'somebody';
    } catch {
      return undefined;
    }
  }
}

/** Threads stand still for less and less: that is no news. */
const nameOf = (faults: StandingFaults): string =>
  canonicalJson({ ...faults, hung: faults.hung.map(({ thread }) => thread) });

const isNone = (faults: StandingFaults): boolean => broken(faults) === 'none';

/** Without what is well. */
function broken(faults: StandingFaults): Json {
  const left = Object.entries(faults).filter(
    ([name, value]) =>
      canonicalJson(value) !== canonicalJson(NO_FAULTS[name as keyof StandingFaults]),
  );
  return left.length === 0 ? 'none' : (Object.fromEntries(left) as Json);
}

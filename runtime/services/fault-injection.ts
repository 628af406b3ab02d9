/**
 * Applies the faults that a live experiment injects into this node. The experiment renews them
 * every second, and they end after `FAULT_LEASE_MS` without a renewal. A file in the data directory
 * blocks all injection.
 */

import fs from 'node:fs';
import { resolve } from 'node:path';
import { ApplicationFaults } from '../../actors/index.ts';
import {
  type ActiveFaults,
  applicationHitName,
  canonicalJson,
  DEFAULT_TENANT,
  type FaultHits,
  failure,
  type Journal,
  type Json,
  type KillFault,
  type NodeId,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import {
  activeFaults,
  describeActiveFaults,
  faultHit,
  faultHits,
  injectKill,
  NO_FAULTS,
  onFaults,
  setActiveFaults,
} from '../../host/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { PolicyRefs } from '../../sandbox/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { auditTo } from '../policy/audit-operator.ts';
import { authorizeOperator } from '../policy/authorize-operator.ts';
import type { ProbeResult, ProcessFault } from './fault-requests.ts';
import { PROCESS_FAULT_TEXT, ProcessFaults } from './process-faults.ts';
import { TurnTally } from './turn-tally.ts';

/** Long enough for a renewal from a heavily loaded machine. */
export const FAULT_LEASE_MS = 5_000;
/** The file that blocks fault injection. It holds the name of the user who created it. */
export const FAULTS_BARRED_FILE = 'faults-barred';

/** The faults that replace the node's current ones. */
export interface FaultRequest {
  readonly by: string;
  /** The experiment's ID. While one experiment renews its faults, others are refused. */
  readonly experiment?: string;
  /**
   * The number of this request within its experiment, from 1. A busy node may receive requests out
   * of order.
   */
  readonly sequence?: number;
  /** Whether this is the experiment's last request. */
  readonly isOver?: boolean;
  /**
   * Everything that the experiment will do, for the policy decision. Default: this request's
   * faults.
   */
  readonly intent?: FaultIntent;
  /**
   * A fault that is about to stop the process, recorded in advance because the node cannot do so
   * afterwards.
   */
  readonly announces?: string;
  readonly faults: ActiveFaults;
  /** One-time faults to apply now. */
  readonly blows?: readonly KillFault[];
}

/** The scope of an experiment. */
export interface FaultIntent {
  /** The fault names, such as `disk-full`. */
  readonly faults: readonly string[];
  /** The number of affected nodes. */
  readonly nodes: number;
  readonly forMs: number;
}

/** The last request that was applied. */
let last = { experiment: '', sequence: 0 };
let deniedLast = '';
/** The experiment that currently holds this process's fault lease. */
let holder:
  | { readonly by: string; readonly experiment: string; readonly untilMs: number }
  | undefined;

export class NodeFaults {
  /** @internal */
  readonly application: ApplicationFaults;
  /** @internal */
  readonly turns: TurnTally;
  /** Set while the application's faults follow the lease. */
  #leased: (() => void)[] | undefined;
  /** Undefined on a node without a data directory, which keeps `#barredInMemory` instead. */
  readonly #barredFile: string | undefined;
  #barredInMemory: string | undefined;
  readonly #process: ProcessFaults;
  readonly #system: ActorSystem;
  readonly #journal: Journal;
  readonly #policy: PolicyRefs;

  constructor(dataDir: string, system: ActorSystem, journal: Journal, policy: PolicyRefs) {
    this.#barredFile = dataDir === 'memory' ? undefined : resolve(dataDir, FAULTS_BARRED_FILE);
    this.#process = new ProcessFaults(system.timers, this.#barredFile);
    this.application = new ApplicationFaults(system);
    this.turns = new TurnTally(system.clock);
    this.#system = system;
    this.#journal = journal;
    this.#policy = policy;
  }

  /**
   * Applies faults until the next request, for at most FAULT_LEASE_MS, and returns how often faults
   * have taken effect since the node started. Fails with FAULTS_BARRED, FAULTS_UNDER_WAY,
   * POLICY_DENIED, or ARGUMENT_INVALID for an unknown actor.
   */
  async inject(request: FaultRequest): Promise<Result<FaultHits>> {
    const { by, experiment = '', sequence = 0, isOver, faults, announces, blows = [] } = request;
    const barred = this.#refuseIfBarred();
    if (barred) return barred;
    // Ending faults is always allowed, even if the policy has changed.
    const isEnd = isOver === true && isNone(faults) && blows.length === 0;
    if (!isEnd && (experiment === '' || experiment !== last.experiment)) {
      const denied = await this.#authorize(request);
      if (denied) return denied;
    }
    const refused = this.#refuseIfBarred() ?? this.#refuseIfHeld(experiment);
    if (refused) return refused;
    const nowMs = this.#system.clock.monotonicMs();
    // A request that arrives after a later one is ignored.
    if (experiment !== '' && last.experiment === experiment && sequence <= last.sequence)
      return success(faultHits());
    const aimed = this.#chooseTargets(blows);
    if (!aimed.ok) return aimed;
    last = { experiment, sequence };
    holder = isOver ? undefined : { by, experiment, untilMs: nowMs + FAULT_LEASE_MS };
    this.#apply(faults, by);
    if (isOver) this.#process.end();
    else this.#process.renew();
    // The process may not survive the fault, so the entry is written first.
    if (announces !== undefined) await this.#record('faults.struck', { by, what: announces });
    for (const blow of aimed.value) {
      void this.#record('faults.struck', { by, ...blow });
      if (blow.kind !== 'kill-actor') injectKill(blow, this.#system.random.next());
      else if (treeOf(this.#system).kill(blow.actor)) faultHit('system actors killed');
    }
    return success(faultHits());
  }

  /**
   * Kills, stops, pauses or starves this process just after it has returned. Fails as `inject` does,
   * or with NODE_AWAY if the experiment has ended.
   */
  async injectIntoProcess(request: ProcessFault): Promise<Result<null>> {
    const { by, experiment, fault, forMs } = request;
    const { faults = [], ...scope } = request.intent ?? { nodes: 1, forMs };
    const intent = { ...scope, faults: [...new Set([...faults, fault])] };
    const refused =
      this.#refuseIfBarred() ??
      this.#process.problemWith(request) ??
      (await this.#authorize({ by, experiment, intent, faults: NO_FAULTS })) ??
      this.#refuseIfHeld(experiment);
    if (refused) return refused;
    // The process may not survive the fault, so the entry is written first.
    await this.#record('faults.struck', { by, what: PROCESS_FAULT_TEXT[fault] });
    if (last.experiment === experiment && !holder)
      return failure('NODE_AWAY', { reason: 'the experiment has ended on this node' });
    void this.#process.start(request);
    return success(null);
  }

  /** Ends all faults and refuses new ones. Fails with FILE_UNWRITABLE, after it has ended them. */
  block(by: string): Result<null> {
    this.#endAll(by);
    this.#system.log.warn('fault injection blocked', { by });
    if (this.#barredFile === undefined) this.#barredInMemory = by;
    return this.#changeBarredFile((file) => fs.writeFileSync(file, by, { mode: 0o600 }));
  }

  /** Accepts faults again. Fails with FILE_UNWRITABLE. */
  unblock(by: string): Result<null> {
    this.#system.log.warn('fault injection unblocked', { by });
    this.#barredInMemory = undefined;
    return this.#changeBarredFile((file) => fs.rmSync(file, { force: true }));
  }

  get isBarred(): boolean {
    return this.#barredBy() !== undefined;
  }

  get isInGroup(): boolean {
    return this.#process.holdRestart !== undefined;
  }

  /** Tells a node of a group how to have its supervisor delay the restart after a process fault. */
  holdRestartsWith(hold: (forMs: number) => Promise<unknown>): void {
    this.#process.holdRestart = hold;
  }

  /** Describes the injected faults for the operator. Empty when there are none. */
  warnings(): readonly string[] {
    const what = describeActiveFaults();
    if (what.length > 0) return [`faults are injected into ${what.join(', ')}`];
    // The experiment may have broken other nodes so badly that they cannot report it.
    const isHeld = holder && this.#system.clock.monotonicMs() < holder.untilMs;
    return isHeld ? [`${holder?.by} is running a chaos experiment on this cluster`] : [];
  }

  /** Probes other nodes with an ordinary `ask`. */
  async reach(
    nodes: readonly NodeId[],
    timeoutMs: number,
  ): Promise<Result<readonly ProbeResult[]>> {
    const { clock } = this.#system;
    const ask = async (node: NodeId): Promise<ProbeResult> => {
      const begunMs = clock.monotonicMs();
      const ref = this.#system.refAt(`skein://${node}/main/root/runs`);
      const answered = ref.ok && (await this.#system.ask(ref.value, 'ping', null, { timeoutMs }));
      const elapsedMs = clock.monotonicMs() - begunMs;
      return { node, answer: answered ? answered.kind : 'not-delivered', elapsedMs };
    };
    return success(await Promise.all(nodes.map(ask)));
  }

  /**
   * Picks an actor for each `kill-actor` fault that names none. Fails if one names an unknown
   * actor.
   */
  #chooseTargets(blows: readonly KillFault[]): Result<readonly Required<KillFault>[]> {
    const aimed: Required<KillFault>[] = [];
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

  /** Returns the failure if the node's policy denies the injection. */
  async #authorize({
    by,
    faults,
    intent,
    experiment = '',
    blows = [],
  }: FaultRequest): Promise<Result<never> | undefined> {
    const standing = isNone(faults) ? [] : Object.keys(Object(broken(faults)));
    const ofApplication = faults.application?.map(({ fault }) => fault) ?? [];
    const names = [...standing, ...ofApplication, ...blows.map(({ kind }) => kind)];
    if (!intent && names.length === 0) return undefined;
    const here = { faults: names, nodes: 1, forMs: FAULT_LEASE_MS };
    const { node } = this.#system;
    const judged = await authorizeOperator(this.#system, this.#policy, {
      action: 'fault.inject',
      resource: { type: 'Node', id: node },
      attributes: { ...(intent ?? here) },
      by,
      tenant: DEFAULT_TENANT,
    });
    if (judged.ok) return undefined;
    // The experiment repeats its request every second, so only the first denial is recorded.
    if (experiment === '' || experiment !== deniedLast)
      void this.#record('faults.denied', { by, reason: judged.error.message });
    deniedLast = experiment;
    return judged;
  }

  #refuseIfBarred(): Result<never> | undefined {
    const by = this.#barredBy();
    if (by === undefined) return undefined;
    this.#endAll(by);
    return failure('FAULTS_BARRED', { by });
  }

  #refuseIfHeld(experiment: string): Result<never> | undefined {
    if (!holder || holder.experiment === experiment) return undefined;
    const isHeld = this.#system.clock.monotonicMs() < holder.untilMs;
    return isHeld ? failure('FAULTS_UNDER_WAY', { by: holder.by }) : undefined;
  }

  #endAll(by: string): void {
    holder = undefined;
    this.#apply(NO_FAULTS, by);
    this.#process.end();
  }

  #changeBarredFile(change: (file: string) => void): Result<null> {
    const file = this.#barredFile;
    if (file === undefined) return success(null);
    try {
      change(file);
      return success(null);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
    }
  }

  #apply(faults: ActiveFaults, by: string): void {
    const hasChanged = fingerprintOf(faults) !== fingerprintOf(activeFaults());
    if (hasChanged) void this.#record('faults.changed', { by, faults: broken(faults) });
    // A frozen main thread cannot receive renewals, so the lease covers the freeze.
    const frozenMs = Math.max(0, ...faults.hung.map(({ forMs }) => forMs));
    if (faults.application?.length) this.#leased ??= this.#followLease();
    setActiveFaults(isNone(faults) ? NO_FAULTS : faults, FAULT_LEASE_MS + frozenMs);
  }

  /** The lease belongs to the process, so the node subscribes to it only while its application has faults. */
  #followLease(): (() => void)[] {
    const { application } = this;
    return [
      application.onHit(({ id, fault }) => {
        const scope = application.active.find((each) => each.id === id)?.scope;
        faultHit(applicationHitName(fault, scope));
      }),
      onFaults(() => {
        application.set(activeFaults().application ?? []);
        if (application.active.length > 0) return;
        for (const unsubscribe of this.#leased ?? []) unsubscribe();
        this.#leased = undefined;
      }),
    ];
  }

  #record(
    type: 'faults.changed' | 'faults.struck' | 'faults.denied',
    body: Json & object,
  ): Promise<void> {
    const { log } = this.#system;
    const isEnd = (body as { readonly faults?: Json }).faults === 'none';
    const what = isEnd
      ? 'injected faults ended'
      : type === 'faults.denied'
        ? 'fault injection denied by policy'
        : 'faults injected';
    log.warn(what, { ...body });
    return auditTo(this.#journal, log)({ type, body });
  }

  #barredBy(): string | undefined {
    if (this.#barredFile === undefined) return this.#barredInMemory;
    try {
      const by = fs.readFileSync(this.#barredFile, 'utf8').trim();
      // The file is empty when the disk was full.
      return by || 'an operator';
    } catch {
      return undefined;
    }
  }
}

/** Ignores the remaining time of a frozen thread, which shrinks with every renewal. */
const fingerprintOf = (faults: ActiveFaults): string =>
  canonicalJson({ ...faults, hung: faults.hung.map(({ thread }) => thread) });

const isNone = (faults: ActiveFaults): boolean => broken(faults) === 'none';

/** Returns only the faults that are active. */
function broken(faults: ActiveFaults): Json {
  const left = Object.entries(faults).filter(
    ([name, value]) =>
      canonicalJson(value) !== canonicalJson(NO_FAULTS[name as keyof ActiveFaults] ?? []),
  );
  return left.length === 0 ? 'none' : (Object.fromEntries(left) as Json);
}

/**
 * Built-in alerting that needs no Prometheus. Every node evaluates its own state, and one node also
 * evaluates the cluster's and the tenants' work. Alerts that fire or resolve together are sent to the operator's channel
 * in one notification.
 */

import { hash } from 'node:crypto';
import {
  type Clock,
  DEFAULT_TENANT,
  failure,
  type Json,
  type Log,
  type NodeId,
  type Result,
  reasonOf,
  success,
  type Timers,
  within,
} from '../../contracts/index.ts';
import { type Alert, distinctAlerts, type StandingAlert } from '../../runtime/index.ts';
import type { Notify } from '../../sandbox/index.ts';
import type { DownNode } from '../../supervisor/index.ts';

import { AlertContinuity } from './alert-continuity.ts';
import { type AlertFacts, alertsIn, clusterAlerts } from './alert-rules.ts';
import type { PeerAlerts } from './peer-alerts.ts';
import { workAlerts } from './work-alerts.ts';

export interface AlertsParts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  readonly notify: Pick<Notify, 'send'>;
  /** The notification channel. Without one, alerts appear only in `list` and the log. */
  readonly channel: string | undefined;
  /** Returns the members with their names, which notifications show in place of IDs. */
  readonly names?: () => readonly { readonly node: NodeId; readonly name: string }[];
  readonly observe: (windows: {
    readonly lastMs: number;
    readonly shortMs: number;
    readonly longMs: number;
  }) => Promise<Omit<AlertFacts, 'down'>>;
  /** Evaluations are skipped while this is false, as it is early in a node's start. */
  readonly canObserve?: () => boolean;
  /** Returns the alerts that the other nodes evaluate. With `isCached`, they answer from their last evaluation. */
  readonly fromOthers?: (isCached?: boolean) => Promise<PeerAlerts>;
}

const EVALUATION_INTERVAL_MS = 15_000;
/** Shorter than the time for which another node waits. */
const FRESH_MS = 1_500;
const WINDOWS = { lastMs: 60_000, shortMs: 300_000, longMs: 3_600_000 };
/**
 * An alert fires after this many consecutive evaluations find its condition, and resolves after as
 * many do not.
 */
const CONSECUTIVE_EVALUATIONS = 2;

interface TrackedAlert extends Omit<StandingAlert, 'isTold'> {
  /**
   * The number of consecutive evaluations that found the condition, or, if negative, that did not.
   */
  streak: number;
  isTold: boolean;
  readonly isOfCluster: boolean;
}

/** Evaluates a node's alerts periodically and sends the notifications. */
export class Alerts {
  readonly #parts: AlertsParts;
  readonly #tracked = new Map<string, TrackedAlert>();
  readonly #continuity: AlertContinuity;
  #down: readonly DownNode[] = [];
  /** The nodes that ask at the same time share one observation. */
  #sharing: Promise<readonly StandingAlert[] | 'late'> | undefined;
  #isClosed = false;

  constructor(parts: AlertsParts) {
    this.#parts = parts;
    this.#continuity = new AlertContinuity(parts.clock);
    this.#scheduleEvaluation();
  }

  /** Returns the alerts whose conditions hold now on any node, notified or not, oldest first. */
  readonly list = async (): Promise<readonly StandingAlert[]> => {
    const [own, others] = await Promise.all([this.#holding(alertsIn), this.#parts.fromOthers?.()]);
    return distinctAlerts(this.#continued(own, others));
  };

  /** Returns the alerts that this node evaluates. If that is slow, as when another node hangs, the last evaluation answers. */
  readonly ofNode = async (isCached = false): Promise<readonly StandingAlert[]> => {
    if (isCached) return this.#lastFound();
    this.#sharing ??= this.#holding(alertsIn)
      .catch(() => 'late' as const)
      .finally(() => {
        this.#sharing = undefined;
      });
    const fresh = await within(this.#parts.timers, FRESH_MS, this.#sharing);
    return fresh === 'late' ? this.#lastFound() : fresh;
  };

  /** Returns the alerts about the cluster, or none if another node evaluates them. */
  readonly ofCluster = (): Promise<readonly StandingAlert[]> => this.#holding(clusterAlerts);

  /**
   * Sends a test notification. Fails with SERVICE_UNKNOWN if no channel is configured, or as the
   * channel does.
   */
  readonly test = async (): Promise<Result<Json>> =>
    this.#parts.channel === undefined
      ? failure('SERVICE_UNKNOWN', { service: 'an alert channel (--alerts-to)', section: 'notify' })
      : this.#send(
          'test alert',
          'This is a test of alert delivery. No action is needed.',
          // A channel drops a notification whose ID it has seen.
          `test-${Math.floor(this.#parts.clock.wallMs())}`,
        );

  /** Receives the list of down nodes from the group's supervisor. */
  readonly hear = (down: readonly DownNode[]): void => {
    this.#down = down;
  };

  close(): void {
    this.#isClosed = true;
  }

  async #holding(rules: typeof alertsIn): Promise<readonly StandingAlert[]> {
    return rules({ ...(await this.#parts.observe(WINDOWS)), down: this.#down }).map(this.#standing);
  }

  readonly #standing = (alert: Alert): StandingAlert => {
    const { clock, node } = this.#parts;
    const tracked = this.#tracked.get(alert.name);
    const sinceMs = tracked?.sinceMs ?? this.#continuity.sinceMsOf(alert.name) ?? clock.wallMs();
    return { ...alert, node, sinceMs, isTold: tracked?.isTold ?? false };
  };

  #lastFound(): readonly StandingAlert[] {
    return [...this.#tracked.values()].flatMap(({ streak, isOfCluster: _, ...alert }) =>
      streak > 0 ? alert : [],
    );
  }

  /** Returns the alerts of all nodes, including those that are kept for a silent node. */
  #continued(
    own: readonly StandingAlert[],
    others: PeerAlerts | undefined,
  ): readonly StandingAlert[] {
    const { alerts = [], reporters = [] } = others ?? {};
    return this.#continuity.update([...own, ...alerts], [this.#parts.node, ...reporters]);
  }

  #scheduleEvaluation(): void {
    this.#parts.timers.after(EVALUATION_INTERVAL_MS, () => {
      if (this.#isClosed) return;
      if (this.#parts.canObserve?.() === false) return this.#scheduleEvaluation();
      const evaluated = this.evaluate().catch((thrown: unknown) => {
        this.#parts.log.warn('alert evaluation failed', {
          reason: reasonOf(thrown),
        });
      });
      void evaluated.then(() => this.#scheduleEvaluation());
    });
  }

  async evaluate(): Promise<void> {
    const { observe, fromOthers, channel, log } = this.#parts;
    // A node cannot be asked once it has died, so its alerts are fetched at every evaluation.
    const [observed, others] = await Promise.all([observe(WINDOWS), fromOthers?.(true)]);
    const facts = { ...observed, down: this.#down };
    const own = alertsIn(facts).map(this.#standing);
    const found = this.#continued(own, others).slice(0, own.length);
    const ofCluster = new Set(
      [...clusterAlerts(facts), ...workAlerts(facts.work)].map(({ name }) => name),
    );
    const handedOver = facts.cluster ? [] : await this.#handedOver();
    const names = new Set([...found, ...handedOver].map(({ name }) => name));
    for (const alert of found) {
      const before = this.#tracked.get(alert.name);
      const streak = Math.max(0, before?.streak ?? 0) + 1;
      const isTold = before?.isTold ?? false;
      const isOfCluster = ofCluster.has(alert.name);
      this.#tracked.set(alert.name, { ...alert, isTold, streak, isOfCluster });
    }
    for (const alert of this.#tracked.values())
      if (!names.has(alert.name)) alert.streak = Math.min(0, alert.streak) - 1;
    const all = [...this.#tracked.values()];
    const firing = all.filter(({ isTold, streak }) => !isTold && streak >= CONSECUTIVE_EVALUATIONS);
    const resolved = all.filter(
      ({ isTold, streak }) => isTold && streak <= -CONSECUTIVE_EVALUATIONS,
    );
    for (const { name, isTold, streak } of all)
      if (!isTold && streak < 0) this.#tracked.delete(name);
    if (firing.length + resolved.length === 0) return;
    // The tenant hides a line from the operators of other tenants, and has it erased with the tenant.
    for (const { summary: alert, culprit } of firing)
      log.warn('alert firing', { alert, tenant: culprit?.tenant });
    for (const { name: alert, culprit } of resolved)
      log.warn('alert resolved', { alert, tenant: culprit?.tenant });
    const text = [...firing.map(textOf), ...resolved.map(({ name }) => `resolved: ${name}`)].join(
      '\n\n',
    );
    const subject =
      firing.length > 0
        ? `${firing[0]?.summary}${more(firing.length)}`
        : `resolved: ${resolved[0]?.name}${more(resolved.length)}`;
    const id = hash(
      'sha256',
      JSON.stringify(
        [firing, resolved].map((some) => some.map(({ name, sinceMs }) => [name, sinceMs])),
      ),
    );
    const sent =
      channel === undefined ? { ok: true } : await this.#send(subject, text, id.slice(0, 32));
    // A failed notification is retried at the next evaluation.
    if (!sent.ok) return;
    for (const alert of firing) alert.isTold = true;
    for (const { name } of resolved) this.#tracked.delete(name);
  }

  /**
   * Returns the notified alerts about the cluster that may still hold, although this node no longer
   * evaluates them. They must not be reported as resolved.
   */
  async #handedOver(): Promise<readonly TrackedAlert[]> {
    const notified = [...this.#tracked.values()].filter((each) => each.isOfCluster && each.isTold);
    if (notified.length === 0) return [];
    const { alerts = [], isComplete = true } = (await this.#parts.fromOthers?.()) ?? {};
    return notified.filter(({ name }) => !isComplete || alerts.some((each) => each.name === name));
  }

  async #send(subject: string, text: string, id: string): Promise<Result<Json>> {
    const { notify, channel = '', log } = this.#parts;
    const members = this.#parts.names?.() ?? [];
    // An ID that follows a folder is part of a path.
    const named = (given: string): string =>
      members.reduce(
        (each, { node, name }) => each.replaceAll(new RegExp(`(?<!\\w/)${node}`, 'g'), name),
        given,
      );
    const note = {
      channel,
      subject: `Skein: ${named(subject)}`.slice(0, 200),
      text: named(text),
      id: `alert-${id}`,
    };
    const sent = await notify.send({ ...note, tenant: DEFAULT_TENANT, skill: 'skein' });
    if (!sent.ok) log.warn('alert notification failed', { channel, error: sent.error.message });
    // A recipient that is refused permanently must not hold up later notifications to the others.
    return !sent.ok && Object(sent.error.details).isPartial ? success(null) : sent;
  }
}

const more = (count: number): string => (count > 1 ? `, and ${count - 1} more` : '');

const textOf = ({ summary, advice, sinceMs }: TrackedAlert): string =>
  `${summary}\nsince ${new Date(sinceMs).toISOString()}\nnext step: ${advice}`;

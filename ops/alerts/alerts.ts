/**
 * Wakes people without Prometheus: every node looks at itself, and one of the cluster at what they have in common, and tells a channel of the operator's
 * what is wrong, together in one note, and when it is over.
 */

import { hash } from 'node:crypto';
import type { Distrust } from '../../actors/index.ts';
import {
  type Clock,
  DEFAULT_TENANT,
  type Json,
  LIMITS,
  type Log,
  type NodeId,
  type Result,
  reasonOf,
  type Timers,
} from '../../contracts/index.ts';
import type { BusyActor } from '../../kernel/index.ts';
import { rulesInForce } from '../../runs/index.ts';
import type { Alert, Membership, SkeinNode, StandingAlert } from '../../runtime/index.ts';
import {
  groupDirOf,
  JOURNAL_UNWRITABLE,
  NATS_UNREACHABLE,
  readTenants,
} from '../../runtime/index.ts';
import type { Notify } from '../../sandbox/index.ts';
import type { DownNode } from '../../supervisor/index.ts';
import { causesIn, DAYS, type Ends, FAST_BURN, type Level, levelOf } from './service-levels.ts';

/** What alerts are judged by. */
export interface AlertFacts {
  readonly node: NodeId;
  /** Why this node takes no work, but for a drain. */
  readonly troubles: readonly string[];
  /** What it works without. */
  readonly degraded?: string | undefined;
  /** Its actors that are at something, those with the longest mailboxes first. */
  readonly busy: readonly BusyActor[];
  /** Calls of skills that wait for a free slot. */
  readonly waitingCalls: number;
  /** Packets of the last minute that were forged or damaged on their way. */
  readonly forgedPackets: number;
  /** Skills that it does not run, since their processes died again and again. */
  readonly quarantined: readonly string[];
  /** Who answered which skill wrongly when this node asked. */
  readonly wrong: readonly Distrust[];
  /** What is wrong with the rules about failures; another node of its group says the same. */
  readonly brokenRules?: string | undefined;
  /** Of its group, as the supervisor says it: those that ought to run and do not. */
  readonly down: readonly DownNode[];
  /** Of the whole cluster; undefined: another node looks after that. */
  readonly cluster?:
    | {
        /** Members that are held to be dead, and how many are not. */
        readonly dead: readonly NodeId[];
        readonly heard: number;
        /** How runs ended in the last minute, the last five, and the last hour. */
        readonly ends: { readonly last: Ends; readonly short: Ends; readonly long: Ends };
        /** For how long the first of the actions has waited that wait for people. */
        readonly awaitedMs: number;
        /** When something was last written down of each run that is under way. */
        readonly changedMsAgo: readonly number[];
      }
    | undefined;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const SHORT_MS = 300_000;
const OBJECTIVE = { percent: 99 };
/** No call lasts as long. */
const STILL_MS = 900_000;
/** For an actor to be at one message while others wait. */
const STUCK_MS = 300_000;
/** Fewer are a moment's wait. */
const CALLS_MIN = 10;
/** Fewer are a bad cable. */
const FORGED_MIN = 100;
/** One run that fails at night wakes nobody. */
const FAILURES_MIN = 5;

/** For why a node takes no work. */
const RUNBOOKS = [
  [NATS_UNREACHABLE, 'skein runbook nats-away'],
  [JOURNAL_UNWRITABLE, 'skein runbook full-disk'],
] as const;

/** What is wrong now. */
export const alertsIn = (facts: AlertFacts): readonly Alert[] => [
  ...ownAlerts(facts),
  ...(facts.cluster ? clusterAlerts(facts, facts.cluster) : []),
];

/** Of the node, and of its group. */
function ownAlerts(facts: AlertFacts): readonly Alert[] {
  const { node, troubles, busy, waitingCalls, forgedPackets, quarantined, down, wrong } = facts;
  const unready = troubles.map((trouble) => ({
    // What stands behind the colon changes.
    name: `${node}: ${trouble.split(':', 1)}`,
    summary: `${node} takes no work: ${trouble}`,
    advice: `${RUNBOOKS.find(([of]) => trouble.startsWith(of))?.[1] ?? 'skein status'}, and skein doctor on its machine`,
  }));
  const full = {
    name: `${node}: calls wait`,
    summary: `${waitingCalls} calls of skills wait for a free slot on ${node}`,
    advice: 'skein top says what holds the slots, and skein runbook runaway-skill the rest',
  };
  const forged = {
    name: `${node}: forged packets`,
    summary: `${node} has refused ${forgedPackets} packets in a minute: nobody signed them who may, or they were changed on their way`,
    advice: 'skein runbook forged-packets',
  };
  const dying = quarantined.map((skill) => ({
    name: `${skill} is quarantined on ${node}`,
    summary: `${node} does not run ${skill}: its sandbox processes died again and again`,
    advice: 'skein status says until when, and skein logs --level error why they died',
  }));
  const lying = wrong.map(({ node: by, skill }) => ({
    name: `${by} answers ${skill} wrongly`,
    summary: `${by} answered ${skill} wrongly: done again on ${node}, it gives something else`,
    advice: 'skein dispute; if it is not the skill, take the node off member-keys',
  }));
  const broken = {
    name: 'a file of rules is broken',
    summary: `a file of rules is broken, and what was sound before holds: ${facts.brokenRules}`,
    advice: 'skein validate',
  };
  const storeless = {
    name: `${node}: degraded`,
    summary: `${node} works on, ${facts.degraded}`,
    advice: 'skein explain STORE_UNAVAILABLE',
  };
  const lacking = down.map(({ name, why, code }) => ({
    name: `${name} is down`,
    summary: `${name} ${why}`,
    advice: `skein runbook ${code === 'JOURNAL_CORRUPT' ? 'damaged-journal' : 'node-does-not-start'}`,
  }));
  return [
    ...(facts.brokenRules === undefined ? [] : [broken]),
    ...(facts.degraded === undefined ? [] : [storeless]),
    ...lacking,
    ...unready,
    ...busy.flatMap(stuckAlert),
    ...dying,
    ...lying,
    ...(waitingCalls >= CALLS_MIN ? [full] : []),
    ...(forgedPackets >= FORGED_MIN ? [forged] : []),
  ];
}

function clusterAlerts(
  { node, down }: AlertFacts,
  cluster: NonNullable<AlertFacts['cluster']>,
): readonly Alert[] {
  const { heard, ends, awaitedMs, changedMsAgo } = cluster;
  const dead = cluster.dead.filter((each) => !down.some(({ node: of }) => of === each));
  const alone = {
    name: `${node} is cut off`,
    summary: `${node} hears nothing of ${dead.join(', ')}: they are gone, or it is cut off`,
    advice: 'skein runbook partition',
  };
  // Whoever is in the smaller part has no say about the others.
  const gone =
    dead.length >= heard && dead.length > 0
      ? [alone]
      : dead.map((each) => ({
          name: `${each} is gone`,
          summary: `${each} is gone: the others go on with its runs`,
          advice: 'skein runbook partition, or slow-consumer when it runs and stands still',
        }));
  const [last, short, long] = [ends.last, ends.short, ends.long].map((each) =>
    levelOf(each, OBJECTIVE),
  ) as [Level, Level, Level];
  const isBurning =
    short.burnRate > FAST_BURN && long.burnRate > FAST_BURN && short.notWell >= FAILURES_MIN;
  // Where an hour went well it takes minutes until its average shows that now nothing does.
  const isAcute = last.notWell >= FAILURES_MIN && 2 * last.notWell >= last.runs;
  const [[code = ''] = []] = causesIn(isAcute ? ends.last : ends.short);
  const { notWell, runs } = isAcute ? last : short;
  const failing = {
    name: 'runs fail',
    summary: `${notWell} of ${runs} runs failed in the last ${isAcute ? 'minute' : 'five minutes'}, most of ${code}${isAcute ? '' : `: at this rate what ${DAYS} days allow is used up in two days`}`,
    advice: 'skein failures, and skein runbook bad-release if a skill has changed',
  };
  const awaited = {
    name: 'people are awaited',
    summary: 'an action or a paused run has waited for people for more than an hour',
    advice: 'skein approvals ls, and skein runs --state paused',
  };
  const still = changedMsAgo.filter((ms) => ms > STILL_MS).length;
  const standing = {
    name: 'runs stand still',
    summary: `${still} runs are under way, and nothing has happened in them for 15 minutes`,
    advice: 'skein top, and skein runs --state running',
  };
  return [
    ...gone,
    ...(isBurning || isAcute ? [failing] : []),
    ...(awaitedMs > HOUR_MS ? [awaited] : []),
    ...(still > 0 ? [standing] : []),
  ];
}

function stuckAlert({ address, turn, waiting }: BusyActor): readonly Alert[] {
  if (!turn || turn.forMs < STUCK_MS || waiting === 0) return [];
  const minutes = Math.floor(turn.forMs / 60_000);
  return [
    {
      name: `${address} is stuck`,
      summary: `${address} has been at one message, ${turn.type}, for ${minutes} minutes, and ${waiting} more wait`,
      advice: 'skein top says whose answer it waits for; skein profile, what its thread does',
    },
  ];
}

/** What the facts are taken from. */
interface Surroundings {
  readonly node: Pick<SkeinNode, 'id' | 'approvals' | 'query' | 'activity' | 'status'>;
  readonly clock: Clock;
  /** Undefined: a node by itself. */
  readonly place: Membership | undefined;
  readonly dataDir: string;
}

/** They are late or come twice wherever packets are lost: no sign of anybody. */
const INNOCENT: ReadonlySet<string> = new Set(['stale', 'replayed', 'version']);

/** Counts what grows, in the last minute. */
function lastMinute({ monotonicMs }: Clock): (total: number) => number {
  const seen: { readonly atMs: number; readonly total: number }[] = [];
  return (total) => {
    const nowMs = monotonicMs();
    seen.push({ atMs: nowMs, total });
    while ((seen[1]?.atMs ?? nowMs) <= nowMs - MINUTE_MS) seen.shift();
    return total - (seen[0]?.total ?? total);
  };
}

/** Looks at the node, and at its cluster when no other node does: the first by its name of those that are there. */
export function lookAround(parts: Surroundings): AlertsParts['look'] {
  const { node, clock, place, dataDir } = parts;
  const { id } = node;
  const forgedIn = lastMinute(clock);
  return async ({ lastMs, shortMs, longMs }) => {
    const [{ threads, waitingCalls }, { cluster, quarantined, policy, readiness }] =
      await Promise.all([node.activity(), node.status()]);
    const refused = Object.entries(cluster?.refused ?? {});
    const forged = refused.reduce((sum, [why, of]) => sum + (INNOCENT.has(why) ? 0 : of), 0);
    const own = {
      troubles: readiness.troubles,
      degraded: readiness.degraded,
      node: id,
      busy: threads.flatMap(({ actors }) => actors),
      waitingCalls,
      forgedPackets: forgedIn(forged),
      quarantined: quarantined.map(({ skill }) => skill),
      wrong: cluster?.delegation?.wrong ?? [],
    };
    const isFirst = (place?.members() ?? []).every((member) => member.node >= id);
    if (place?.isConnected() === false || !isFirst) return own;
    const tenants = readTenants(groupDirOf(dataDir) ?? dataDir);
    const problem =
      rulesInForce(dataDir, groupDirOf(dataDir)).problem ??
      (tenants.ok ? undefined : tenants.error);
    const brokenRules = (problem?.message ?? policy.problem ?? undefined)?.slice(0, 300);
    const nowMs = clock.wallMs();
    const endsIn = async (spanMs: number): Promise<Ends> => {
      const ends = await node.query({ kind: 'ends', sinceMs: nowMs - spanMs });
      return ends.ok ? ends.value : {};
    };
    const asked = await node.approvals.list(LIMITS.mailboxCapacity);
    const waits = (asked.ok ? asked.value : [])
      .filter(({ state }) => state === 'waiting')
      .map(({ requestedAtMs }) => nowMs - requestedAtMs);
    const ends = {
      last: await endsIn(lastMs),
      short: await endsIn(shortMs),
      long: await endsIn(longMs),
    };
    const paused = await node.query({ kind: 'runs', state: 'paused', limit: 1_000 });
    for (const run of paused.ok ? paused.value : []) waits.push(nowMs - run.changedAtMs);
    const running = await node.query({ kind: 'runs', state: 'running', limit: 1_000 });
    const changedMsAgo = (running.ok ? running.value : []).map((run) => nowMs - run.changedAtMs);
    const awaitedMs = Math.max(0, ...waits);
    const members = { dead: place?.dead() ?? [], heard: place?.members().length ?? 1 };
    return { ...own, brokenRules, cluster: { ...members, ends, awaitedMs, changedMsAgo } };
  };
}

export interface AlertsParts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  readonly notify: Pick<Notify, 'send'>;
  /** Who is told; undefined: nobody, and `list` says it all the same. */
  readonly channel: string | undefined;
  readonly look: (windows: {
    readonly lastMs: number;
    readonly shortMs: number;
    readonly longMs: number;
  }) => Promise<Omit<AlertFacts, 'down'>>;
}

const LOOK_EVERY_MS = 15_000;
const WINDOWS = { lastMs: MINUTE_MS, shortMs: SHORT_MS, longMs: HOUR_MS };
/** What is over before the second look wakes nobody, and what comes again before it is not over. */
const LOOKS = 2;

interface Seen extends Omit<StandingAlert, 'isTold'> {
  /** Looks in a row that saw it, or below 0 that did not. */
  looks: number;
  isTold: boolean;
}

/** The alerts of a node. */
export class Alerts {
  readonly #parts: AlertsParts;
  readonly #seen = new Map<string, Seen>();
  #down: readonly DownNode[] = [];
  #isClosed = false;

  constructor(parts: AlertsParts) {
    this.#parts = parts;
    this.#later();
  }

  /** What is wrong now, whether somebody has been told or not; oldest first. */
  readonly list = async (): Promise<readonly StandingAlert[]> => {
    const { clock, node } = this.#parts;
    const found = alertsIn({ ...(await this.#parts.look(WINDOWS)), down: this.#down });
    return found
      .map((alert) => {
        const { sinceMs = clock.wallMs(), isTold = false } = this.#seen.get(alert.name) ?? {};
        return { ...alert, node, sinceMs, isTold };
      })
      .toSorted((a, b) => a.sinceMs - b.sinceMs);
  };

  /** Sends a note that says that it is none. Failures: SERVICE_UNKNOWN without a channel, and those of the channel. */
  readonly test = (): Promise<Result<Json>> =>
    this.#send('a test', 'Nothing is wrong: somebody has tried whether alerts arrive.', 'test');

  /** From the supervisor of its group. */
  readonly hear = (down: readonly DownNode[]): void => {
    this.#down = down;
  };

  close(): void {
    this.#isClosed = true;
  }

  #later(): void {
    this.#parts.timers.after(LOOK_EVERY_MS, () => {
      if (this.#isClosed) return;
      const looked = this.look().catch((thrown: unknown) => {
        this.#parts.log.warn('nobody knows whether something is wrong', {
          reason: reasonOf(thrown),
        });
      });
      void looked.then(() => this.#later());
    });
  }

  async look(): Promise<void> {
    const { clock, node, look, channel, log } = this.#parts;
    const found = alertsIn({ ...(await look(WINDOWS)), down: this.#down });
    const names = new Set(found.map(({ name }) => name));
    for (const alert of found) {
      const before = this.#seen.get(alert.name);
      const looks = Math.max(0, before?.looks ?? 0) + 1;
      const since = { sinceMs: clock.wallMs(), isTold: false, ...before };
      this.#seen.set(alert.name, { ...since, ...alert, node, looks });
    }
    for (const alert of this.#seen.values())
      if (!names.has(alert.name)) alert.looks = Math.min(0, alert.looks) - 1;
    const all = [...this.#seen.values()];
    const begun = all.filter(({ isTold, looks }) => !isTold && looks >= LOOKS);
    const over = all.filter(({ isTold, looks }) => isTold && looks <= -LOOKS);
    for (const { name, isTold, looks } of all) if (!isTold && looks < 0) this.#seen.delete(name);
    if (begun.length + over.length === 0) return;
    for (const { summary: alert } of begun) log.warn('an alert', { alert });
    for (const { name: alert } of over) log.warn('an alert is over', { alert });
    const text = [...begun.map(textOf), ...over.map(({ name }) => `over: ${name}`)].join('\n\n');
    const subject =
      begun.length > 0
        ? `${begun[0]?.summary}${more(begun.length)}`
        : `over: ${over[0]?.name}${more(over.length)}`;
    const id = hash(
      'sha256',
      JSON.stringify([begun, over].map((some) => some.map(({ name, sinceMs }) => [name, sinceMs]))),
    );
    const sent =
      channel === undefined ? { ok: true } : await this.#send(subject, text, id.slice(0, 32));
    // Otherwise it is told with the next look.
    if (!sent.ok) return;
    for (const alert of begun) alert.isTold = true;
    for (const { name } of over) this.#seen.delete(name);
  }

  async #send(subject: string, text: string, id: string): Promise<Result<Json>> {
    const { notify, channel = '', log } = this.#parts;
    const note = { channel, subject: `Skein: ${subject}`.slice(0, 200), text, id: `alert-${id}` };
    const sent = await notify.send({ ...note, tenant: DEFAULT_TENANT, skill: 'skein' });
    if (!sent.ok)
      log.warn('an alert did not reach its channel', { channel, error: sent.error.message });
    return sent;
  }
}

const more = (count: number): string => (count > 1 ? `, and ${count - 1} more` : '');

const textOf = ({ summary, advice, sinceMs }: Seen): string =>
  `${summary}\nsince ${new Date(sinceMs).toISOString()}\nlook at: ${advice}`;

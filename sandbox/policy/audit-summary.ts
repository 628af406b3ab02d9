/**
 * Summarizes a node's audit log: permits and denials by skill, the policies in force, and
 * approvals.
 */

import { type AuditTrim, type Result, success } from '../../contracts/index.ts';
import {
  type AuditEntry,
  type AuditFilter,
  type AuditSource,
  decisionIn,
  type Pause,
  scanAudit,
  trimIn,
} from './read-audit-log.ts';

export interface SkillAudit {
  readonly skill: string;
  readonly tenant: string;
  permitted: number;
  denied: number;
  /** Calls by action, both permitted and denied. */
  readonly actions: Record<string, number>;
  /** Denials by the error code that the skill received. */
  readonly codes: Record<string, number>;
}

/** Aggregate counts over the audit log. */
export interface AuditSummary {
  /** The times of the first and last matching record, or null if there are none. */
  readonly fromMs: number | null;
  readonly untilMs: number | null;
  readonly records: number;
  /**
   * The hash of the log's last record. An operator who saves it can later detect that the log was
   * rewritten.
   */
  readonly lastHash: string | null;
  readonly policies: readonly { readonly atMs: number; readonly hash: string }[];
  readonly policiesRefused: number;
  readonly approvals: Readonly<Record<string, number>>;
  readonly approvedBy: Readonly<Record<string, number>>;
  /** Counts of other records by type, such as halts, injected faults and rejected work. */
  readonly others: Readonly<Record<string, number>>;
  /** Sorted by number of denials, descending. */
  readonly skills: readonly SkillAudit[];
  /** Denials during a flood that have no record of their own and cannot be attributed. */
  readonly uncounted: number;
  /** What retention has deleted and where it is archived, if the query asked for that with `withTrims`. */
  readonly trims?: readonly AuditTrim[];
}

const SKILLS_MAX = 1_000;
const POLICIES_MAX = 100;

/** Summarizes the audit log. Fails with a journal error, including JOURNAL_CORRUPT. */
export async function summariseAudit(
  journal: AuditSource,
  {
    sinceMs = 0,
    untilMs = Infinity,
    withTrims,
  }: Pick<AuditFilter, 'sinceMs' | 'untilMs'> & { readonly withTrims?: boolean } = {},
  pause: Pause = async () => undefined,
): Promise<Result<AuditSummary>> {
  const tally = new Tally();
  const trims: AuditTrim[] = [];
  const scanned = await scanAudit(journal, pause, (entry) => {
    tally.lastHash = entry.hash;
    if (entry.atMs >= sinceMs && entry.atMs < untilMs) tally.add(entry);
    const trim = withTrims && trimIn(entry);
    if (trim) trims.push(trim);
  });
  return scanned.ok ? success({ ...tally.summary(), ...(withTrims && { trims }) }) : scanned;
}

/** Combines the summaries of several nodes, keeping each node's last hash. */
export function addSummaries(all: readonly AuditSummary[]): AuditSummary {
  const sum = (pick: (each: AuditSummary) => number): number =>
    all.reduce((before, each) => before + pick(each), 0);
  const counts = (pick: (each: AuditSummary) => Readonly<Record<string, number>>) => {
    const into: Record<string, number> = {};
    for (const [name, by] of all.flatMap((each) => Object.entries(pick(each))))
      count(into, name, by);
    return into;
  };
  const times = (pick: (each: AuditSummary) => number | null): number[] =>
    all.flatMap((each) => pick(each) ?? []);
  const skills = new Map<string, SkillAudit>();
  for (const { skill, tenant, permitted, denied, actions, codes } of all.flatMap(
    (each) => each.skills,
  )) {
    const key = `${tenant} ${skill}`;
    const own = skills.get(key) ?? {
      skill,
      tenant,
      permitted: 0,
      denied: 0,
      actions: {},
      codes: {},
    };
    skills.set(key, own);
    own.permitted += permitted;
    own.denied += denied;
    for (const [name, by] of Object.entries(actions)) count(own.actions, name, by);
    for (const [name, by] of Object.entries(codes)) count(own.codes, name, by);
  }
  const [from, until] = [times((each) => each.fromMs), times((each) => each.untilMs)];
  return {
    fromMs: from.length > 0 ? Math.min(...from) : null,
    untilMs: until.length > 0 ? Math.max(...until) : null,
    records: sum((each) => each.records),
    lastHash: all.flatMap(({ lastHash }) => lastHash ?? []).join(' ') || null,
    policies: all.flatMap((each) => each.policies).toSorted((a, b) => a.atMs - b.atMs),
    policiesRefused: sum((each) => each.policiesRefused),
    approvals: counts((each) => each.approvals),
    approvedBy: counts((each) => each.approvedBy),
    others: counts((each) => each.others),
    skills: [...skills.values()].sort((a, b) => b.denied - a.denied),
    uncounted: sum((each) => each.uncounted),
    ...(all.some(({ trims }) => trims) && { trims: all.flatMap(({ trims }) => trims ?? []) }),
  };
}

class Tally {
  lastHash: string | null = null;
  #records = 0;
  #fromMs: number | null = null;
  #untilMs: number | null = null;
  #policiesRefused = 0;
  #uncounted = 0;
  readonly #policies: { atMs: number; hash: string }[] = [];
  readonly #approvals: Record<string, number> = {};
  readonly #approvedBy: Record<string, number> = {};
  readonly #others: Record<string, number> = {};
  readonly #skills = new Map<string, SkillAudit>();

  add(entry: AuditEntry): void {
    this.#records++;
    this.#fromMs ??= entry.atMs;
    this.#untilMs = entry.atMs;
    const facts = Object(entry.body) as Readonly<Record<string, unknown>>;
    const [family, what = ''] = entry.type.split('.');
    if (family === 'approval') {
      count(this.#approvals, what, 1);
      if (what === 'approved') count(this.#approvedBy, String(facts.by), 1);
    } else if (family !== 'policy')
      // One `work.refused` record represents all repeats of that refusal.
      count(this.#others, entry.type, entry.type === 'work.refused' ? Number(facts.count) : 1);
    if (entry.type === 'policy.refused') this.#policiesRefused++;
    if (entry.type === 'policy.denied-more') this.#uncounted += Number(facts.count);
    if (entry.type === 'policy.loaded') this.#loaded(entry.atMs, String(facts.hash));
    this.#decided(entry);
  }

  #loaded(atMs: number, hash: string): void {
    if (this.#policies.at(-1)?.hash === hash) return;
    this.#policies.push({ atMs, hash });
    if (this.#policies.length > POLICIES_MAX) this.#policies.shift();
  }

  #decided(entry: AuditEntry): void {
    const record = decisionIn(entry);
    if (!record) return;
    const { principal, action } = record.request;
    const { name: skill, tenant } = principal;
    const key = `${tenant} ${skill}`;
    const known = this.#skills.get(key);
    if (!known && this.#skills.size >= SKILLS_MAX) {
      if (!record.allowed) this.#uncounted += record.count;
      return;
    }
    const own = known ?? { skill, tenant, permitted: 0, denied: 0, actions: {}, codes: {} };
    this.#skills.set(key, own);
    if (record.allowed) own.permitted += record.count;
    else own.denied += record.count;
    count(own.actions, action, record.count);
    if (!record.allowed) count(own.codes, record.code ?? 'POLICY_DENIED', record.count);
  }

  summary(): AuditSummary {
    return {
      fromMs: this.#fromMs,
      untilMs: this.#untilMs,
      records: this.#records,
      lastHash: this.lastHash,
      policies: this.#policies,
      policiesRefused: this.#policiesRefused,
      approvals: this.#approvals,
      approvedBy: this.#approvedBy,
      others: this.#others,
      skills: [...this.#skills.values()].sort((a, b) => b.denied - a.denied),
      uncounted: this.#uncounted,
    };
  }
}

const NAMES_MAX = 100;

function count(into: Record<string, number>, name: string, by: number): void {
  const isKnown = Object.hasOwn(into, name);
  if (!isKnown && Object.keys(into).length >= NAMES_MAX) return;
  into[name] = (isKnown ? (into[name] ?? 0) : 0) + by;
}

/** `skein audit`: prints the audit log of denials, permitted actions and approvals. */

import { type Json, printable } from '../../contracts/index.ts';
import { type AuditEntry, decisionIn } from '../../sandbox/policy/read-audit-log.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { asJson, saveReport, timed } from '../shared/report.ts';
import { printTable, type Row } from '../shared/table.ts';

export interface AuditOptions extends GlobalOptions {
  readonly since?: number;
  readonly until?: number;
  readonly skill?: string;
  readonly tenant?: string;
  readonly denied?: boolean;
  readonly here?: boolean;
  readonly limit: number;
  readonly report?: boolean;
  readonly archive?: string;
}

export async function auditCommand(options: AuditOptions): Promise<number> {
  if (options.report) return reportCommand(options);
  const { since: sinceMs, until: untilMs, skill, tenant, denied, limit } = options;
  const query = {
    kind: 'audit' as const,
    limit,
    sinceMs,
    untilMs,
    skill,
    tenant,
    ...(tenant === undefined ? {} : { withChanges: true }),
    ...(denied ? { denied } : {}),
    ...(options.here ? { isHere: true } : {}),
  };
  const found =
    options.archive === undefined
      ? await askJournals(options.data, query)
      : await (await import('./audit-archive.ts')).archivedEntries(
          options.data,
          options.archive,
          query,
        );
  if (!found.ok) return reportError(found.error, options.json);
  if (options.json) for (const entry of found.value) printJson(entry);
  else if (found.value.length === 0) printLine('No matching audit log entries.');
  else printTable(found.value.flatMap(rowsOf));
  if (found.value.length === limit)
    printNote(
      `Showing the newest ${limit} entries. Use --limit, up to 1000, or --until to see more.`,
    );
  return 0;
}

/** Writes a summary of the audit log to the data directory, as Markdown and JSON. */
async function reportCommand({
  data,
  json,
  here,
  since: sinceMs,
  until: untilMs,
}: AuditOptions): Promise<number> {
  const { finish } = timed('audit');
  const query = { kind: 'audit-summary' as const, sinceMs, untilMs, ...(here && { isHere: true }) };
  const found = await askJournals(data, query);
  if (!found.ok) return reportError(found.error, json);
  const { skills, records, policies, policiesRefused, approvals } = found.value;
  const sums = (each: Readonly<Record<string, number>>): string =>
    Object.entries(each)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ') || 'none';
  const steps = skills.map(({ skill, tenant, permitted, denied, actions, codes }) => ({
    name: `${skill} of ${tenant}`,
    elapsedMs: 0,
    ok: true,
    detail: `${permitted} permitted, ${denied} denied (${sums(codes)}); ${sums(actions)}`,
  }));
  const report = await saveReport(data, finish(true, steps, asJson(found.value)), json);
  if (json) printJson({ ...found.value, report: report ?? null });
  else {
    printLine(
      `${records} records, ${policies.length} policies, ${policiesRefused} rejected; approvals: ${sums(approvals)}`,
    );
    for (const { name, detail } of steps) printLine(`  ${printable(`${name}: ${detail}`)}`);
  }
  return 0;
}

function rowsOf(entry: AuditEntry): readonly Row[] {
  const at = shortTime(entry.atMs);
  const record = decisionIn(entry);
  if (!record) return [[at, `${entry.type}  ${printable(factsOf(entry.body))}`]];
  const { request, code, decision, count, correlationId, determining, approval, risk } = record;
  const { name, version, tenant } = request.principal;
  const judged = request.resource.type === 'Guard' ? `: ${record.reasons.join('; ')}` : '';
  const what = `${request.action} on ${request.resource.type} ${request.resource.id}${judged}`;
  const end = record.allowed ? green('permitted') : red(code ?? 'denied');
  const by = determining.length > 0 ? ` by ${determining.join(', ')}` : '';
  const times = count > 1 ? ` ${count} times` : '';
  const tier = risk === 'low' ? '' : ` ${risk} risk`;
  const approved = approval === undefined ? '' : ` approval ${approval}`;
  const { node, atMs } = record.recovered ?? { atMs: 0 };
  const recovered = node ? `, recovered for ${node} at ${shortTime(atMs)}` : '';
  const who = `${version ? `${name}@${version}` : name} of ${tenant}${by}${tier}${approved}${times}${recovered}`;
  const on = record.targets ? someOf(Object.keys(record.targets)) : correlationId;
  return [
    [at, `${end}  ${printable(what)}`],
    ['', printable(who)],
    ['', dim(`decision ${decision}, ${printable(on)}`)],
  ];
}

const TARGETS_SHOWN = 3;

function someOf(targets: readonly string[]): string {
  const shown = targets.slice(0, TARGETS_SHOWN).join(', ');
  const more = targets.length - TARGETS_SHOWN;
  return more > 0 ? `${shown} and ${more} more, which --json lists` : shown;
}

/** Fields that only `--json` shows. */
const LONG: readonly string[] = [
  'signature',
  'publicKey',
  'actionHash',
  'policyHash',
  'decision',
  'signed',
  'receipt',
  'sha256',
  'untilMs',
];
const shortly = (name: string, value: unknown): unknown =>
  LONG.includes(name) || value === null ? undefined : value;

const factsOf = (body: Json): string =>
  Object.entries(Object(body) as object)
    .filter(([name, value]) => !LONG.includes(name) && value !== null)
    .map(([name, value]) => `${name} ${typeof value === 'string' ? value : wordsOf(value)}`)
    .join(', ');

/** Renders JSON without its punctuation. */
const wordsOf = (value: unknown): string =>
  (JSON.stringify(value, shortly) ?? '')
    .replace(/["{}]/g, '')
    .replaceAll(':', ' ')
    .replaceAll(',', ', ');

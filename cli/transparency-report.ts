/** `skein report`: what an operator tells those whose work and machines they have, as Markdown. Counts from the records; no input, no output, nobody's name. */
import { valueIn } from '../contracts/index.ts';
import { realPorts } from '../host/index.ts';
import { VERSION } from '../host/package-file.ts';
import { type Balance, causesIn, levelOf, openCohort, readCohorts } from '../runtime/index.ts';
import { disputesOf } from './accounts/disputes.ts';
import { askJournals } from './ask-node.ts';
import { type AskedNodes, withNodes } from './each-node.ts';
import { folded, type GlobalOptions, printJson, printLine, reportError } from './output.ts';

export interface ReportOptions extends GlobalOptions {
  /** Unix epoch, milliseconds. */
  readonly since?: number;
}

const USUAL_MS = 30 * 86_400_000;

export async function reportCommand(options: ReportOptions): Promise<number> {
  const { data, json } = options;
  const nowMs = realPorts.clock.wallMs();
  const { since: sinceMs = nowMs - USUAL_MS } = options;
  const ends = await askJournals(data, { kind: 'ends', sinceMs });
  if (!ends.ok) return reportError(ends.error, json);
  const audit = await askJournals(data, { kind: 'audit-summary', sinceMs });
  if (!audit.ok) return reportError(audit.error, json);
  const { skills, approvals, others, policies, uncounted, lastHash } = audit.value;
  return withNodes(options, async (nodes) => {
    const { runs, notWell } = levelOf(ends.value, { percent: 99 });
    const cohorts = valueIn(readCohorts(data));
    const sections: Readonly<Record<string, Figures>> = {
      Runs: { ended: runs, 'did not end well': notWell, ...named('with', causesIn(ends.value)) },
      Policy: {
        'versions loaded': policies.length,
        'effects and orders permitted': sum(skills.map(({ permitted }) => permitted)),
        denied: sum(skills.map(({ denied }) => denied)) + uncounted,
        'skills that were to go to peers': sum(
          skills.map(({ actions }) => actions['peer.forward'] ?? 0),
        ),
      },
      'Decisions of people': named('approvals', Object.entries(approvals)),
      'Other records, of each node': others,
      ...(await ofBooks(nodes, sinceMs)),
      'Admission, of all time': cohorts
        ? {
            'open cohort': openCohort(cohorts.file, cohorts.seen).name,
            ...named('refused by', Object.entries(cohorts.seen.refused)),
          }
        : {},
    };
    const [since, until] = [sinceMs, nowMs].map((ms) => new Date(ms).toISOString().slice(0, 16));
    if (json) printJson({ since: `${since}Z`, until: `${until}Z`, sections, lastHash });
    else show(`${since} to ${until} UTC, Skein ${VERSION}.`, sections, lastHash);
    return 0;
  });
}

type Figures = Readonly<Record<string, number | string>>;

const sum = (counts: readonly number[]): number => counts.reduce((all, each) => all + each, 0);
const named = (word: string, counts: readonly (readonly [string, number])[]): Figures =>
  Object.fromEntries(counts.map(([name, count]) => [`${word} ${name}`, count]));

async function ofBooks(nodes: AskedNodes, sinceMs: number): Promise<Record<string, Figures>> {
  const disputes = (await disputesOf(nodes)).filter(({ atMs }) => atMs >= sinceMs);
  const balances = await Promise.all(nodes.map(({ ask }) => ask<Balance[]>('balances')));
  const kinds = Map.groupBy(balances.flat(), ({ account }) => account.split(':')[0] ?? '');
  const totals = [...kinds].map(([kind, all]) => {
    return [kind, `${all.reduce((total, { balance }) => total + BigInt(balance), 0n)}`] as const;
  });
  return {
    Disputes: {
      opened: disputes.length,
      'of answers that had been used': disputes.filter(({ isLate }) => isLate).length,
      dismissed: disputes.filter(({ isDismissed }) => isDismissed).length,
    },
    'Balances now, by kind of account': Object.fromEntries(totals.sort()),
  };
}

function show(period: string, sections: Record<string, Figures>, lastHash: string | null): void {
  printLine(`# Transparency report\n\n${period}`);
  for (const [title, figures] of Object.entries(sections)) {
    const rows = Object.entries(figures).map(([name, value]) => `- ${name}: ${value}`);
    printLine(`\n## ${title}\n\n${rows.join('\n') || 'None.'}`);
  }
  const limits = 'Runs that were forgotten, and what other data directories have, are not counted.';
  printLine(`\n## Source\n\n${folded(`${limits} The audit logs end with these hashes:`, 0)}\n`);
  for (const hash of lastHash?.split(' ') ?? ['none: they are empty']) printLine(`    ${hash}`);
}

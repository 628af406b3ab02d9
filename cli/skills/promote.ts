/** `skein skills promote`: chooses a skill's default version, based on run receipts or, for a planner, on its plans. */

import { hash } from 'node:crypto';
import { verifyReceipt } from '../../bin/verify-receipt.mjs';
import { errorOf, failure, valueIn } from '../../contracts/index.ts';
import { isCutOff, type RunSummary } from '../../runs/index.ts';
import type { Receipt } from '../../runtime/index.ts';
import {
  type Comparison,
  compareVersions,
  type Evaluation,
  PROMOTION_RECEIPTS_MAX,
  type Sample,
} from '../../skills/index.ts';
import { type NodeClients, withNodes } from '../shared/each-node.ts';
import {
  bold,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  wrap,
} from '../shared/output.ts';
import { shareChange } from '../shared/reach.ts';
import { nodesOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import {
  countRefusal,
  lineageOf,
  printPromotion,
  recordFirst,
  recordPromotion,
  type Version,
  whyDisputed,
} from './lineage.ts';
import { compareAsPlanners, type PlannerOptions } from './promote-planner.ts';
import { registryReport, versionIn } from './registry.ts';

export interface PromoteOptions
  extends GlobalOptions,
    Partial<Pick<PlannerOptions, 'goals' | 'profile' | 'yes'>> {
  /** The reason for promoting regardless of the comparison. */
  readonly force?: string;
  readonly dryRun?: boolean;
}

/** What the comparison of two versions has found. */
interface Evidence {
  readonly comparison: Pick<Comparison, 'verdict' | 'why'>;
  readonly receipts: Readonly<Record<string, string>>;
  readonly evaluation?: Evaluation;
  /** Why even `--force` cannot promote the candidate. */
  readonly refusal?: string;
  /** What to do if the candidate is not promoted. */
  readonly advice?: string;
}

export const promoteCommand = (named: string, options: PromoteOptions) =>
  withNodes(
    { ...options, changes: !options.dryRun || options.goals !== undefined },
    async (nodes) => {
      const { force, dryRun, json, data, goals } = options;
      const { name, version } = valueIn(await versionIn(named));
      const refuse = async (reason: string): Promise<never> => {
        if (!dryRun) await countRefusal(nodes);
        return valueIn(failure('PROMOTION_REFUSED', { skill: named, reason }));
      };
      if (force?.trim() === '')
        valueIn(
          failure('ARGUMENT_INVALID', {
            argument: '--force',
            found: 'nothing',
            expected: 'a reason',
          }),
        );
      const held = valueIn(await registryReport(options)).entries.filter(
        (each) => each.name === name && each.contentHash !== null && each.yanked === null,
      ) as readonly Version[];
      const candidate = held.find((each) => each.version === version);
      if (!candidate) return valueIn(failure('SKILL_NOT_FOUND', { skill: named }));
      let last = lineageOf(name, data).at(-1);
      if (last?.said.contentHash === candidate.contentHash) return printPromotion(last, json);
      const disputed = await whyDisputed(nodes, candidate.contentHash);
      if (disputed) await refuse(disputed);
      const inUse = last?.said ?? held.findLast((each) => each !== candidate);
      if (!inUse && goals !== undefined) {
        const problem = { found: `no other version of ${name}`, expected: 'one to compare with' };
        valueIn(failure('ARGUMENT_INVALID', { argument: '--goals', ...problem }));
      }
      const evidence: Evidence | undefined =
        inUse &&
        (goals === undefined
          ? await compareAsSkills(inUse, candidate, nodes, options)
          : await compareAsPlanners([inUse, candidate], nodes, { ...options, goals }));
      const { receipts = {}, comparison, evaluation, refusal, advice } = evidence ?? {};
      if (comparison && !json) printLine(wrap(`${bold(comparison.verdict)}: ${comparison.why}`, 2));
      const isChosen = !comparison || comparison.verdict === 'better' || force !== undefined;
      if (refusal) await refuse(refusal);
      if (!isChosen || dryRun) {
        if (!dryRun) await countRefusal(nodes);
        if (json) printJson({ comparison, generation: null });
        const current = last?.said.version ?? 'the highest version until one is promoted';
        printNote(wrap(`Not promoted. ${name} still resolves to ${current}.`, 2));
        if (advice) printNote(advice);
        return isChosen ? 0 : 1;
      }
      if (inUse && !last) last = await recordFirst(nodes, inUse);
      const found = comparison ? `${comparison.verdict}: ${comparison.why}` : 'the first';
      const why = force === undefined ? found : `forced: ${force}`.slice(0, 300);
      const grounds = {
        parent: last?.hash ?? null,
        why,
        receipts: force === undefined ? receipts : {},
        ...(evaluation && force === undefined && { evaluation }),
      };
      const promoted = await recordPromotion(nodes, candidate, grounds);
      await shareChange(data, `promotions/${name}`);
      return printPromotion(promoted, json, { comparison });
    },
  );

async function compareAsSkills(
  inUse: Version,
  candidate: Version,
  nodes: NodeClients,
  { data, json }: GlobalOptions,
): Promise<Evidence> {
  const { receipts, comparison } = await compare(inUse, candidate, nodes, data);
  if (!json) show(comparison, [inUse.version, candidate.version]);
  const { contradictions } = comparison;
  const advice = adviceAfter(comparison, candidate);
  return {
    comparison,
    receipts,
    ...(contradictions > 0 && { refusal: `its replicas disagreed on ${contradictions} inputs` }),
    ...(advice && { advice }),
  };
}

function adviceAfter(
  { verdict, inputs, candidate }: Comparison,
  { name, version }: Version,
): string | undefined {
  if (candidate.agreed < 1)
    return `If the new outputs are right: skein skills evolve ${name} ${name}@${version} --examples FILE`;
  if (verdict !== 'not enough evidence') return undefined;
  return inputs < 10
    ? 'Run both versions on at least 10 identical inputs, or override with --force REASON.'
    : 'Run both versions on more inputs, or override with --force REASON.';
}

/**
 * Compares the versions by the receipts of the skill's latest runs. Each receipt is verified
 * independently.
 */
async function compare(inUse: Version, candidate: Version, nodes: NodeClients, data: string) {
  const own = (await nodesOf(data)).map(({ node }) => node);
  const samples = new Map([inUse, candidate].map((each) => [each.contentHash, [] as Sample[]]));
  const receipts: Record<string, string> = {};
  const limit = Math.floor(PROMOTION_RECEIPTS_MAX / nodes.length);
  for (const { ask, name } of nodes) {
    const wanted = { kind: 'runs', skill: candidate.name, isOver: true, isHere: true, limit };
    const runs = await ask<RunSummary[]>('/v1/queries', wanted);
    for (const [at, { runId: run, code }] of runs.entries()) {
      if (at % 100 === 99) printNote(`reading receipt ${at + 1} of ${runs.length} (${name})`);
      if (code === 'ANSWER_REVOKED') continue;
      const receipt = await ask<Receipt>('/v1/queries', { kind: 'receipt', run }).catch(
        (thrown) => {
          // The run belongs to another node, or has been resumed.
          if (!['RUN_NOT_FOUND', 'RUN_CONFLICT'].includes(errorOf(thrown).code)) throw thrown;
        },
      );
      if (!receipt) continue;
      const {
        calls,
        verified,
        node: signer,
        hashes: { policy },
      } = verifyReceipt(receipt).predicate;
      const disagreed = new Set(
        verified.flatMap((each: Record<string, unknown>) =>
          each.disagreed ? `${each.step}/${each.call}` : [],
        ),
      );
      for (const { step, call, outcome, cpuMs, hashes, by, via } of calls) {
        // A workflow's call of a tool or a service says nothing about its own code.
        if (via !== undefined) continue;
        // Failures and timings reported by another operator cannot be verified.
        if (by !== signer.id && !own.includes(by)) continue;
        if (!samples.has(hashes.package) || !hashes.input || isCutOff(outcome)) continue;
        const isContradicted = disagreed.has(`${step}/${call}`);
        samples.get(hashes.package)?.push({ ...hashes, policy, cpuMs, isContradicted });
        receipts[run] ??= hash('sha256', Buffer.from(receipt.payload, 'base64'));
      }
    }
  }
  const [before = [], after = []] = samples.values();
  return { receipts, comparison: compareVersions(before, after) };
}

function show({ inputs, inUse, candidate }: Comparison, versions: readonly string[]): void {
  const both = [inUse, candidate];
  const rows = (['finished', 'reproducible', 'agreed', 'lean', 'score'] as const).map((factor) => [
    factor,
    ...both.map((each) => each[factor].toFixed(2)),
  ]);
  if (inUse.hollow ?? candidate.hollow)
    rows.push(['answers', ...both.map(({ hollow = '' }) => hollow)]);
  if (inputs > 0) printTable([['', ...versions], ...rows], { right: [1, 2] });
}

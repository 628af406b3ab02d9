/**
 * `skein skills promote`, `lineage` and `rollback`: choose a skill's default version, based on run
 * receipts.
 */

import { hash } from 'node:crypto';
import { checkProof, verifyReceipt } from '../../bin/verify-receipt.mjs';
import { canonicalJson, counted, errorOf, failure, valueIn } from '../../contracts/index.ts';
import { skillsFolderOf } from '../../data-directory/index.ts';
import { isCutOff, type RunSummary } from '../../runs/index.ts';
import type { Receipt } from '../../runtime/index.ts';
import {
  type Comparison,
  compareVersions,
  type Generation,
  Lineages,
  type Promotion,
  type Sample,
} from '../../skills/index.ts';
import { type NodeClients, withNodes } from '../shared/each-node.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { shareChange } from '../shared/reach.ts';
import { nodesOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';
import { registryReport, versionIn } from './registry.ts';

export interface PromoteOptions extends GlobalOptions {
  /** The reason for promoting regardless of the comparison. */
  readonly force?: string;
  readonly dryRun?: boolean;
}
type Version = Pick<Promotion, 'name' | 'version' | 'contentHash'>;

/** The fields of a dispute that a promotion reads. */
interface Dispute {
  readonly id: string;
  readonly skill: string;
  readonly isDismissed: boolean;
}

const RUNS_MAX = 1_000;

export const promoteCommand = (named: string, options: PromoteOptions) =>
  withNodes({ ...options, changes: !options.dryRun }, async (nodes) => {
    const { force, dryRun, json, data } = options;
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
    if (last?.said.contentHash === candidate.contentHash)
      return printPromotion(last, undefined, json);
    const disputes = await Promise.all(nodes.map(({ ask }) => ask<Dispute[]>('disputes')));
    const open = disputes.flat().find(({ skill, isDismissed }) => skill === named && !isDismissed);
    if (open) await refuse(`${open.id} about one of its results is still open`);
    const inUse = last?.said ?? held.findLast((each) => each !== candidate);
    const { receipts = {}, comparison } = inUse ? await compare(inUse, candidate, nodes, data) : {};
    if (comparison && inUse && !json) show(comparison, [inUse.version, version]);
    const isChosen = !comparison || comparison.verdict === 'better' || force !== undefined;
    if (comparison?.contradictions)
      await refuse(`its replicas disagreed on ${comparison.contradictions} inputs`);
    if (!isChosen || dryRun) {
      if (!dryRun) await countRefusal(nodes);
      if (json) printJson({ comparison, generation: null });
      const current = last?.said.version ?? 'the highest version until one is promoted';
      printNote(wrap(`Not promoted. ${name} still resolves to ${current}.`, 2));
      if (comparison?.verdict === 'not enough evidence')
        printNote(
          comparison.inputs < 10
            ? 'Run both versions on at least 10 identical inputs, or override with --force REASON.'
            : 'Run both versions on more inputs, or override with --force REASON.',
        );
      return isChosen ? 0 : 1;
    }
    // The current version is recorded first, so that there is a generation to roll back to.
    if (inUse && !last)
      last = await recordPromotion(nodes, inUse, { parent: null, why: 'the first', receipts: {} });
    const found = comparison ? `${comparison.verdict}: ${comparison.why}` : 'the first';
    const why = force === undefined ? found : `forced: ${force}`.slice(0, 300);
    const grounds = {
      parent: last?.hash ?? null,
      why,
      receipts: force === undefined ? receipts : {},
    };
    const promoted = await recordPromotion(nodes, candidate, grounds);
    await shareChange(data, `promotions/${name}`);
    return printPromotion(promoted, comparison, json);
  });

/**
 * Compares the versions by the receipts of the skill's latest runs. Each receipt is verified
 * independently.
 */
async function compare(inUse: Version, candidate: Version, nodes: NodeClients, data: string) {
  const own = (await nodesOf(data)).map(({ node }) => node);
  const samples = new Map([inUse, candidate].map((each) => [each.contentHash, [] as Sample[]]));
  const receipts: Record<string, string> = {};
  const limit = Math.floor(RUNS_MAX / nodes.length);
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

function show(
  { verdict, why, inputs, inUse, candidate }: Comparison,
  versions: readonly string[],
): void {
  const both = [inUse, candidate];
  const rows = (['finished', 'reproducible', 'agreed', 'lean', 'score'] as const).map((factor) => [
    factor,
    ...both.map((each) => each[factor].toFixed(2)),
  ]);
  if (inUse.hollow ?? candidate.hollow)
    rows.push(['answers', ...both.map(({ hollow = '' }) => hollow)]);
  if (inputs > 0) printTable([['', ...versions], ...rows], { right: [1, 2] });
  printLine(wrap(`${bold(verdict)}: ${why}`, 2));
}

/** The refusal is reported to the user even if the node cannot count it. */
const countRefusal = ([{ ask }]: NodeClients): Promise<unknown> =>
  ask('promotion-refusal', {}).catch(() => undefined);

const recordPromotion = (
  [{ ask }]: NodeClients,
  { name, version, contentHash }: Version,
  grounds: Pick<Promotion, 'parent' | 'why' | 'receipts'>,
) => ask<Generation>('promotion', { name, version, contentHash, by: userName(), ...grounds });

function printPromotion(
  generation: Generation,
  comparison: Comparison | undefined,
  json: boolean,
): number {
  const { name, version, contentHash } = generation.said;
  const hashes = `content ${contentHash.slice(0, 12)}, generation ${generation.hash.slice(0, 12)}`;
  if (json) printJson({ comparison, generation });
  else printLine(`${green(`${name} now resolves to ${version}`)}: ${hashes}`);
  return 0;
}

/**
 * @throws LINEAGE_BROKEN as a `SkeinException` unless every generation is in its node's signed log
 */
function lineageOf(name: string, data: string): readonly Generation[] {
  const all = valueIn(new Lineages(skillsFolderOf(data)).of(name));
  try {
    for (const { said, proof, node } of all)
      checkProof({ proof }, canonicalJson(said), { node, log: `skein.dev/${node.id}` });
    return all;
  } catch (thrown) {
    const reason = (thrown as Error).message;
    return valueIn(failure('LINEAGE_BROKEN', { skill: name, reason }));
  }
}

export async function lineageCommand(name: string, { data, json }: GlobalOptions): Promise<number> {
  try {
    const all = lineageOf(name, data);
    if (json) printJson(all);
    else if (all.length === 0) printLine(`No version of ${name} has been promoted.`);
    for (const [at, { hash: own, said, node }] of json ? [] : all.entries()) {
      const use = at === all.length - 1 ? green('  current') : '';
      printLine(
        `${bold(own.slice(0, 12))}  ${said.version}  ${shortTime(said.atMs)}  by ${said.by}${use}`,
      );
      printLine(`  ${wrap(said.why, 2)}`);
      printLine(`  ${counted(Object.keys(said.receipts).length, 'receipt')}; logged by ${node.id}`);
    }
    return 0;
  } catch (thrown) {
    return reportError(errorOf(thrown), json);
  }
}

export const rollbackCommand = (name: string, to: string | undefined, options: GlobalOptions) =>
  withNodes({ ...options, changes: true }, async (nodes) => {
    const all = lineageOf(name, options.data);
    // The search starts before the current version's first promotion, so a second rollback goes
    // further back.
    const since = all.findIndex(({ said }) => said.contentHash === all.at(-1)?.said.contentHash);
    const meant =
      to === undefined
        ? all.slice(0, since).slice(-1)
        : all.filter(({ hash: own, said }) => own.startsWith(to) || said.version === to);
    const [wanted] = meant;
    if (!wanted || meant.some(({ said }) => said.contentHash !== wanted.said.contentHash)) {
      const expected = `the hash of one of the ${all.length} generations in \`skein skills lineage ${name}\``;
      return valueIn(
        failure('ARGUMENT_INVALID', {
          argument: 'generation',
          found: to ?? 'no earlier version',
          expected,
        }),
      );
    }
    const why = `back to ${wanted.hash.slice(0, 12)}`;
    const grounds = { parent: all.at(-1)?.hash ?? null, why, receipts: {} };
    const restored = await recordPromotion(nodes, wanted.said, grounds);
    await shareChange(options.data, `promotions/${name}`);
    return printPromotion(restored, undefined, options.json);
  });

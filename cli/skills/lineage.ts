/** Reads and extends the lineage of a skill. `skein skills lineage` and `rollback` are here too. */

import { WORKER_OPERATOR } from '../../actors/index.ts';
import { checkProof } from '../../bin/verify-receipt.mjs';
import {
  canonicalJson,
  counted,
  errorOf,
  type Failure,
  failure,
  printable,
  valueIn,
} from '../../contracts/index.ts';
import { skillsFolderOf } from '../../runtime/data-directory/index.ts';
import { type Evaluation, type Generation, Lineages, type Promotion } from '../../skills/index.ts';
import { type NodeClients, withNodes } from '../shared/each-node.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { shareChange } from '../shared/reach.ts';
import { userName } from '../shared/user-name.ts';

export type Version = Pick<Promotion, 'name' | 'version' | 'contentHash'>;

/** The fields of a dispute that a promotion reads. */
interface Dispute {
  readonly id: string;
  /** The content hash. Candidates that are not registered may share a version number. */
  readonly package: string;
  readonly isDismissed: boolean;
  readonly operator?: string;
}

/**
 * Returns why open disputes block the promotion of a package. They suggest that its results
 * differ between machines. The workers of one operator cannot show that, because they may just lie.
 */
export async function whyDisputed(
  nodes: NodeClients,
  contentHash: string,
): Promise<string | undefined> {
  const disputes = await Promise.all(nodes.map(({ ask }) => ask<Dispute[]>('disputes')));
  const open = disputes.flat().filter((each) => each.package === contentHash && !each.isDismissed);
  const ofMember = open.find(({ operator }) => !operator?.startsWith(WORKER_OPERATOR));
  if (ofMember) return `${ofMember.id} about one of its results is still open`;
  const operators = [...new Set(open.map(({ operator }) => operator))].sort();
  return operators.length > 1
    ? `the workers of ${operators.join(' and ')} got other results than the node; see \`skein dispute\``
    : undefined;
}

/** The refusal is reported to the user even if the node cannot count it. */
export const countRefusal = ([{ ask }]: NodeClients): Promise<unknown> =>
  ask('promotion-refusal', {}).catch(() => undefined);

export const recordPromotion = (
  [{ ask }]: NodeClients,
  { name, version, contentHash }: Version,
  grounds: Pick<Promotion, 'parent' | 'why' | 'receipts' | 'evaluation'>,
) => ask<Generation>('promotion', { name, version, contentHash, by: userName(), ...grounds });

/** Records the version in use before the first real promotion, so that a rollback has a target. */
export const recordFirst = (nodes: NodeClients, version: Version): Promise<Generation> =>
  recordPromotion(nodes, version, { parent: null, why: 'the first', receipts: {} });

/** With `json`, the fields of `evidence` are printed too. */
export function printPromotion(generation: Generation, json: boolean, evidence = {}): number {
  const { name, version, contentHash } = generation.said;
  const hashes = `content ${contentHash.slice(0, 12)}, generation ${generation.hash.slice(0, 12)}`;
  if (json) printJson({ ...evidence, generation });
  else printLine(`${green(`${name} now resolves to ${version}`)}: ${hashes}`);
  return 0;
}

/**
 * @throws LINEAGE_BROKEN as a `SkeinException` unless every generation is in its node's signed log
 */
export function lineageOf(name: string, data: string): readonly Generation[] {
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
      for (const line of said.evaluation ? linesOf(said.evaluation) : [])
        printLine(`  ${wrap(line, 2)}`);
      printLine(`  ${counted(Object.keys(said.receipts).length, 'receipt')}; logged by ${node.id}`);
    }
    return 0;
  } catch (thrown) {
    return reportError(errorOf(thrown), json);
  }
}

function linesOf(evaluation: Evaluation): readonly string[] {
  const { evaluator, examples, correct, correctBefore, replicas, operators, proposal } = evaluation;
  const before = correct > correctBefore ? `up from ${correctBefore}` : 'as before';
  const score = `${correct} of ${examples} correct, ${before}; ${counted(replicas, 'replica')}; evaluator ${evaluator.slice(0, 12)}`;
  const lines = [score];
  const confirmed = Object.entries(operators ?? {}).map(([name, count]) => `${count} by ${name}`);
  if (operators) lines.push(printable(`outputs confirmed: ${confirmed.join(', ')}`));
  if (!proposal) return lines;
  const ancestors = proposal.ancestors.map((each) => each.slice(0, 12)).join(' < ');
  return [
    ...lines,
    printable(`written by ${proposal.model} from ${ancestors}; seed ${proposal.seed}`),
  ];
}

function nothingToRestore(name: string, to: string | undefined, generations: number): Failure {
  const lineage = `\`skein skills lineage ${name}\``;
  if (to !== undefined) {
    const expected = `the hash of one of the ${generations} generations in ${lineage}`;
    return failure('ARGUMENT_INVALID', { argument: 'generation', found: to, expected });
  }
  const expected = `a skill whose current version replaced an earlier one; see ${lineage}`;
  return failure('ARGUMENT_INVALID', { argument: 'name', found: name, expected });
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
    if (!wanted || meant.some(({ said }) => said.contentHash !== wanted.said.contentHash))
      return valueIn(nothingToRestore(name, to, all.length));
    const current = all.at(-1) as Generation;
    const grounds = {
      parent: current.hash,
      why: `back to ${wanted.hash.slice(0, 12)}`,
      receipts: {},
    };
    const isCurrent = wanted.said.contentHash === current.said.contentHash;
    const restored = isCurrent ? current : await recordPromotion(nodes, wanted.said, grounds);
    await shareChange(options.data, `promotions/${name}`);
    return printPromotion(restored, options.json);
  });

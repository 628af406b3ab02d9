/** `skein memory`: lists, searches and deletes agents' memories and document indexes. */

import { askNode } from '../../../cli/shared/ask-node.ts';
import {
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  printNote,
  reportError,
  wrap,
} from '../../../cli/shared/output.ts';
import { printTable } from '../../../cli/shared/table.ts';
import {
  counted,
  DEFAULT_TENANT,
  failure,
  printable,
  type TenantId,
} from '../../../contracts/index.ts';
import type { Query, QueryAnswers, RecallQuery } from '../../../runtime/index.ts';

export interface MemoryOptions extends GlobalOptions {
  readonly index?: boolean;
  readonly tenant?: TenantId;
  readonly limit?: number;
  readonly mode?: RecallQuery['mode'];
  readonly tokens?: number;
  readonly forget?: readonly string[];
  readonly forgetAll?: boolean;
}

export async function memoryCommand(
  agent: string | undefined,
  goal: string | undefined,
  options: MemoryOptions,
): Promise<number> {
  const { json, index, forget, forgetAll = false } = options;
  if (!forget && !forgetAll) {
    if (agent === undefined) return listCommand(options);
    if (!index) return recallCommand(agent, goal, options);
    return goal === undefined
      ? documentsCommand(agent, options)
      : searchCommand(agent, goal, options);
  }
  if (agent === undefined || goal !== undefined) {
    const found = agent === undefined ? 'no agent' : 'a goal as well';
    const expected = 'skein memory AGENT --forget ID, or --forget-all';
    const argument = forget ? '--forget' : '--forget-all';
    return reportError(failure('ARGUMENT_INVALID', { argument, found, expected }).error, json);
  }
  return forgetCommand(agent, forget ?? 'all', options);
}

/** Prints the answer to a query, as JSON or with `print`. */
async function show<Q extends Query>(
  { data, json }: MemoryOptions,
  query: Q,
  print: (answer: QueryAnswers[Q['kind']]) => void,
): Promise<number> {
  const found = await askNode<QueryAnswers[Q['kind']]>(data, {
    path: '/v1/queries',
    body: query,
    isReadOnly: true,
    isClusterWide: true,
  });
  if (!found.ok) return reportError(found.error, json);
  if (json) printJson(found.value);
  else print(found.value);
  return 0;
}

function listCommand(options: MemoryOptions): Promise<number> {
  const { index, tenant } = options;
  const kind = index ? 'indexes' : 'agents';
  return show(options, { kind, ...(tenant === undefined ? {} : { tenant }) }, (all) => {
    if (all.length === 0)
      return printLine(index ? 'There are no indexes.' : 'No agent has any memories.');
    printTable(
      all.map((each) => {
        const size =
          'facts' in each ? counted(each.facts, 'fact') : counted(each.passages, 'passage');
        const owner = each.tenant === DEFAULT_TENANT ? '' : `, tenant ${each.tenant}`;
        return [printable(each.agent), size + owner];
      }),
    );
  });
}

function recallCommand(
  agent: string,
  goal: string | undefined,
  options: MemoryOptions,
): Promise<number> {
  const { tokens: maxTokens = 100_000 } = options;
  const wanted = { ...scopeOf(agent, options), maxTokens, ...(goal === undefined ? {} : { goal }) };
  return show(options, { kind: 'relevant-memories', ...wanted }, ({ facts, leftOut }) => {
    if (facts.length + leftOut.length === 0)
      printHint(
        goal === undefined
          ? `${printable(agent)} has no memories. To list the agents that do: skein memory`
          : `No memory of ${printable(agent)} matches. To list the agents that have any: skein memory`,
      );
    for (const { id, text, about, atMs, pinned } of facts) {
      printLine(dim(`${id}  ${dayOf(atMs)}${pinned ? '  pinned' : ''}`));
      if (about !== undefined) printText(`about ${about}`);
      printText(text);
    }
    if (leftOut.length > 0)
      printLine(
        dim(`${counted(leftOut.length, 'fact')} omitted to stay within ${maxTokens} tokens`),
      );
  });
}

const documentsCommand = (agent: string, options: MemoryOptions): Promise<number> =>
  show(options, { kind: 'documents', ...scopeOf(agent, options) }, (documents) => {
    if (documents.length === 0)
      return printHint(`${printable(agent)} has no documents. ${LIST_INDEXES}`);
    printTable(
      documents.map(({ id, passages, atMs, metadata }) => [
        printable(id),
        counted(passages, 'passage'),
        dayOf(atMs),
        metadata ? printable(JSON.stringify(metadata)) : '',
      ]),
    );
  });

const searchCommand = (agent: string, goal: string, options: MemoryOptions): Promise<number> =>
  show(options, { kind: 'passages', ...scopeOf(agent, options), goal }, (passages) => {
    if (passages.length === 0) printHint(`Nothing in ${printable(agent)} matches. ${LIST_INDEXES}`);
    for (const { id, part, score, excerpt } of passages) {
      printLine(dim(`${printable(id)}  part ${part}  score ${score.toFixed(2)}`));
      printText(excerpt);
    }
  });

const LIST_INDEXES = 'To list the indexes: skein memory --index';
const scopeOf = (
  agent: string,
  { tenant = DEFAULT_TENANT, limit = 20, mode }: MemoryOptions,
): { agent: string; tenant: TenantId; limit: number } => ({
  agent,
  tenant,
  limit,
  ...(mode && { mode }),
});
const dayOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);
const printText = (text: string): void =>
  printLine(`  ${wrap(printable(text.replace(/\s+/g, ' ').trim()), 2)}`);

async function forgetCommand(
  agent: string,
  ids: readonly string[] | 'all',
  { data, json, index, tenant = DEFAULT_TENANT }: MemoryOptions,
): Promise<number> {
  const gone = await askNode<number>(data, {
    path: `/v1/memories/${encodeURIComponent(agent)}/forget`,
    body: { tenant, ids, ...(index && { isIndex: true }) },
    isClusterWide: true,
  });
  if (!gone.ok) return reportError(gone.error, json);
  const [unit, place] = index ? ['document', 'index'] : ['fact', 'memory of'];
  if (json) printJson({ forgotten: gone.value });
  else printLine(`Deleted ${counted(gone.value, unit)} from the ${place} ${printable(agent)}.`);
  const missing = ids === 'all' ? 0 : new Set(ids).size - gone.value;
  const command = `skein memory ${index ? '--index ' : ''}${agent}`;
  if (missing > 0) printNote(`${missing} of the IDs were not found. To list them: ${command}`);
  return missing > 0 ? 1 : 0;
}

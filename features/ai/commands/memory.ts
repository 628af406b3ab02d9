/** `skein memory`: lists, searches and deletes agents' memories. */

import { askNode } from '../../../cli/shared/ask-node.ts';
import {
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
  wrap,
} from '../../../cli/shared/output.ts';
import { printTable } from '../../../cli/shared/table.ts';
import { DEFAULT_TENANT, failure, printable, type TenantId } from '../../../contracts/index.ts';
import type { QueryAnswers } from '../../../runtime/index.ts';

export interface MemoryOptions extends GlobalOptions {
  readonly tenant?: TenantId;
  readonly limit?: number;
  readonly tokens?: number;
  readonly forget?: readonly string[];
  readonly forgetAll?: boolean;
}

const countOf = (facts: number): string => `${facts} ${facts === 1 ? 'fact' : 'facts'}`;

export async function memoryCommand(
  agent: string | undefined,
  goal: string | undefined,
  options: MemoryOptions,
): Promise<number> {
  const { json, forget, forgetAll = false } = options;
  if (!forget && !forgetAll)
    return agent === undefined ? agentsCommand(options) : recallCommand(agent, goal, options);
  if (agent === undefined || goal !== undefined) {
    const found = agent === undefined ? 'no agent' : 'a goal as well';
    const expected = 'skein memory AGENT --forget ID, or --forget-all';
    const argument = forget ? '--forget' : '--forget-all';
    return reportError(failure('ARGUMENT_INVALID', { argument, found, expected }).error, json);
  }
  return forgetCommand(agent, forget ?? 'all', options);
}

async function agentsCommand({ data, json, tenant }: MemoryOptions): Promise<number> {
  const query = { kind: 'agents', ...(tenant === undefined ? {} : { tenant }) } as const;
  const found = await askNode<QueryAnswers['agents']>(data, {
    path: '/v1/queries',
    body: query,
    isReadOnly: true,
    isClusterWide: true,
  });
  if (!found.ok) return reportError(found.error, json);
  if (json) printJson(found.value);
  else if (found.value.length === 0) printLine('No agent has any memories.');
  else
    printTable(
      found.value.map(({ agent, facts, tenant: of }) => [
        printable(agent),
        `${countOf(facts)}${of === DEFAULT_TENANT ? '' : `, tenant ${of}`}`,
      ]),
    );
  return 0;
}

async function recallCommand(
  agent: string,
  goal: string | undefined,
  { data, json, tenant = DEFAULT_TENANT, limit = 20, tokens = 100_000 }: MemoryOptions,
): Promise<number> {
  const query = {
    kind: 'relevant-memories',
    agent,
    tenant,
    limit,
    maxTokens: tokens,
    ...(goal === undefined ? {} : { goal }),
  } as const;
  const found = await askNode<QueryAnswers['relevant-memories']>(data, {
    path: '/v1/queries',
    body: query,
    isReadOnly: true,
    isClusterWide: true,
  });
  if (!found.ok) return reportError(found.error, json);
  const { facts, leftOut } = found.value;
  if (json) printJson(found.value);
  else if (facts.length + leftOut.length === 0)
    printLine(`${printable(agent)} has no memories. To list the agents that do: skein memory`);
  for (const { id, text, about, atMs } of json ? [] : facts) {
    const day = new Date(atMs).toISOString().slice(0, 10);
    printLine(dim(`${id}  ${day}`));
    if (about !== undefined) printLine(`  ${wrap(`about ${plain(about)}`, 2)}`);
    printLine(`  ${wrap(plain(text), 2)}`);
  }
  if (!json && leftOut.length > 0)
    printLine(dim(`${countOf(leftOut.length)} omitted to stay within ${tokens} tokens`));
  return 0;
}

const plain = (text: string): string => printable(text.replace(/\s+/g, ' ').trim());

async function forgetCommand(
  agent: string,
  ids: readonly string[] | 'all',
  { data, json, tenant = DEFAULT_TENANT }: MemoryOptions,
): Promise<number> {
  const gone = await askNode<number>(data, {
    path: `/v1/memories/${encodeURIComponent(agent)}/forget`,
    body: { tenant, ids },
    isClusterWide: true,
  });
  if (!gone.ok) return reportError(gone.error, json);
  if (json) printJson({ forgotten: gone.value });
  else printLine(`Deleted ${countOf(gone.value)} from the memory of ${printable(agent)}.`);
  const missing = ids === 'all' ? 0 : new Set(ids).size - gone.value;
  if (missing > 0)
    printNote(`${missing} of the IDs were not found. To list them: skein memory ${agent}`);
  return missing > 0 ? 1 : 0;
}

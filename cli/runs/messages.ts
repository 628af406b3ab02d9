/** The commands that send a signal, an update or a query to a run. */

import type { Json, Result } from '../../contracts/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { readInput } from '../shared/input.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printValue,
  reportError,
} from '../shared/output.ts';
import { userName } from '../shared/user-name.ts';
import type { FilterActionOptions } from './filter-actions.ts';
import { warnIfNotReplicated } from './run-actions.ts';

/** Sends a signal to all runs that the filters select. */
export async function signalAllCommand(
  name: string,
  options: FilterActionOptions & { readonly value?: string },
): Promise<number> {
  const value = await readInput(options.value, '--value');
  if (!value.ok) return reportError(value.error, options.json);
  const { filterActionCommand } = await import('./filter-actions.ts');
  return filterActionCommand('signal', options, { signal: { name, value: value.value as Json } });
}

export async function signalCommand(
  id: string,
  name: string,
  given: string | undefined,
  { data, json, idempotencyKey }: GlobalOptions & { readonly idempotencyKey?: string },
): Promise<number> {
  const value = await readInput(given, 'value');
  if (!value.ok) return reportError(value.error, json);
  const sent = { by: userName(), ...(value.value === undefined ? {} : { value: value.value }) };
  const path = `/v1/runs/${encodeURIComponent(id)}/signal`;
  const body = { name, ...sent, idempotencyKey };
  const result = await askNode<unknown>(data, { path, body });
  if (!result.ok) return reportError(result.error, json);
  await warnIfNotReplicated(data);
  if (json) printJson({ run: id, signal: name });
  else printLine(`Sent signal ${name} to ${id}.`);
  return 0;
}

/** Prints the answer of a query that the workflow has registered. */
export async function queryCommand(
  id: string,
  name: string,
  given: string | undefined,
  { data, json }: GlobalOptions,
): Promise<number> {
  const input = await readInput(given, 'input');
  if (!input.ok) return reportError(input.error, json);
  const path = `/v1/runs/${encodeURIComponent(id)}/query`;
  const body = { name, input: input.value };
  return printAnswer(await askNode<Json>(data, { path, body, isReadOnly: true }), json);
}

/** Prints the reply of a workflow's handler. */
export async function updateCommand(
  id: string,
  name: string,
  given: string | undefined,
  options: GlobalOptions & { readonly idempotencyKey?: string; readonly timeout?: number },
): Promise<number> {
  const { data, json, idempotencyKey, timeout: timeoutMs } = options;
  const value = await readInput(given, 'value');
  if (!value.ok) return reportError(value.error, json);
  const path = `/v1/runs/${encodeURIComponent(id)}/update`;
  const body = { name, by: userName(), value: value.value, idempotencyKey, timeoutMs };
  return printAnswer(await askNode<Json>(data, { path, body }), json);
}

function printAnswer(answer: Result<Json>, json: GlobalOptions['json']): number {
  if (!answer.ok) return reportError(answer.error, json);
  const value = answer.value ?? null;
  if (json) printJson(value);
  else printValue(typeof value === 'string' ? value : JSON.stringify(value, null, 2));
  return 0;
}

/**
 * `skein/workflow` inside the sandbox. It is bundled into each workflow's package, so a run keeps the
 * runtime that it started with. Any change to this folder changes the content hashes of those packages.
 */

import { workflow as define, type Workflow } from '../../../contracts/authoring/workflow/index.ts';
import type { WorkflowGuest, WorkflowHost } from '../../../contracts/index.ts';
import { supportRewrittenCode } from './async-functions.ts';
import { hasGates } from './gates.ts';
import { perRun } from './run-state.ts';
import { instanceOf } from './validated-instance.ts';

export {
  CallError,
  CancelledError,
  decodeValue,
  encodeValue,
  typed,
  UnsupportedValueError,
} from '../../../contracts/authoring/workflow/index.ts';
export { millisecondsOf } from './durations.ts';

supportRewrittenCode();

const defined = perRun(() => new Map<string, Workflow>());

/** Defines a workflow, and registers it so that a child run can find it by name. */
export const workflow = (name: string, run: Workflow['run'], options?: object): Workflow => {
  const definition = define(name, run, options);
  if (defined().has(name)) throw new TypeError(`two workflows are named ${name}`);
  defined().set(name, definition);
  return definition;
};

/** Returns the data of a definition from which the manifest of its package is derived. */
export function describeWorkflow(definition: Workflow): object {
  const all = [...defined().values()];
  return {
    ...dataOf(definition),
    hasGates: all.some(hasGates),
    options: all.map(optionNamesOf),
    all: all.map(dataOf),
  };
}

function dataOf(definition: Workflow): object {
  const { run, input, concurrency, rateLimit, debounce, priority, ...rest } = definition;
  const { signals, updates, queries, events, ...data } = rest;
  return { ...data, hasIdlePriority: priority !== undefined && !concurrency && !rateLimit };
}

/** Returns a workflow's name, and the names of its options with those of their fields. */
function optionNamesOf({ name, run: _, ...options }: Workflow): readonly [string, object] {
  const given = (value: unknown) =>
    Object.entries(Object(value)).filter(([, each]) => each !== undefined);
  const fieldsOf = (value: unknown) =>
    typeof value === 'object' ? given(value).map(([field]) => field) : [];
  return [name, given(options).map(([option, value]) => [option, fieldsOf(value)])];
}

/** The package's `workflow` export, through which the sandbox executes one run. */
export const createInstance = (host: WorkflowHost): WorkflowGuest => instanceOf(defined(), host);

type Capabilities = Record<string, Record<string, (...args: unknown[]) => unknown>>;

/** The package's default export. A replay and the test kit execute a host call of the workflow as a skill call of it. */
export function performHostCall(
  { name, args }: { readonly name: string; readonly args: readonly unknown[] },
  ctx: Capabilities,
): unknown {
  const [capability = '', method = ''] = name.split('.');
  return ctx[capability]?.[method]?.(...args);
}

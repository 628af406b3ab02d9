/** Checks what a scenario file declares, so that a mistake is reported before anything runs. */

import type { Workflow } from '../../../contracts/authoring/workflow/index.ts';
import { assertKnownOptions, knownOptions } from '../../../contracts/index.ts';
import { millisecondsOf } from '../../../skills/guest/workflow/durations.ts';
import { requireArgument } from '../expectation.ts';
import type { Invariant, Scenario, ScenarioCode } from './types.ts';

const SCENARIO_OPTIONS = knownOptions<Scenario>({
  workflows: true,
  reuseContext: true,
  setUp: true,
  clients: true,
  tenants: true,
  faults: true,
  for: true,
  nodes: true,
});
const CODE_OPTIONS = knownOptions<ScenarioCode>({
  tools: true,
  fetch: true,
  before: true,
  load: true,
  invariants: true,
});
const PROBE_FIELDS: Readonly<Record<string, readonly string[]>> = {
  http: ['http', 'status', 'contains'],
  command: ['command'],
  prometheus: ['prometheus', 'query'],
};
const CLIENTS_MAX = 100_000;
const NODES_MAX = 1_000;
const DAY_MS = 86_400_000;
/** A live experiment adds a prefix, and the whole name has at most 64 characters. */
const TENANT = /^[A-Za-z0-9][\w.-]{0,39}$/;

/**
 * Declares a scenario, which `testScenario`, `skein sim --scenario` and `skein chaos run --scenario` execute.
 * A scenario is trusted code, and a simulation does not sandbox its workflows and actors.
 * @throws SkeinException with ARGUMENT_INVALID.
 * @example
 * export default scenario({
 *   workflows: new URL('./workflows', import.meta.url),
 *   setUp() {
 *     const charged: string[] = [];
 *     return {
 *       tools: { charge: (id: string) => void charged.push(id) },
 *       load: (app, { id }) => app.start('order', id),
 *       invariants: { 'no order is charged twice': () => new Set(charged).size === charged.length },
 *     };
 *   },
 * });
 */
export function scenario<Workflows = Workflow>(declared: Scenario<Workflows>): Scenario<Workflows> {
  requireArgument(isObject(declared), 'scenario', {
    found: declared,
    expected: 'an object with workflows and setUp, as the default export of a scenario file',
  });
  assertKnownOptions('scenario', SCENARIO_OPTIONS, declared);
  const { workflows, setUp, clients, tenants, faults = [], nodes, reuseContext = false } = declared;
  const folders = [workflows].flat();
  const isFolder = (each: unknown): boolean =>
    each instanceof URL || (typeof each === 'string' && each !== '');
  requireArgument(folders.length > 0 && folders.every(isFolder), 'workflows', {
    found: workflows,
    expected: 'the path or URL of a folder, or an array of them',
  });
  requireArgument(typeof reuseContext === 'boolean', 'reuseContext', {
    found: reuseContext,
    expected: 'true or false',
  });
  requireFunction('setUp', setUp);
  if (clients !== undefined) requireCount('clients', clients, CLIENTS_MAX);
  if (nodes !== undefined) requireCount('nodes', nodes, NODES_MAX);
  if (declared.for !== undefined) faultPhaseMs(declared.for);
  requireArgument(Array.isArray(faults), 'faults', { found: faults, expected: 'an array' });
  const names = isObject(tenants) ? Object.keys(tenants) : [];
  const hasTenants = names.length > 0 && names.every((name) => TENANT.test(name));
  requireArgument(tenants === undefined || hasTenants, 'tenants', {
    found: tenants,
    expected: 'settings by name, such as { acme: {} }, with names of up to 40 characters',
  });
  return declared;
}

/** @throws SkeinException with ARGUMENT_INVALID. */
export function faultPhaseMs(duration: NonNullable<Scenario['for']>): number {
  let ms = Number.NaN;
  try {
    ms = millisecondsOf(duration);
  } catch {
    // The check below reports it.
  }
  requireArgument(ms >= 100 && ms <= DAY_MS, 'for', {
    found: duration,
    expected: "a duration from 100 ms to one day, such as '30s'",
  });
  return ms;
}

/** @throws SkeinException with ARGUMENT_INVALID. */
export function requireCount(argument: string, found: number, max: number): void {
  const isCount = Number.isInteger(found) && found >= 1 && found <= max;
  requireArgument(isCount, argument, { found, expected: `an integer from 1 to ${max}` });
}

/** Checks what `setUp` has returned. The tools are checked where they are served. */
export function checkCode(code: ScenarioCode): ScenarioCode {
  requireArgument(isObject(code), 'the result of setUp', {
    found: code,
    expected: 'an object with load and invariants',
  });
  assertKnownOptions('the result of setUp', CODE_OPTIONS, code);
  const { load, before, fetch, invariants } = code;
  requireFunction('load', load);
  if (before !== undefined) requireFunction('before', before);
  if (fetch !== undefined) requireFunction('fetch', fetch);
  requireArgument(isObject(invariants), 'invariants', {
    found: invariants,
    expected: 'an object with a function or a probe for each name',
  });
  for (const [name, invariant] of Object.entries(invariants))
    requireArgument(typeof invariant === 'function' || isProbe(invariant), `invariants/${name}`, {
      found: invariant,
      expected: 'a function, { http: URL }, { command: [...] } or { prometheus: URL, query }',
    });
  return code;
}

function isProbe(probe: Exclude<Invariant, (...args: never[]) => unknown>): boolean {
  if (!isObject(probe)) return false;
  const fields = Object.keys(probe);
  const known = Object.entries(PROBE_FIELDS).find(([kind]) => fields.includes(kind))?.[1];
  if (!known || fields.some((field) => !known.includes(field))) return false;
  if ('command' in probe)
    return Array.isArray(probe.command) && typeof probe.command[0] === 'string';
  if ('http' in probe) return isHttpUrl(probe.http);
  return isHttpUrl(probe.prometheus) && typeof probe.query === 'string';
}

const isHttpUrl = (text: string): boolean => /^https?:$/.test(URL.parse(text)?.protocol ?? '');

const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const requireFunction = (argument: string, found: unknown): void =>
  requireArgument(typeof found === 'function', argument, { found, expected: 'a function' });

/** `skein policy check`, `show` and `explain`. */

import { DEFAULT_TENANT, printable, type Result, type TenantId } from '../../contracts/index.ts';
import type { ExplainQuery, Explanation, PolicyLine, PolicyView } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { jsonIn } from '../shared/input.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

/** Exits with 2 if the file has errors. Warnings do not count. */
export async function checkPolicyCommand(file: string, { json }: GlobalOptions): Promise<number> {
  const { checkPolicyFile } = await import('../../sandbox/index.ts');
  const { readCeiling } = await import('../../runtime/index.ts');
  if (/\.(ya?ml|json)$/.test(file)) {
    const ceiling = await readCeiling(file);
    if (!ceiling.ok) return reportError(ceiling.error, json);
    if (json) printJson({ ok: true, ceiling: ceiling.value });
    else printLine(`${green('valid')} resource limits ${printable(ceiling.value.name)}`);
    return 0;
  }
  const checked = await checkPolicyFile(file);
  if (!checked.ok) return reportError(checked.error, json);
  const { source, problems } = checked.value;
  const policies = source?.policies.length ?? null;
  if (json) printJson({ ok: source !== undefined, policies, hash: source?.hash ?? null, problems });
  else {
    for (const { severity, line, column, message, policy } of problems) {
      const named = policy === undefined ? '' : ` (${policy})`;
      printLine(`${file}:${line}:${column}: ${severity}: ${printable(message)}${named}`);
    }
    printLine(source ? `${green('valid')} ${policies} policies` : red('invalid'));
  }
  return source ? 0 : 2;
}

export async function showPolicyCommand(options: GlobalOptions): Promise<number> {
  const query = { kind: 'policy' as const };
  const found: Result<PolicyView> = await askNode(options.data, {
    path: '/v1/queries',
    body: query,
    isReadOnly: true,
  });
  if (!found.ok) return reportError(found.error, options.json);
  if (options.json) printJson(found.value);
  else showPolicy(found.value);
  return 0;
}

const DECIDED_BY = {
  file: 'the policy file',
  grants: 'the grants of each run (no policy file)',
  denied: 'default deny (everything is denied)',
} as const;

function showPolicy(view: PolicyView): void {
  const { decidedBy, file, ceiling, hash, problem, denials, list } = view;
  const rows = [[bold('decided by'), DECIDED_BY[decidedBy]]];
  if (file !== null) rows.push([bold('file'), file]);
  if (ceiling !== null)
    rows.push([
      bold('limits'),
      `${printable(ceiling)} (applies to every run, whatever the policy)`,
    ]);
  if (hash !== null) rows.push([bold('hash'), hash]);
  if (problem !== null) rows.push([red('problem'), printable(problem)]);
  printTable([...rows, [bold('denials'), `${denials} since the node started`]]);
  printTable(
    list.map(({ id, effect, risk = '', line }) => [effect, id, line ? `line ${line}` : '', risk]),
    { indent: 2 },
  );
}

export interface ExplainOptions extends GlobalOptions {
  readonly skill?: string;
  readonly call?: string;
  readonly args?: string;
  readonly tenant?: string;
}

/** Exits with 0 if the call would be allowed, and 1 otherwise. */
export async function explainPolicyCommand(
  decision: string | undefined,
  options: ExplainOptions,
): Promise<number> {
  const query = queryOf(decision, options);
  if (typeof query === 'string') {
    printNote(`error: ${query}`);
    return 2;
  }
  const asked = { kind: 'explain' as const, ...query };
  const found: Result<Explanation> = await askNode(options.data, {
    path: '/v1/queries',
    body: asked,
    isReadOnly: true,
  });
  if (!found.ok) return reportError(found.error, options.json);
  if (options.json) printJson(found.value);
  else showExplanation(found.value);
  return found.value.needed.length === 0 ? 0 : 1;
}

/** @returns the query, or a usage error as a string */
function queryOf(decision: string | undefined, options: ExplainOptions): ExplainQuery | string {
  if (decision !== undefined) return { decision };
  const { skill, call, args = '[]', tenant = DEFAULT_TENANT } = options;
  if (skill === undefined || call === undefined)
    return 'pass a decision ID, or both --skill and --call';
  const given = jsonIn(args, '--args');
  if (!given.ok) return given.error.message;
  const list = Array.isArray(given.value) ? given.value : [given.value];
  return { skill, call, args: list, tenant: tenant as TenantId };
}

function showExplanation(explanation: Explanation): void {
  const { request, decision, file, permits, forbids, needed, recorded } = explanation;
  const { principal, action, resource, attributes } = request;
  const { name, version, tenant } = principal;
  printLine(`${bold(`${action} on ${resource.type} ${printable(resource.id)}`)}`);
  printLine(`by ${name}@${version} of tenant ${tenant}  ${dim(JSON.stringify(attributes))}`);
  if (recorded) {
    const { allowed, policyHash } = recorded.body as { allowed: boolean; policyHash: string };
    const at = new Date(recorded.atMs).toISOString();
    const since = policyHash === decision.policyHash ? '' : ', under a different policy';
    printLine(`decided at ${at}: ${allowed ? 'permitted' : 'denied'}${since}`);
  }
  const isRefused = decision.allowed && needed.length > 0;
  const verdict = decision.allowed ? green('permitted') : red('denied');
  const outcome = isRefused ? `${red('rejected')}, although the policy permits it` : verdict;
  printLine(`${outcome}, ${decision.risk} risk  ${dim(`decision ${decision.id}`)}`);
  for (const line of forbids) showLine(red('forbids'), line, file);
  for (const line of permits) showLine(green('permits'), line, file);
  for (const need of needed) printLine(`${bold('needed')}   ${printable(need)}`);
}

function showLine(verb: string, { id, line, text }: PolicyLine, file: string | null): void {
  printLine(`${verb}  ${id}${file !== null && line !== null ? `  ${dim(`${file}:${line}`)}` : ''}`);
  for (const each of text.split('\n')) printLine(dim(`           ${each}`));
}

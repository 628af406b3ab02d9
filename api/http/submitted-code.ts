/** Checks the code that a tenant submits, and reads its result. The HTTP API and MCP share this. */
import Type, { type Static } from 'typebox';
import {
  CODE_LABEL,
  CODE_LOGS_QUERY,
  closed,
  encodeValue,
  failure,
  nearest,
  type Result,
  success,
} from '../../contracts/index.ts';
import {
  CODE_RUNNER,
  CodeLogsSchema,
  type CodeTarget,
  checkCode,
  codeResultOf,
  logsInAnswer,
  type ToolDescription,
  type TypeCheckMode,
} from '../../runs/code/index.ts';
import type { RunReport } from '../../runs/index.ts';
import { actOnRun } from '../control/run-actions.ts';
import type { Session } from './operation.ts';
import { detailOf, RunSchema, viewOf } from './run-views.ts';
import { mayCall, refuseGrants } from './tenant-runs.ts';

const position = Type.Optional(Type.Integer({ description: 'Counts from 1, in the source.' }));
const { id, state, correlationId, waitsFor } = RunSchema.properties;

export const CodeRunSchema = Type.Object(
  {
    id,
    state,
    correlationId,
    waitsFor,
    value: Type.Optional(Type.Unknown({ description: 'Present if the run succeeded.' })),
    logs: CodeLogsSchema,
    error: Type.Union([
      Type.Object(
        { code: Type.String(), detail: Type.String(), line: position, column: position },
        closed,
      ),
      Type.Null(),
    ]),
  },
  closed,
);
/** A run of submitted code. It has its value and logs once it has finished. */
export type CodeRunView = Static<typeof CodeRunSchema>;

/** Lists the tools that the tenant's code may call. Fails with CAPABILITY_DENIED if it may run none. */
export async function toolsOfCode({
  node,
  caller: { tenant },
  quotas,
}: Session): Promise<Result<readonly ToolDescription[]>> {
  const terms = quotas.termsOf(tenant);
  if (!terms.ok)
    return failure('NODE_AWAY', { reason: "the operator must fix the server's configuration" });
  if (terms.value.skills?.includes(CODE_RUNNER) === false) {
    const reason = `it is not among the \`skills\` that tenants.yaml allows for tenant ${tenant}`;
    return failure('CAPABILITY_DENIED', { capability: `skill ${CODE_RUNNER}`, reason });
  }
  const found = await node.post<readonly ToolDescription[]>('/v1/tools', { tenant });
  return found.ok ? success(found.value.filter(({ name }) => mayCall(terms.value, name))) : found;
}

interface SubmittedCode {
  readonly source: string;
  readonly tools: readonly string[] | 'all';
  readonly grants?: CodeTarget['grants'];
  readonly budget?: CodeTarget['budget'];
  readonly typeCheck: TypeCheckMode;
}

/** Returns what to run. Fails as `toolsOfCode`, `refuseGrants` and `checkCode` do. */
export async function codeTargetOf(
  session: Session,
  { source, tools: wanted, grants, budget, typeCheck }: SubmittedCode,
): Promise<Result<{ readonly target: CodeTarget; readonly isTypeChecked: boolean }>> {
  const offered = refuseGrants(session, grants) ?? (await toolsOfCode(session));
  if (!offered.ok) return offered;
  const names = offered.value.map(({ name }) => name);
  const tools = wanted === 'all' ? names : [...new Set(wanted)];
  const unknown = tools.find((name) => !names.includes(name));
  if (unknown !== undefined) {
    const expected = nearest(unknown, names) ?? 'a tool that GET /v1/tools lists';
    return failure('ARGUMENT_INVALID', { argument: 'tools', found: unknown, expected });
  }
  const checked = await checkCode({
    source,
    typeCheck,
    tenant: session.caller.tenant,
    toolCount: tools.length,
    describeTools: () => offered.value.filter(({ name }) => tools.includes(name)),
  });
  if (!checked.ok) return checked;
  const { source: compiled, isTypeChecked } = checked.value;
  const target = {
    kind: 'code',
    source: compiled,
    tools,
    ...(grants && { grants }),
    ...(budget && { budget }),
  } as const;
  return success({ target, isTypeChecked });
}

/** Whether a run executes submitted code. */
export const isCodeRun = ({ labels }: RunReport): boolean => labels.includes(`${CODE_LABEL}=true`);

/**
 * Returns the public form of a run of submitted code. The logs of an unfinished run cost a replay, so it has
 * them only `withLogs`. Fails if the node cannot be reached.
 */
export async function codeViewOf(
  { node, signal }: Session,
  report: RunReport,
  withLogs = false,
): Promise<Result<CodeRunView>> {
  const { id, state, correlationId, waitsFor, error } = viewOf(report);
  const view = { id, state, correlationId, waitsFor, error, logs: [] };
  const queryLogs = () => actOnRun(node, 'query', id, { name: CODE_LOGS_QUERY });
  if (state !== 'succeeded' && state !== 'failed')
    return success(withLogs ? { ...view, logs: [...logsInAnswer(await queryLogs())] } : view);
  // A report has only the message of an error, and the position and the logs are in its details.
  const followed = await node.follow(id, () => undefined, signal);
  if (!followed.ok) return followed;
  const result = await codeResultOf(followed.value.outcome, queryLogs);
  const logs = [...result.logs];
  if (result.ok) return success({ ...view, logs, value: encodeValue(result.value ?? null) });
  const { code, line, column } = result.error;
  const at = line === undefined || column === undefined ? {} : { line, column };
  return success({ ...view, logs, error: { code, detail: detailOf(result.error), ...at } });
}

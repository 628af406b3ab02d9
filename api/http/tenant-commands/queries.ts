/** The queries that a tenant's key may send. A kind or a field that is not listed is refused. */
import Type, { type Static, type TObject, type TProperties } from 'typebox';
import { checker, closed, type Result, success } from '../../../contracts/index.ts';
import type { RunRecording, RunReport } from '../../../runs/index.ts';
import type { ActorTypes } from '../../../runtime/index.ts';
import { isFromCodeOf, type LogLine } from '../../../telemetry/index.ts';
import { checkBody } from '../../control/socket.ts';
import { viewerOf } from '../actor-inspection.ts';
import {
  needsAdmin,
  reading,
  refuseOtherTenant,
  type TenantCommand,
  type TenantCommands,
  type TenantRequest,
} from './command.ts';
import { redactedLine, redactedRecording, redactedReport } from './redaction.ts';

const LINES_MAX = 10_000;

const text = Type.String({ maxLength: 2_000 });
const texts = Type.Array(text, { maxItems: 1_000 });
const flag = Type.Boolean();
const number = Type.Number();
const optional = <P extends TProperties>(fields: P) => Type.Partial(Type.Object(fields)).properties;

const SELECTION = optional({
  state: text,
  states: texts,
  plan: text,
  skill: text,
  code: text,
  label: text,
  labels: texts,
  of: texts,
  prefix: text,
  sinceMs: number,
  untilMs: number,
  endedSinceMs: number,
  endedUntilMs: number,
  longer: Type.Object({ thanMs: number, atMs: number }, closed),
  isOver: flag,
  isOpen: flag,
  isWhole: flag,
  withoutExperiments: flag,
  withoutCancelled: flag,
});

const PAGE = optional({
  order: text,
  withLabels: flag,
  limit: number,
  after: Type.Object({ startedAtMs: number, runId: text }),
});

const LOG_FILTER = optional({
  of: Type.Array(text, { maxItems: 10 }),
  skill: text,
  node: text,
  level: Type.Enum(['debug', 'info', 'warn', 'error']),
  sinceMs: number,
  untilMs: number,
  cursors: Type.Record(Type.String(), number),
});

function query<P extends TProperties>(
  fields: P,
  answer: (request: TenantRequest, given: Static<TObject<P>>) => Promise<Result<unknown>>,
): TenantCommand['handle'] {
  const check = checker(Type.Object(fields, closed));
  return async (request) => {
    const { kind: _, tenant, ...given } = request.body;
    const checked = refuseOtherTenant(request, tenant) ?? checkBody(given, check);
    return checked.ok ? answer(request, given as Static<TObject<P>>) : checked;
  };
}

const ask = <Answer>({ node, caller }: TenantRequest, kind: string, fields: object) =>
  node.post<Answer>('/v1/queries', { ...fields, kind, tenant: caller.tenant });

async function report(request: TenantRequest, fields: object): Promise<Result<RunReport>> {
  const found = await ask<RunReport>(request, 'run', fields);
  return found.ok ? success(redactedReport(found.value)) : found;
}

async function recording(
  request: TenantRequest,
  { run, ...options }: { readonly run: string },
): Promise<Result<RunRecording>> {
  const own = await report(request, { run });
  if (!own.ok) return own;
  const wanted = { ...options, kind: 'recording', run: own.value.run.runId };
  const found = await request.inTurn(() => request.node.post<RunRecording>('/v1/queries', wanted));
  return found.ok ? redactedRecording(found.value, request.caller) : found;
}

/** The nodes filter the lines so that hidden ones do not fill a page. A peer of an earlier release may not. */
async function logs(request: TenantRequest, filter: object): Promise<Result<readonly LogLine[]>> {
  const { node, caller } = request;
  const visible = await node.post<ActorTypes>('/v1/actor-queries/types', viewerOf(caller));
  if (!visible.ok) return visible;
  const codeOf = { tenant: caller.tenant, actorKinds: visible.value.types.map(({ kind }) => kind) };
  const found = await request.inTurn(() =>
    ask<readonly LogLine[]>(request, 'logs', { ...filter, codeOf }),
  );
  if (!found.ok) return found;
  return success(found.value.filter((line) => isFromCodeOf(codeOf, line)).map(redactedLine));
}

const QUERIES: Readonly<Record<string, TenantCommand['handle']>> = {
  runs: query({ ...SELECTION, ...PAGE }, (request, filter) => ask(request, 'runs', filter)),
  'run-statistics': query(SELECTION, (request, filter) =>
    request.inTurn(() => ask(request, 'run-statistics', filter)),
  ),
  run: query({ run: text, ...optional({ withOutput: flag, orContinuation: flag }) }, report),
  budget: query({ runId: text }, (request, { runId }) => report(request, { run: runId })),
  recording: query({ run: text, ...optional({ withDecisions: flag }) }, recording),
  logs: query({ ...LOG_FILTER, limit: Type.Integer({ minimum: 1, maximum: LINES_MAX }) }, logs),
};

export const QUERY_COMMANDS: TenantCommands = {
  'POST /v1/queries': reading(async (request) => {
    const { kind } = request.body;
    const answer = typeof kind === 'string' && Object.hasOwn(QUERIES, kind) && QUERIES[kind];
    return answer ? answer(request) : needsAdmin(request);
  }),
};

/**
 * Operations of the HTTP API that inspect one run: its trace, calls, logs, run receipt and plan.
 */

import Type, { type Static } from 'typebox';
import { closed, success } from '../../contracts/index.ts';
import type { RunReport } from '../../runs/index.ts';
import { calleeOf, type RunRecording } from '../../runs/index.ts';
import type { LogLine } from '../../telemetry/index.ts';
import { type Operation, operation } from './operation.ts';
import { CallSchema, callOf } from './run-views.ts';
import { tenantRun } from './tenant-runs.ts';
import { TRACE } from './traces.ts';
import { WHOLE_TRACE } from './whole-trace.ts';

const text = Type.String();
const LINES_MAX = 500;

const LineSchema = Type.Object(
  {
    at: Type.String({ format: 'date-time' }),
    skill: text,
    message: text,
    step: Type.Union([text, Type.Null()]),
    level: Type.Unsafe<LogLine['level']>({
      type: 'string',
      enum: ['debug', 'info', 'warn', 'error'],
    }),
    fields: Type.Unknown({ description: 'The structured fields of the log line, or null.' }),
  },
  closed,
);
/** A log line written by a skill. */
export type LogLineView = Static<typeof LineSchema>;

const ReceiptSchema = Type.Object(
  {
    payloadType: text,
    payload: Type.String({ description: 'An in-toto statement in base64.' }),
    signatures: Type.Array(Type.Object({ keyid: text, sig: text }, closed)),
    proof: Type.Optional(
      Type.String({ description: "A proof of inclusion in the node's transparency log." }),
    ),
    witnesses: Type.Optional(
      Type.Array(text, { description: 'The public keys of the nodes that cosigned that log.' }),
    ),
    lacks: Type.Optional(Type.String({ description: 'Why no other node cosigned that log.' })),
  },
  { ...closed, description: 'A DSSE envelope with an inclusion proof.' },
);

/** Each of these sees only the runs of the caller's tenant. */
export const RUN_DETAIL_OPERATIONS: readonly Operation[] = [
  TRACE,
  WHOLE_TRACE,
  operation('listCalls', {
    method: 'GET',
    path: '/v1/runs/{id}/calls',
    role: 'reader',
    status: 200,
    isCostly: true,
    summary: 'Lists the calls of a run with their inputs, outputs and effects.',
    query: Type.Object({ step: Type.Optional(Type.String({ maxLength: 200 })) }, closed),
    answer: Type.Object({ calls: Type.Array(CallSchema) }, closed),
    handle: async (request) => {
      const found = await tenantRun(request, request.name);
      if (!found.ok) return found;
      const query = { kind: 'recording', run: found.value.run.runId };
      const recorded = await request.node.post<RunRecording>('/v1/queries', query);
      if (!recorded.ok) return recorded;
      const { step } = request.query;
      const { calls, waited = [] } = recorded.value;
      const all = [...calls, ...waited].map((call) => callOf(call, calleeOf(recorded.value, call)));
      return success({ calls: all.filter((call) => (step ?? call.step) === call.step) });
    },
  }),
  operation('listLogs', {
    method: 'GET',
    path: '/v1/runs/{id}/logs',
    role: 'reader',
    status: 200,
    isCostly: true,
    summary: "Lists the last 500 log lines of a run's skills, oldest first.",
    answer: Type.Object({ lines: Type.Array(LineSchema) }, closed),
    handle: async (request) => {
      const found = await tenantRun(request, request.name);
      if (!found.ok) return found;
      const { correlationId, startedAtMs, tenant } = found.value.run;
      const lines = await request.node.post<readonly LogLine[]>('/v1/queries', {
        kind: 'logs',
        of: [correlationId],
        sinceMs: startedAtMs,
        limit: LINES_MAX,
      });
      if (!lines.ok) return lines;
      return success({
        // The nodes' own log lines are only for operators.
        lines: lines.value.flatMap(({ skill, message, level, time, ...more }) => {
          const { fields = null, tenant: own, task } = more as Readonly<Record<string, unknown>>;
          const step = String(task ?? '').split('/')[1] ?? null;
          return skill && own === tenant ? [{ at: time, skill, step, level, message, fields }] : [];
        }),
      });
    },
  }),
  operation('getRunTenant', {
    method: 'GET',
    path: '/v1/run-tenants/{id}',
    role: 'admin',
    status: 200,
    summary: 'Returns the tenant of any run, by its ID or its correlation ID.',
    answer: Type.Object({ tenant: Type.String() }, closed),
    handle: async (request) => {
      const own = await tenantRun(request, request.name);
      if (own.ok) return success({ tenant: request.caller.tenant });
      if (own.error.code !== 'RUN_NOT_FOUND') return own;
      const query = { kind: 'run', run: request.name };
      const found = await request.node.post<RunReport>('/v1/queries', query);
      return found.ok ? success({ tenant: found.value.run.tenant }) : found;
    },
  }),
  operation('getReceipt', {
    method: 'GET',
    path: '/v1/runs/{id}/receipt',
    role: 'reader',
    status: 200,
    isCostly: true,
    summary: 'Returns the signed run receipt of a finished run. `skein verify` checks it.',
    query: Type.Object({ step: Type.Optional(Type.String({ maxLength: 200 })) }, closed),
    answer: ReceiptSchema,
    handle: async (request) => {
      const found = await tenantRun(request, request.name);
      if (!found.ok) return found;
      const query = { kind: 'receipt', run: found.value.run.runId, ...request.query };
      return request.node.post<Static<typeof ReceiptSchema>>('/v1/queries', query);
    },
  }),
  operation('getPlan', {
    method: 'GET',
    path: '/v1/runs/{id}/plan',
    role: 'reader',
    status: 200,
    isCostly: true,
    summary: 'Returns the plan of a run, in a form that can be submitted again.',
    answer: Type.Object({ plan: Type.Unknown() }, closed),
    handle: async (request) => {
      const found = await tenantRun(request, request.name);
      if (!found.ok) return found;
      const query = { kind: 'recording', run: found.value.run.runId };
      const recording = await request.node.post<RunRecording>('/v1/queries', query);
      return recording.ok ? success({ plan: recording.value.plan }) : recording;
    },
  }),
];

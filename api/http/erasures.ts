/** The operations that erase runs and delete tenants. */
import Type from 'typebox';
import {
  CALLER_ID_LENGTH_MAX,
  closed,
  ERASURE_STATES,
  type Failure,
  failure,
  isRunId,
  REMAINDER_KINDS,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { ErasureTarget } from '../../runtime/index.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import { nameOf, runIdFor, tenantRun } from './tenant-runs.ts';

const text = Type.String();
const time = Type.String({ format: 'date-time' });
const count = Type.Integer({ minimum: 0 });

const ReportSchema = Type.Object(
  {
    id: text,
    scope: Type.Enum(['run', 'label', 'tenant']),
    state: Type.Enum([...ERASURE_STATES]),
    requestedAt: time,
    finishedAt: Type.Optional(time),
    erased: Type.Object(
      { runs: count, actors: count, kvKeys: count, memories: count, deployments: count },
      closed,
    ),
    remains: Type.Array(
      Type.Object(
        { kind: Type.Enum([...REMAINDER_KINDS]), name: Type.Optional(text), reason: text },
        closed,
      ),
    ),
    problem: Type.Optional(
      Type.String({
        description: 'The error code of the last attempt, while the erasure is being retried.',
      }),
    ),
  },
  closed,
);

const TargetSchema = Type.Object(
  {
    run: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: CALLER_ID_LENGTH_MAX,
        description: "A run ID, or the caller's own ID of a run.",
      }),
    ),
    label: Type.Optional(
      Type.String({
        pattern: '^[^=]+=',
        maxLength: 600,
        description: 'A label, in the form `customer=ada`.',
      }),
    ),
  },
  { ...closed, description: 'Exactly one of the two.' },
);

/** The policy sees no label, because its decision stays in the audit log. */
async function erase(
  { node, caller, permit, idempotencyKey }: ApiRequest,
  target: ErasureTarget,
): Promise<Result<unknown>> {
  const permitted = await permit(
    target !== 'tenant' && 'run' in target ? target.run : caller.tenant,
  );
  return permitted.ok
    ? node.post(`/v1/tenants/${caller.tenant}/erasures`, {
        target,
        by: nameOf(caller),
        idempotencyKey,
      })
    : permitted;
}

/**
 * A label may contain any text. One that was read from a file with its line break would erase nothing, so it is
 * refused if only its trimmed form selects runs.
 */
async function refuseUntrimmed(
  { node, caller }: ApiRequest,
  label: string,
): Promise<Failure | undefined> {
  if (label === label.trim()) return undefined;
  const runsWith = (text: string) =>
    node.post<readonly unknown[]>('/v1/queries', {
      kind: 'runs',
      tenant: caller.tenant,
      labels: [text],
      limit: 1,
    });
  const [exact, trimmed] = await Promise.all([runsWith(label), runsWith(label.trim())]);
  if (!exact.ok) return exact;
  if (!trimmed.ok) return trimmed;
  if (exact.value.length > 0 || trimmed.value.length === 0) return undefined;
  return failure('ARGUMENT_INVALID', {
    argument: 'label',
    found: 'a label that begins or ends with white space, and that no run has',
    expected: 'the label without that white space, which selects runs',
  });
}

/** A run that does not exist is no error, so that a request can be repeated. */
async function runIdOf(request: ApiRequest, id: string): Promise<Result<string>> {
  if (isRunId(id)) return success(id);
  const found = await tenantRun(request, id);
  if (found.ok) return success(found.value.run.runId);
  return found.error.retryable ? found : success(runIdFor(request.caller, id));
}

const accepted = {
  method: 'POST',
  status: 202,
  takesIdempotencyKey: true,
  answer: ReportSchema,
} as const;

export const ERASURE_OPERATIONS: readonly Operation[] = [
  operation('createErasure', {
    ...accepted,
    path: '/v1/erasures',
    role: 'runner',
    summary:
      'Erases a run, or the runs with a label, with their children, continuations and forks.',
    body: TargetSchema,
    handle: async (request) => {
      const { run, label } = request.body;
      if (run === undefined && label !== undefined)
        return (await refuseUntrimmed(request, label)) ?? erase(request, { label });
      if (run === undefined || label !== undefined)
        return failure('ARGUMENT_INVALID', {
          argument: 'erasure',
          found: run ? 'both run and label' : 'neither run nor label',
          expected: 'one of them',
        });
      const runId = await runIdOf(request, run);
      return runId.ok ? erase(request, { run: runId.value }) : runId;
    },
  }),
  operation('getErasure', {
    method: 'GET',
    path: '/v1/erasures/{id}',
    role: 'reader',
    status: 200,
    summary: 'Returns the progress of an erasure, and what remains.',
    answer: ReportSchema,
    handle: ({ node, caller, name }) =>
      node.post(`/v1/tenants/${caller.tenant}/erasures/report`, { id: name }),
  }),
  operation('deleteTenant', {
    ...accepted,
    path: '/v1/tenant/delete',
    role: 'admin',
    summary:
      'Erases all data of the tenant that the header Skein-Tenant names, and then deletes the tenant.',
    ignoresTenantState: true,
    body: Type.Object(
      {
        name: Type.String({
          maxLength: 64,
          description:
            "The tenant's name, so that a missing header cannot delete the key's own tenant.",
        }),
      },
      closed,
    ),
    handle: async (request) => {
      const { body, caller } = request;
      if (body.name === caller.tenant) return erase(request, 'tenant');
      return failure('ARGUMENT_INVALID', {
        argument: 'name',
        found: body.name,
        expected: 'the tenant that the header Skein-Tenant names',
      });
    },
  }),
];

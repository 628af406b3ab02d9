/** Operations of the HTTP API that read a run's stream, and create tokens for that. */
import Type from 'typebox';
import { closed, isRunId, type Result, type RunId, success } from '../../contracts/index.ts';
import type { StreamPage } from '../../runs/index.ts';
import { RUN_KIND } from '../client/protocol.ts';
import { RUN_STREAM_PATH } from '../control/protocol.ts';
import { CreatedToken, issueToken, TokenLifetime } from './actor-access.ts';
import { outOfScope } from './actor-tokens.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import type { SubscriptionTarget } from './subscription-delivery.ts';
import { runIdFor, tenantRun } from './tenant-runs.ts';

const Subscription = Type.Object(
  {
    after: Type.Optional(
      Type.Integer({
        minimum: Number.MIN_SAFE_INTEGER,
        maximum: Number.MAX_SAFE_INTEGER,
        description:
          'The sequence of the last known event, or `-n` for the latest `n`. Default: all events that are kept.',
      }),
    ),
    token: Type.Optional(Type.String({ description: "The run's token, for an EventSource." })),
  },
  closed,
);

/** A correlation ID, or a run ID without its prefix, looks like a caller's ID. */
const AMBIGUOUS_ID = /^(?:[0-9a-f]{16}){1,2}$/;

/** Returns the run ID that a path names. The run may not exist. */
async function runIdIn(request: ApiRequest): Promise<Result<RunId>> {
  const { caller, name } = request;
  if (isRunId(name)) return success(name);
  if (!AMBIGUOUS_ID.test(name)) return success(runIdFor(caller, name));
  const found = await tenantRun(request, name);
  return found.ok ? success(found.value.run.runId) : found;
}

export const READ_RUN_STREAM: Operation = operation('readRunStream', {
  method: 'GET',
  path: '/v1/runs/{id}/stream',
  role: 'reader',
  status: 200,
  summary:
    'Streams what a run and its continuations emit, as server-sent events or over a WebSocket.',
  query: Subscription,
  answer: null,
  eventSchema: 'StreamMessage',
  takesToken: true,
  handle: async (request) => {
    const { caller, name, query } = request;
    const { scope } = caller;
    const run = await runIdIn(request);
    if (!run.ok && run.error.retryable) return run;
    if (scope && !(run.ok && scope.kind === RUN_KIND && scope.key === run.value))
      return outOfScope(scope, `reading the stream of ${name}`);
    return run.ok ? success<SubscriptionTarget>({ run: run.value, name, after: query.after }) : run;
  },
});

export const RUN_STREAM_OPERATIONS: readonly Operation[] = [
  READ_RUN_STREAM,
  operation('createRunToken', {
    method: 'POST',
    path: '/v1/runs/{id}/tokens',
    role: 'reader',
    status: 201,
    summary: "Creates a short-lived token that can read one run's stream, and nothing else.",
    body: Type.Object({ expiresInMs: TokenLifetime }, closed),
    answer: CreatedToken,
    handle: async (request) => {
      const { caller, node, body, permit } = request;
      const run = await runIdIn(request);
      if (!run.ok) return run;
      const poll = { run: run.value, tenant: caller.tenant, after: -1, waitMs: 0 };
      const found = await node.postFrequent<StreamPage>(RUN_STREAM_PATH, poll);
      const permitted = found.ok ? await permit(run.value) : found;
      if (!permitted.ok) return permitted;
      const scope = { kind: RUN_KIND, key: run.value, methods: [], events: true };
      return issueToken(request, scope, body.expiresInMs);
    },
  }),
];

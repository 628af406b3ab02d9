/** Takes a call of `ctx.runs` through the policy to the owner of its run. */

import { hash } from 'node:crypto';
import { contractOf, type RunsSender } from '../../actors/index.ts';
import {
  failure,
  isOutage,
  isRunId,
  type Json,
  type Result,
  runIdForKey,
  type SkeinError,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { RunsRequest } from '../../contracts/schemas.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { withNonce } from '../engine/calls/call-identity.ts';
import type { RunDefinition, WorkflowParts } from '../engine/run/run-args.ts';
import { beginTrace } from '../engine/start/run-request.ts';
import { rateDelayMs } from '../engine/start/tenant-quotas.ts';
import { STARTED_BY_LABEL, tighter, workflowPlan } from '../workflow/definition.ts';
import { type Delivered, type Delivery, idOfKey, startDelivery } from './delivery.ts';

/** The code of a new run, and what the run takes over from its sender. */
export interface StartBasis extends Pick<RunDefinition, 'terms' | 'folder' | 'workDir'> {
  readonly name: string;
  readonly wanted: string;
  readonly code: SkillPackage;
  /** The skills that the sender has resolved from paths. */
  readonly paths?: readonly (readonly [string, SkillPackage])[];
  readonly budget?: RunDefinition['plan']['budget'];
}

export interface Sending extends Pick<RunDefinition, 'callerTrace' | 'requestedAtMs'> {
  readonly system: ActorSystem;
  readonly calls: WorkflowParts['calls'];
  readonly sender: RunsSender;
  /** That of the sending run. */
  readonly nonce?: string;
  readonly abort: AbortSignal;
  readonly deliver: (delivery: Delivery) => Promise<Result<Delivered>>;
}

type StartRequest = Extract<RunsRequest, { readonly action: 'start' }>;

const DELAYS: ReadonlySet<string> = new Set([
  'TENANT_SUSPENDED',
  'ASK_TIMEOUT',
  'JOURNAL_CONFLICT',
  'MAILBOX_FULL',
  'OVERLOADED',
  'POLICY_MISMATCH',
  'RUN_INTERRUPTED',
]);

/** Returns whether an error should only delay a request. */
export function isDelay(error: SkeinError): boolean {
  if (error.code === 'QUOTA_EXCEEDED') return rateDelayMs(error) !== undefined;
  return error.code !== 'HALTED' && (error.retryable || isOutage(error) || DELAYS.has(error.code));
}

export const idempotencyKeyOf = (sending: Pick<Sending, 'sender' | 'nonce'>): string =>
  hash('sha256', withNonce(sending.sender.task, sending), 'base64url');

/** Starts a run. Fails with SKILL_REFUSED, CAPABILITY_DENIED, or as the policy or the run's owner does. */
export async function sendStart(
  request: StartRequest,
  basis: StartBasis,
  sending: Sending,
): Promise<Result<Delivered>> {
  const { system, sender, deliver, callerTrace } = sending;
  const { key, signal } = request.options ?? {};
  const definition = definitionOf(request, basis, sender);
  if (!definition.ok) return definition;
  const allowed = await authorize(request, { workflow: basis.name, key }, sending);
  if (!allowed.ok) return allowed;
  const { correlationId, context } = beginTrace(system, undefined, { callerTrace });
  const { nonce: senderNonce, requestedAtMs } = sending;
  const run = {
    definition: {
      ...definition.value,
      correlationId,
      callerTrace,
      ...(senderNonce && { senderNonce }),
      ...(requestedAtMs !== undefined && { requestedAtMs }),
    },
    context,
  };
  // The new run's ID, and so its idempotency keys, must be the same if a restore has lost its sender.
  const idempotencyKey = idempotencyKeyOf({ sender });
  const delivery = startDelivery(run, { key, signal, by: sender.by, idempotencyKey });
  return deliver({ ...delivery, idempotencyKey: idempotencyKeyOf(sending) });
}

/** Signals or cancels a run. Fails with RUN_NOT_FOUND, or as the policy or the run's owner does. */
export async function sendToRun(
  request: Extract<RunsRequest, { readonly action: 'signal' | 'cancel' }>,
  sending: Sending,
): Promise<Result<Delivered>> {
  const { sender, deliver, callerTrace } = sending;
  const { tenant } = sender;
  const { run: to } = request;
  const [run, key] =
    typeof to === 'string'
      ? [isRunId(to) ? to : runIdForKey(tenant, to)]
      : [idOfKey(tenant, to.workflow, to.key), to.key];
  const envelope = { tenant, run, key, by: sender.by, idempotencyKey: idempotencyKeyOf(sending) };
  const found =
    typeof to === 'string' ? await deliver({ ...envelope, action: 'find' }) : success(to);
  // The sender may know the run only by the ID that its caller gave it.
  if (!found.ok && found.error.code === 'RUN_NOT_FOUND' && typeof to === 'string')
    return failure('RUN_NOT_FOUND', { runId: to });
  const allowed = found.ok ? await authorize(request, found.value, sending) : found;
  if (!allowed.ok) return allowed;
  if (request.action === 'cancel') return deliver({ ...envelope, action: 'cancel' });
  const { name, value = null } = request;
  return deliver({ ...envelope, action: 'signal', signal: { name, value, callerTrace } });
}

/** A signal-with-start needs the permits of both actions. */
async function authorize(
  request: RunsRequest,
  { workflow = '', key = '' }: Pick<Delivered, 'workflow' | 'key'>,
  { calls, sender, abort }: Sending,
): Promise<Result<unknown>> {
  const check = (action: string, more = {}) =>
    calls.authorize(
      {
        name: `runs.${action}`,
        resource: { type: 'Workflow', id: workflow },
        attributes: { key, ...more },
        request: request as Json,
      },
      sender,
      abort,
    );
  if (request.action === 'signal') return check('signal', { signal: request.name });
  const allowed = await check(request.action);
  const signal = request.action === 'start' && request.options?.signal;
  return allowed.ok && signal ? check('signal', { signal: signal.name }) : allowed;
}

function definitionOf(
  { input = {}, options }: StartRequest,
  {
    name,
    wanted,
    code,
    paths = [],
    budget,
    terms: { origin: _, offers: __, ...terms },
    folder,
    workDir,
  }: StartBasis,
  { tenant, by }: RunsSender,
): Result<Omit<RunDefinition, 'runId' | 'correlationId'>> {
  const { workflow } = code.manifest;
  if (!workflow || workflow.sealed)
    return failure('SKILL_REFUSED', { skill: name, reason: 'ctx.runs.start takes a workflow' });
  const listed = contractOf(code.manifest, terms);
  if (!listed.ok) return listed;
  const labels = { ...options?.labels, [STARTED_BY_LABEL]: by };
  return success({
    tenant,
    input,
    terms,
    folder,
    workDir,
    workflow: name,
    plan: workflowPlan(name, wanted, {
      flow: workflow.flow,
      budget: tighter(workflow.budget, budget),
      labels,
    }),
    skills: new Map([...(workflow.uses ? paths : []), [wanted, code]]),
  });
}

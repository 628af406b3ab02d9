/** What a tool is told about a call, and what its answer means for the run. It is the same for embedded and connected tools. */
import {
  type CallerContext,
  type CapabilityGrants,
  type CorrelationId,
  causedBy,
  decodeValue,
  encodeThrown,
  type Failure,
  failure,
  type ItemBatch,
  type Json,
  outgoingHeaders,
  type Result,
  type RunId,
  type SkeinError,
  type SkillPackage,
  success,
  type TenantId,
  type ToolProgress,
  type ToolReply,
  type ToolRequest,
  type TraceContext,
  type TraceHeaders,
  toolStackOf,
  VALUE_TAG,
} from '../../contracts/index.ts';
import type { Clearance } from '../../sandbox/index.ts';
import { diagnostics, printable, printableLines, thrownDetails } from '../../sandbox/index.ts';

/** Takes what a tool reports while it executes. */
export interface ToolSink {
  /** Settles when the items are durable. Returns an error if the attempt must stop. */
  readonly addItems: (batch: ItemBatch) => Promise<SkeinError | undefined>;
  readonly setProgress: (progress: ToolProgress) => void;
}

/** One attempt of a call. */
export interface LocalCall {
  /** The calling workflow, which is the principal for the policy. */
  readonly caller: SkillPackage;
  /** The name of the calling workflow. Default: that of its package. */
  readonly workflow?: string | undefined;
  readonly grants: CapabilityGrants;
  /** Set if the policy has permitted this attempt ahead of its start, which has become durable since. */
  readonly clearance?: Clearance | undefined;
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly correlationId: CorrelationId;
  readonly trace: TraceContext | undefined;
  readonly callerTrace?: TraceHeaders | undefined;
  readonly callerContext?: CallerContext | undefined;
  /** Identifies the call across its attempts. */
  readonly task: string;
  readonly attempt: number;
  /** The call has been lost so often that another loss could pause its run. */
  readonly isLastChance?: boolean;
  readonly timeoutMs: number;
  readonly heartbeatTimeoutMs?: number | undefined;
  /** The last progress of the earlier attempts. */
  readonly progress?: Json | undefined;
  readonly sink: ToolSink;
  readonly abort: AbortController;
}

export const CANCELLED: Failure = failure('RUN_CANCELLED', { reason: 'the call was cancelled' });

/** Returns the failure of an attempt that has exceeded its timeout. */
export const timedOut = (tool: string, { timeoutMs }: LocalCall): Failure =>
  failure('TOOL_TIMEOUT', { tool, timeoutMs });

/** Returns the failure of an attempt that has exceeded its heartbeat timeout. */
export const missedHeartbeat = (tool: string, { heartbeatTimeoutMs = 0 }: LocalCall): Failure =>
  failure('TOOL_TIMEOUT', { tool, timeoutMs: heartbeatTimeoutMs, isHeartbeat: true });

const HANDOVER = 'the call was interrupted, because its process is stopping or its run is moving';

/** Returns the failure of a long attempt that was interrupted so that another process can continue the call. */
export function handedOver(thread: string): Failure {
  const { error } = failure('THREAD_LOST', { thread, reason: HANDOVER });
  return { ok: false, error: { ...error, message: HANDOVER } };
}

/** Returns whether an error is that of `handedOver`. */
export const isHandover = ({ message }: SkeinError): boolean => message === HANDOVER;

/** Returns the fields of a `ToolContext` that identify the attempt. */
export const factsOfCall = ({ task, attempt, runId, tenant, correlationId }: LocalCall) => ({
  idempotencyKey: task,
  attempt,
  runId,
  tenant,
  correlationId,
});

/** Returns a call as a replica receives it. */
export const toolRequestOf = (
  tool: string,
  input: Json | undefined,
  call: LocalCall,
): ToolRequest => ({
  tool,
  ...(input !== undefined && { input }),
  ...factsOfCall(call),
  ...(call.callerContext && { callerContext: call.callerContext }),
  ...(call.progress !== undefined && { progress: call.progress }),
  ...(call.trace && outgoingHeaders(causedBy(call.trace, call.callerTrace))),
});

/** Returns the result of a call that a replica has answered. `owner` is the tenant of the replica, if it is known. */
export function resultOfToolReply(
  tool: string,
  reply: ToolReply,
  call: LocalCall,
  owner?: string,
): Result<Json> {
  if ('output' in reply) return success(reply.output);
  if ('interrupted' in reply) return handedOver('replica');
  if ('invalidInput' in reply) return failure('INPUT_INVALID', { of: tool, ...reply.invalidInput });
  if ('unsupportedOutput' in reply)
    return failure('VALUE_UNSUPPORTED', {
      of: `the result of ${tool}`,
      ...reply.unsupportedOutput,
    });
  const encoded =
    'thrown' in reply
      ? reply.thrown
      : { [VALUE_TAG]: 'Error', value: { name: 'Error', ...reply.error } };
  const thrown = decodeValue(encoded);
  if (isCancellation(thrown, call)) return CANCELLED;
  // A decoded error without a stack of its own has that of the decoder.
  const stack = diagnostics.read(diagnostics.read(encoded, 'value'), 'stack');
  const isSent = thrown instanceof Error && typeof stack === 'string';
  return threw(tool, thrown, call, { owner, stack: isSent ? stack : undefined });
}

/** Returns whether a tool has thrown because its signal was aborted. */
export const isCancellation = (thrown: unknown, { abort }: LocalCall): boolean =>
  abort.signal.aborted && diagnostics.read(thrown, 'name') === 'AbortError';

/** Submitted code is not trusted, so it gets no more of an error than logs show. */
function asLogged(thrown: unknown): Error {
  const { name, message, properties } = thrownDetails(thrown);
  const status = diagnostics.read(thrown, 'status');
  const own = { ...Object(properties), name, ...(typeof status === 'number' && { status }) };
  return Object.assign(new Error(message), own);
}

/** Where a tool has thrown, and the tenant whose code the tool is. */
interface ThrowSite {
  readonly owner: string | undefined;
  readonly stack: string | undefined;
}

/** A stack describes the code of the tool's owner, so neither another tenant nor submitted code gets it. */
function siteDetails({ owner, stack }: ThrowSite, { tenant, caller }: LocalCall, heading: string) {
  const mayRead = owner === tenant && !caller.manifest.workflow?.sealed;
  const site = mayRead ? toolStackOf(stack) : undefined;
  return (
    site && {
      at: printable(site.at, 200),
      stack: printableLines(`${printable(heading, 300)}${site.frames}`, 4_000),
    }
  );
}

/** Returns the failure of a call whose tool has thrown. */
export function threw(
  tool: string,
  thrown: unknown,
  call: LocalCall,
  site: ThrowSite,
): Result<never> {
  const stored = encodeThrown(call.caller.manifest.workflow?.sealed ? asLogged(thrown) : thrown);
  const described = thrownDetails(thrown);
  // Skein's client reports the quota of one tenant in this way, which must not delay a tool's other callers.
  const isOwn = diagnostics.read(thrown, 'name') === 'SkeinHttpError';
  const retryAfterMs = isOwn ? undefined : diagnostics.read(thrown, 'retryAfterMs');
  const hasDelay =
    typeof retryAfterMs === 'number' && Number.isFinite(retryAfterMs) && retryAfterMs > 0;
  const { error } = failure('TOOL_THREW', {
    tool,
    ...described,
    ...(stored !== undefined && { thrown: stored }),
    ...(hasDelay && { retryAfterMs }),
  });
  // The position stays out of the message, which callers compare and pass on.
  const where = siteDetails(site, call, `${described.name}: ${described.message}`);
  const details = { ...error.details, ...where };
  const retryable = diagnostics.read(thrown, 'retryable') !== false;
  return { ok: false, error: { ...error, details, retryable } };
}

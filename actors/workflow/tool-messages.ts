/** What a tool is told about a call, and what its answer means for the run. It is the same for embedded and connected tools. */
import {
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
  VALUE_TAG,
} from '../../contracts/index.ts';
import { diagnostics, thrownDetails } from '../../sandbox/index.ts';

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
  readonly grants: CapabilityGrants;
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly correlationId: CorrelationId;
  readonly trace: TraceContext | undefined;
  readonly callerTrace?: TraceHeaders | undefined;
  /** Identifies the call across its attempts. */
  readonly task: string;
  readonly attempt: number;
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
  ...(call.progress !== undefined && { progress: call.progress }),
  ...(call.trace && outgoingHeaders(causedBy(call.trace, call.callerTrace))),
});

/** Returns the result of a call that a replica has answered. */
export function resultOfToolReply(tool: string, reply: ToolReply, call: LocalCall): Result<Json> {
  if ('output' in reply) return success(reply.output);
  if ('interrupted' in reply) return handedOver('replica');
  if ('invalidInput' in reply) return failure('INPUT_INVALID', { of: tool, ...reply.invalidInput });
  if ('unsupportedOutput' in reply)
    return failure('VALUE_UNSUPPORTED', {
      of: `the result of ${tool}`,
      ...reply.unsupportedOutput,
    });
  const thrown = decodeValue(
    'thrown' in reply
      ? reply.thrown
      : { [VALUE_TAG]: 'Error', value: { name: 'Error', ...reply.error } },
  );
  return isCancellation(thrown, call) ? CANCELLED : threw(tool, thrown, call.caller);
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

/** Returns the failure of a call whose tool has thrown. */
export function threw(tool: string, thrown: unknown, { manifest }: SkillPackage): Result<never> {
  const stored = encodeThrown(manifest.workflow?.sealed ? asLogged(thrown) : thrown);
  // Skein's client reports the quota of one tenant in this way, which must not delay a tool's other callers.
  const isOwn = diagnostics.read(thrown, 'name') === 'SkeinHttpError';
  const retryAfterMs = isOwn ? undefined : diagnostics.read(thrown, 'retryAfterMs');
  const hasDelay =
    typeof retryAfterMs === 'number' && Number.isFinite(retryAfterMs) && retryAfterMs > 0;
  const { error } = failure('TOOL_THREW', {
    tool,
    ...thrownDetails(thrown),
    ...(stored !== undefined && { thrown: stored }),
    ...(hasDelay && { retryAfterMs }),
  });
  return {
    ok: false,
    error: { ...error, retryable: diagnostics.read(thrown, 'retryable') !== false },
  };
}

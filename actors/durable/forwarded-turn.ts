/** Executes a turn, or a batch of turns, on one of its tenant's nodes if it only computes. */
import { SpanStatusCode, trace as tracing } from '@opentelemetry/api';
import type { NodeId, TraceContext } from '../../contracts/index.ts';
import { type ActorSystem, parentContext } from '../../kernel/index.ts';
import { isPortable } from '../affinity/protocol.ts';
import type { TenantAffinity } from '../affinity/tenant-affinity.ts';
import type { Execution, Invocation } from '../execution.ts';
import { turnAttributes } from '../skill/call-spans.ts';

/** The owner may have to execute the turn again, so the other node gets at most this share of its time. */
const TIME_SHARE = 1 / 3;
/** A turn that computes or sleeps for longer ends early there, and has its whole limits on the owner. */
const SHORT_TURN_MS = 1_000;

interface Forwarding {
  readonly system: ActorSystem;
  readonly affinity: TenantAffinity;
  readonly trace: TraceContext | undefined;
  /** The time that the turn has in all. */
  readonly timeoutMs: number;
}

/** Returns the other node that should execute a call, if there is one. */
export const nodeForTurn = (call: Invocation, affinity: TenantAffinity): NodeId | undefined => {
  const node = affinity.nodeFor(call.tenant, call.skill);
  return node && isPortable(call) ? node : undefined;
};

/** Resolves to undefined if this node must execute the call. */
export async function forwardTurn(
  node: NodeId,
  call: Invocation,
  { system: { clock }, affinity, trace, timeoutMs }: Forwarding,
): Promise<Execution | undefined> {
  const ownMs = Math.floor(timeoutMs * TIME_SHARE);
  const callerMs = (call.startByMs ?? Infinity) - clock.monotonicMs();
  const startWithinMs = Math.min(ownMs - 2 * SHORT_TURN_MS, callerMs);
  if (startWithinMs <= 0) return undefined;
  const cpuMs = Math.min(call.resources.cpuMs, SHORT_TURN_MS);
  const wallMs = Math.min(call.resources.wallMs, SHORT_TURN_MS);
  const short = { ...call, resources: { ...call.resources, cpuMs, wallMs } };
  const startTime = clock.wallMs();
  const execution = await affinity.forward(node, short, { startWithinMs, timeoutMs: ownMs, trace });
  // A batch serves the turns of many traces.
  const isBatch = call.entry?.kind === 'actor' && call.entry.batch !== undefined;
  if (execution && trace && !isBatch)
    recordSpan(call, execution, { node, trace, startTime, endTime: clock.wallMs() });
  return execution;
}

interface SpanFacts {
  readonly node: NodeId;
  readonly trace: TraceContext;
  readonly startTime: number;
  readonly endTime: number;
}

/** Only the owner knows whether a turn's spans are kept, so it records that of the sandbox call. */
function recordSpan(call: Invocation, { result, usage }: Execution, facts: SpanFacts): void {
  const { node, trace, startTime, endTime } = facts;
  const { name, version } = call.skill.manifest;
  const attributes = {
    'skein.skill': `${name}@${version}`,
    'skein.tenant': call.tenant,
    'skein.attempt': call.attempt,
    'skein.node': node,
    'skein.detail': `forwarded to ${node}`,
    'skein.cpu_ms': usage.cpuMs,
    ...(!result.ok && { 'skein.error': result.error.code }),
    ...turnAttributes(call, trace),
  };
  const span = tracing
    .getTracer('skein')
    .startSpan(`sandbox call ${name}`, { startTime, attributes }, parentContext(trace));
  if (!result.ok) span.setStatus({ code: SpanStatusCode.ERROR, message: result.error.message });
  span.end(endTime);
}

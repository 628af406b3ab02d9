/** A worker's reply: its signed claim as one line of JSON, and then the execution as JSON. */
import { checkedExecution, type Execution, type Invocation } from '../../actors/index.ts';
import { NO_USAGE, type NodeId, printable } from '../../contracts/index.ts';
import { exceededBound, WAIT } from '../../sandbox/index.ts';

/** A successful execution whose form is valid. Its value has not been checked. */
export interface Reply {
  readonly execution: Execution;
  readonly claim: unknown;
}

const CLAIM_CHARACTERS = 4_096;
const REASON_CHARACTERS = 300;
const MIB = 1024 * 1024;
/** The only host calls of a skill without capabilities. */
const INERT_CALLS: ReadonlySet<string> = new Set([WAIT, 'clock.now', 'random.bytes']);

export function writeReply(execution: Execution, claim: unknown): string {
  const { result, usage, tape, outputHash, limitTouched } = execution;
  const sent = { result, usage, tape, outputHash, limitTouched, thread: 'worker' };
  return `${JSON.stringify(claim ?? null)}\n${JSON.stringify(sent)}`;
}

/**
 * Returns why the reply is of no use, unless it is a success within the call's limits. Of the
 * worker's words only the output and the effect log reach the run. Its usage is capped, because it
 * is charged to the run's budget.
 */
export function readReply(text: string, worker: NodeId, invocation: Invocation): Reply | string {
  const end = text.slice(0, CLAIM_CHARACTERS).indexOf('\n');
  const claim = end < 0 ? undefined : parsed(text.slice(0, end));
  if (claim === undefined) return 'the reply is malformed';
  const { result, usage, tape, outputHash, limitTouched } = checkedExecution(
    text.slice(end + 1),
    worker,
    invocation,
  );
  if (!result.ok) return printable(result.error.message.slice(0, REASON_CHARACTERS));
  // Such a result proves nothing, so a worker could claim that to escape a conviction.
  if (limitTouched) return 'the call has reached a limit';
  const { resources } = invocation;
  const output = Buffer.from(JSON.stringify(result.value));
  const outputBytes = output.byteLength;
  const bounds = { depth: resources.outputDepth, nodes: resources.outputNodes };
  if (outputBytes > resources.outputBytes || exceededBound(output, bounds))
    return "the output exceeds the call's limits";
  const hostCalls = tape.effects.length;
  if (hostCalls > resources.hostCalls || tape.effects.some(({ name }) => !INERT_CALLS.has(name)))
    return 'the effect log has host calls that the skill cannot make';
  const capped = {
    ...NO_USAGE,
    wallMs: Math.min(usage.wallMs, resources.cpuMs + resources.wallMs),
    cpuMs: Math.min(usage.cpuMs, resources.cpuMs),
    heapPeakBytes: Math.min(usage.heapPeakBytes, resources.memoryMiB * MIB),
    hostCalls,
    outputBytes,
  };
  const thread = `${worker}/worker`;
  return { claim, execution: { result, usage: capped, tape, outputHash, limitTouched, thread } };
}

function parsed(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

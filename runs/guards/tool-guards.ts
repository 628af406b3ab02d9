/** Calls a tool as a guard. The tool's access rules and limits, the policy and the kill switch apply as to any call of it. */
import { type LocalCall, resultOfToolReply, timedOut, toolRequestOf } from '../../actors/index.ts';
import type { Tool } from '../../contracts/authoring/workflow/index.ts';
import {
  DEFAULT_TENANT,
  encodeValue,
  failure,
  formatDeployment,
  type Json,
  LIMITS,
  limitsIn,
  outageBeforeEffect,
  type Result,
  success,
  within,
} from '../../contracts/index.ts';
import type { Permit } from '../limits/call-limiter.ts';
import { type Dependency, outcomeOfTool } from '../limits/dependency.ts';
import type { ConnectedTools } from '../tools/connected-tools.ts';
import type { Slot, WantedTool } from '../tools/replica-slots.ts';
import { codeOf } from '../workflow/definition.ts';
import { withPermit } from '../workflow/permitted-tool.ts';
import { refuseConnectedTool, refuseEmbeddedTool } from '../workflow/uploaded-tools.ts';
import type { GuardCall } from './guard-call.ts';

/** How long a guard waits for its turn. The guarded call is then delayed as in an outage. */
const WAIT_MS = 20_000;
const ID_BYTES = 12;

/** Returns undefined if the name is not that of a tool. */
export async function toolGuardOf(
  name: string,
  call: GuardCall,
): Promise<((input: Json) => Promise<Result<Json>>) | undefined> {
  const {
    workflows: { tools, connected },
    runId,
    tenant,
  } = call;
  const tool = tools.find(name, runId);
  if (tool)
    return async (input) => refuseEmbeddedTool(call, name) ?? callEmbedded(name, tool, input, call);
  if (!connected || name.includes('/')) return undefined;
  const { deployment, manifest } = codeOf(call);
  const isPublic = deployment?.access === 'public' || manifest.workflow?.sealed !== undefined;
  const wanted = {
    tool: name,
    tenant,
    isPublic,
    deployment: deployment && formatDeployment(deployment),
  };
  const loaded = connected.names.isLoaded(tenant)
    ? success(null)
    : await connected.names.load(tenant);
  if (!loaded.ok) return async () => loaded;
  const isServed =
    connected.slots.candidates(wanted).length > 0 ||
    connected.names.ownersOf(tenant, name).length > 0;
  return isServed ? (input) => callConnected(wanted, connected, input, call) : undefined;
}

function localCallOf(call: GuardCall): LocalCall {
  const { runId, tenant, correlationId, trace, task, terms } = call;
  return {
    caller: codeOf(call),
    grants: {},
    callerContext: terms.callerContext,
    attempt: 1,
    timeoutMs: LIMITS.guardMs,
    sink: { addItems: async () => undefined, setProgress: () => undefined },
    abort: new AbortController(),
    ...{ runId, tenant, correlationId, trace, task },
  };
}

/** Calls `request` until it returns a value, first at once and then after each change that it reports. */
async function untilGranted<Grant>(
  { system: { clock, timers } }: GuardCall,
  request: (onChange: () => void) => Grant | undefined,
): Promise<Grant | undefined> {
  const untilMs = clock.monotonicMs() + WAIT_MS;
  for (;;) {
    const change = Promise.withResolvers<void>();
    const granted = request(change.resolve);
    const leftMs = untilMs - clock.monotonicMs();
    if (granted !== undefined || leftMs <= 0) return granted;
    await within(timers, leftMs, change.promise);
  }
}

async function permitOf(
  dependency: Dependency,
  input: Json,
  call: GuardCall,
): Promise<Permit | undefined> {
  const {
    workflows: { limiter },
    tenant,
    task: id,
  } = call;
  const limited = { dependency, id, tenant, input, attempt: 1, isNeverRetried: true };
  const permit = await untilGranted(call, (onChange) =>
    limiter.check(limited, onChange) ? undefined : limiter.take(limited),
  );
  if (!permit) limiter.withdraw(id);
  return permit;
}

const isDelayed = (tool: string) => outageBeforeEffect(`the limits of the tool ${tool} delay it`);

async function callEmbedded(
  name: string,
  tool: Tool,
  input: Json,
  call: GuardCall,
): Promise<Result<Json>> {
  const {
    workflows: { tools, calls },
    runId,
    tenant,
    system,
  } = call;
  const owner = tools.isLent(name, runId) ? tenant : DEFAULT_TENANT;
  const permit = await permitOf({ owner, name, limits: limitsIn(tool) }, input, call);
  if (!permit) return isDelayed(name);
  return withPermit(tool, permit, system.timers, (given) =>
    calls.tool(name, given, encodeValue(input), localCallOf(call)),
  );
}

async function callConnected(
  wanted: WantedTool,
  connected: ConnectedTools,
  input: Json,
  call: GuardCall,
): Promise<Result<Json>> {
  const { slots, queue } = connected;
  const { runId, task: step, workflows } = call;
  const [local, encoded] = [localCallOf(call), encodeValue(input)];
  if (slots.isPrivate(wanted)) return refuseConnectedTool(wanted.tool);
  const allowed = await workflows.calls.authorizeTool(wanted.tool, encoded, local);
  if (!allowed.ok) return allowed;
  const dependency = slots.dependencyOf(wanted);
  const permit = dependency && (await permitOf(dependency, input, call));
  if (dependency && !permit) return isDelayed(wanted.tool);
  const slot = await untilGranted(
    call,
    (onReady) => queue.request({ ...wanted, runId, step }, onReady) || undefined,
  );
  if (!slot) queue.withdraw(runId, step);
  permit?.start();
  const result = slot
    ? await deliver({ wanted, slot, connected, local }, encoded, call)
    : outageBeforeEffect(`no replica can take a call of the tool ${wanted.tool}`);
  if (slot) permit?.report(outcomeOfTool(result.ok ? undefined : result.error));
  permit?.release();
  return result;
}

interface Assignment {
  readonly wanted: WantedTool;
  readonly slot: Slot;
  readonly connected: ConnectedTools;
  readonly local: LocalCall;
}

async function deliver(
  { wanted, slot, connected: { deliveries, slots }, local }: Assignment,
  input: Json,
  { system }: GuardCall,
): Promise<Result<Json>> {
  const { tool } = wanted;
  const { replica } = slot;
  const id = Buffer.from(system.random.bytes(ID_BYTES)).toString('base64url');
  const delivery = { id, replica, effects: 'idempotent' } as const;
  const end = await deliveries.follow(delivery, {
    wanted,
    request: toolRequestOf(tool, input, local),
    timeoutMs: local.timeoutMs,
    heartbeatTimeoutMs: undefined,
    sink: local.sink,
    long: undefined,
    cancellation: local.abort.signal,
    isDetached: () => false,
    isMoving: () => false,
    losses: 0,
  });
  slot.release();
  deliveries.acknowledge(delivery);
  if (end.state === 'done')
    return resultOfToolReply(tool, end.reply, local, slots.ownerOf(replica));
  if (end.state === 'timeout') return timedOut(tool, local);
  const reason = `the replica ${replica} stopped or lost its connection`;
  return end.state === 'unsent'
    ? outageBeforeEffect(reason)
    : failure('THREAD_LOST', { thread: replica, reason });
}

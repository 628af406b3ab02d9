/**
 * Executes the calls of a workflow that need no sandbox: those of tools and of actors. The policy,
 * approvals, the audit log and the kill switch apply as they do to a host call.
 */

import type { Tool } from '../../contracts/authoring/workflow/index.ts';
import {
  type CapabilityGrants,
  type CorrelationId,
  causedBy,
  contextForTool,
  DEFAULT_TENANT,
  decodeValue,
  encodeToolResult,
  failure,
  type Json,
  keepingMark,
  type Log,
  outgoingHeaders,
  type Result,
  stackIn,
  success,
  type TenantId,
  type TraceContext,
  UnsupportedValueError,
} from '../../contracts/index.ts';
import { bindContext, contained } from '../../host/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import {
  type Clearance,
  clearAhead,
  diagnostics,
  grantedRequest,
  guardedAction,
  guardedCall,
  guardedToolCall,
  type HaltCheck,
  type PolicyRequest,
  type Principal,
  principalOf,
  runPolicyOf,
  strayErrorText,
  toolCallRequest,
} from '../../sandbox/index.ts';
import type { ActorMessage } from '../durable/actor-message.ts';
import type { CallingRun } from '../durable/turn-request.ts';
import type { ApplicationFaults } from '../faults/application-faults.ts';
import { withToolFaults } from '../faults/tool-faults.ts';
import type { SkillPoolArgs } from '../skill/pool-state.ts';
import { CallerContexts } from './caller-contexts.ts';
import { shownError } from './shown-error.ts';
import { attemptTool } from './tool-attempt.ts';
import { validateInput } from './tool-input.ts';
import { CANCELLED, factsOfCall, isCancellation, type LocalCall, threw } from './tool-messages.ts';
import type { ToolOutput } from './tool-output.ts';

/** The dependencies of `LocalCalls`. */
export interface LocalCallsParts extends Pick<SkillPoolArgs, 'policy' | 'policyGeneration'> {
  readonly system: ActorSystem;
  readonly halted?: HaltCheck | undefined;
  readonly faults?: ApplicationFaults | undefined;
  readonly askActor: (
    message: ActorMessage,
    trace?: TraceContext,
    version?: string,
    run?: CallingRun,
  ) => Promise<Result<Json>>;
}

/** A workflow or an actor that uses `ctx.runs`. */
export interface RunsSender {
  readonly principal: Principal;
  readonly tenant: TenantId;
  /** The name of its package. */
  readonly skill: string;
  /** Its run ID or address. */
  readonly by: string;
  /** Identifies the request across its attempts. */
  readonly task: string;
  readonly correlationId: CorrelationId;
}

/** A use of `ctx.runs`, as the policy and approvers see it. */
export interface RunsAction {
  readonly name: string;
  readonly resource: { readonly type: 'Workflow' | 'Event'; readonly id: string };
  readonly attributes: Readonly<Record<string, string>>;
  readonly request: Json;
}

/** The input of a call to an actor. */
export interface ActorCallInput {
  readonly key: string;
  readonly method: string;
  readonly input?: Json;
}

/** A call whose start is about to be written. */
export interface PlannedCall
  extends Pick<LocalCall, 'caller' | 'tenant' | 'correlationId' | 'grants'> {
  /** Names the writer, if its append can replicate the audit record. */
  readonly carrier: string | undefined;
}

/** Calls tools and actors on behalf of workflows. */
export class LocalCalls {
  readonly callers = new CallerContexts();
  readonly #parts: LocalCallsParts;

  constructor(parts: LocalCallsParts) {
    this.#parts = parts;
  }

  /** Calls a tool. The input and the result are in the form of `encodeValue`. Never rejects. */
  tool(name: string, tool: Tool, input: Json | undefined, call: LocalCall): Promise<Result<Json>> {
    return this.callers.of(call.runId)(() => this.#tool(name, tool, input, call));
  }

  async #tool(
    name: string,
    tool: Tool,
    input: Json | undefined,
    call: LocalCall,
  ): Promise<Result<Json>> {
    const { system, faults } = this.#parts;
    const valid = await validateInput(tool, decodeValue(input));
    if ('invalidInput' in valid)
      return failure('INPUT_INVALID', { of: name, ...valid.invalidInput });
    const allowed = await this.authorizeTool(name, input, call);
    if (!allowed.ok) return allowed;
    return withToolFaults(faults, name, call, (attempt) =>
      attemptTool(name, attempt, system.timers, (output) =>
        invoke(name, tool, valid.value, attempt, { log: system.log, output }),
      ),
    );
  }

  /**
   * Permits a call of a tool ahead of its start, if that needs no wait and no approval. Otherwise it returns undefined,
   * and `authorizeTool` decides.
   */
  clearTool(name: string, call: PlannedCall): Clearance | undefined {
    if (this.#parts.halted?.({ skill: name, tenant: call.tenant })) return undefined;
    return this.#clear(toolCallRequest(principalOf(call.caller, call.tenant), name), call);
  }

  /** Like `clearTool`, for a call of an actor. */
  clearActor(kind: string, given: Json, call: PlannedCall): Clearance | undefined {
    const asked = { name: 'actor.ask', args: argumentsOf(kind, given) };
    const request = grantedRequest(asked, call.grants, principalOf(call.caller, call.tenant));
    return request && this.#clear(request, call);
  }

  #clear(
    request: PolicyRequest,
    { correlationId, carrier, grants }: PlannedCall,
  ): Clearance | undefined {
    const { system, policy, policyGeneration } = this.#parts;
    const terms = { grants, policyGeneration: policyGeneration?.() ?? 0 };
    return clearAhead(system, policy, { request, correlationId, carrier }, terms);
  }

  /** Checks a call of a tool. Fails with HALTED, POLICY_DENIED, APPROVAL_* or RUN_CANCELLED. */
  async authorizeTool(
    name: string,
    input: Json | undefined,
    call: LocalCall,
  ): Promise<Result<unknown>> {
    const error = this.#parts.halted?.({ skill: name, tenant: call.tenant });
    if (error) return { ok: false, error };
    const request = requestOf('tool.call', [name, input ?? null], call);
    const allowed = await guardedToolCall(request, await this.#policyContext(call));
    return allowed.ok && call.abort.signal.aborted ? CANCELLED : allowed;
  }

  /** Calls a method of an actor, with a key that makes a repeat harmless. Never rejects. */
  async actor(
    kind: string,
    given: Json,
    call: LocalCall,
    idempotencyKey = call.task,
    /** The `NAME@VERSION` of the calling workflow, if it is deployed. */
    version?: string,
  ): Promise<Result<Json>> {
    const { key, method: type, input: payload } = Object(given) as ActorCallInput;
    const { tenant, timeoutMs, trace, callerTrace, callerContext: context, grants } = call;
    const message = { skill: kind, key, type, payload, tenant, timeoutMs, idempotencyKey };
    const cause = trace ? causedBy(trace, callerTrace) : callerTrace;
    const traced = cause && { callerTrace: cause };
    const run = { runId: call.runId, workflow: call.workflow ?? call.caller.manifest.name };
    const ask = () =>
      this.#parts.askActor(
        { ...message, ...traced, ...(context && { context }) },
        trace,
        version,
        run,
      );
    const request = requestOf('actor.ask', argumentsOf(kind, given), call);
    const effects = { actor: { ask, tell: ask } };
    return guardedCall(request, grants, effects, await this.#policyContext(call));
  }

  /** Checks a request for another run. Fails with HALTED, POLICY_DENIED or APPROVAL_*. */
  async authorize(
    { name, resource, attributes, request }: RunsAction,
    { principal, tenant, skill, task, correlationId }: RunsSender,
    signal: AbortSignal,
  ): Promise<Result<unknown>> {
    const error = this.#parts.halted?.({ skill, tenant });
    if (error) return { ok: false, error };
    const idempotencyKey = `${task}/${name === 'runs.start' ? 1 : 2}`;
    const context = await this.#policyContextOf(principal, correlationId, {});
    let isUndecided = !context.policy;
    const policy: typeof context.policy = context.policy && {
      ...context.policy,
      audit: (fact) => {
        isUndecided = fact.decision.policyHash === '';
        context.policy?.audit?.(fact);
      },
    };
    const allowed = await guardedAction(
      { name, args: [request], tenant, skill, idempotencyKey, signal, onEgress: () => undefined },
      { resource, attributes },
      { ...context, policy },
    );
    // A node that cannot consult its policy denies everything, which must only delay the request.
    return !allowed.ok && isUndecided
      ? { ok: false, error: { ...allowed.error, retryable: true } }
      : allowed;
  }

  async #policyContext({ caller, tenant, correlationId, grants, clearance }: LocalCall) {
    const context = await this.#policyContextOf(principalOf(caller, tenant), correlationId, grants);
    return { ...context, recordedDecision: clearance?.decision };
  }

  async #policyContextOf(
    principal: Principal,
    correlationId: CorrelationId,
    grants: CapabilityGrants,
  ) {
    const { system, policy: source, policyGeneration } = this.#parts;
    const terms = { grants, policyGeneration: policyGeneration?.() ?? 0 };
    const policy = await runPolicyOf(system, source, terms);
    const { clock, timers } = system;
    return { policy, principal, correlationId, clock, timers };
  }
}

function argumentsOf(kind: string, given: Json): readonly Json[] {
  const { key, method, input } = Object(given) as ActorCallInput;
  return [kind, key ?? null, method ?? null, input ?? null];
}

const requestOf = (name: string, args: readonly Json[], call: LocalCall) => ({
  name,
  args,
  tenant: call.tenant,
  skill: call.caller.manifest.name,
  idempotencyKey: `${call.task}/1`,
  signal: call.abort.signal,
  onEgress: () => undefined,
});

async function invoke(
  name: string,
  tool: Tool,
  input: unknown,
  call: LocalCall,
  { log, output: { emit, heartbeat } }: { readonly log: Log; readonly output: ToolOutput },
): Promise<Result<Json>> {
  const { attempt, runId, tenant, abort, correlationId, trace, callerTrace } = call;
  const ctx = {
    ...factsOfCall(call),
    ...contextForTool(call.callerContext, tenant === DEFAULT_TENANT),
    signal: signalInThisContext(abort.signal),
    progress: decodeValue(call.progress),
    emit,
    heartbeat,
  };
  const origin = { run: runId, correlationId, tenant, tool: name };
  // The tools of the embedding program belong to the default tenant.
  const failureOf = (thrown: unknown) => {
    const shown = shownError(tool, thrown);
    return threw(name, shown, call, { owner: DEFAULT_TENANT, stack: stackIn(shown) });
  };
  const caller = trace && callerTrace && outgoingHeaders(causedBy(trace, callerTrace));
  const run = () => keepingMark(caller, () => tool.run(input as never, ctx));
  let output: unknown;
  try {
    output = await contained(strayLog(log, origin), run);
  } catch (thrown) {
    if (isCancellation(thrown, call)) return CANCELLED;
    // The whole stack has this program's paths, so only its own log gets it.
    const { stack } = diagnostics.describe(thrown);
    log.warn('a tool threw', { ...origin, attempt, stack });
    return failureOf(thrown);
  }
  try {
    return success(encodeToolResult(output));
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) return failureOf(thrown);
    const { pointer, found } = thrown;
    return failure('VALUE_UNSUPPORTED', { of: `the result of ${name}`, pointer, found });
  }
}

/** The listeners of `signal` itself run in the async context of the code that aborts it. */
function signalInThisContext(signal: AbortSignal): AbortSignal {
  const own = new AbortController();
  signal.addEventListener(
    'abort',
    bindContext(() => own.abort(signal.reason)),
  );
  return own.signal;
}

const strayLog =
  (log: Log, origin: Readonly<Record<string, unknown>>) =>
  (thrown: unknown): void =>
    log.error(strayErrorText(thrown), origin);

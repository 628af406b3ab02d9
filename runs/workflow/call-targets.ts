/** Decides what executes each command of a workflow, and with which side effects. */

import {
  ATTEMPT_MS,
  contractOf,
  type Execution,
  type LocalCall,
  resourcesOf,
} from '../../actors/index.ts';
import type { Tool } from '../../contracts/authoring/workflow/index.ts';
import {
  type CodeInput,
  DEFAULT_TENANT,
  decodeValue,
  encodedJsonOf,
  type Failure,
  failure,
  formatDeployment,
  type Json,
  LIMITS,
  limitsIn,
  NO_USAGE,
  packValue,
  plainCopy,
  type Result,
  roundedMs,
  type SkillManifest,
  type SkillPackage,
  sortsKeys,
  success,
  VALUE_TAG,
  withSortedKeys,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import { encodedBytesOf, timeoutMsOf } from '../../sandbox/index.ts';
import type { Attempt } from '../engine/calls/attempt.ts';
import { taskOf, withNonce } from '../engine/calls/call-identity.ts';
import type { CallTarget, ConnectedTarget } from '../engine/calls/live-step.ts';
import { FREE_RETRIES } from '../engine/calls/retry-policy.ts';
import { isLong } from '../engine/calls/workflow-call-options.ts';
import { termsNow } from '../engine/run/run-args.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import { traceOfAttempt } from '../history/run-trace.ts';
import type { CommandRoute } from '../history/workflow-record.ts';
import type { Permit } from '../limits/call-limiter.ts';
import { requestOfWorkflow } from '../requests/workflow-requests.ts';
import { storable, withinLimit } from './call-results.ts';
import { newTicket } from './callbacks.ts';
import { ConnectedNames } from './connected-names.ts';
import { codeKeyOf, codeOf, isDeployedWith, skillKeyOf } from './definition.ts';
import type { Command, CommandOptions } from './guest-output.ts';
import { isHttpRequest } from './http-steps.ts';
import { changeLabels } from './labels.ts';
import { withPermit } from './permitted-tool.ts';
import { fieldOf } from './request-order.ts';
import { refuseEmbeddedTool, refuseUnoffered } from './uploaded-tools.ts';

type Effects = NonNullable<SkillManifest['effects']>;

/** The host calls of a workflow. A `secret.get` is missing, because its answer would be stored. */
const HOST_EFFECTS: Readonly<Record<string, Effects | 'declared'>> = {
  'http.request': 'declared',
  'kv.get': 'read',
  'kv.entry': 'read',
  'kv.set': 'idempotent',
  'kv.delete': 'idempotent',
  'llm.complete': 'idempotent',
  'llm.embed': 'idempotent',
  'memory.recall': 'read',
  'memory.remember': 'declared',
  'memory.forget': 'idempotent',
  'notify.send': 'declared',
};
/** These built-in skills stand for waits, which a workflow has its own functions for. */
const WAITS: readonly string[] = ['sleep', 'signal'];
const ACTOR_TIMEOUT_MS = 60_000;

/** Returns a package that only describes a call to the engine. */
const described = (name: string, effects: Effects, isSandboxed = false): SkillPackage => ({
  manifest: {
    name,
    version: '1.0.0',
    description: name,
    input: true,
    output: true,
    effects,
    ...(isSandboxed ? {} : { sandbox: false }),
  },
  source: '',
  contentHash: '',
});

/** Returns the side effects of a workflow's host call, or undefined if there is no such call. */
export function effectsOfHostCall(
  name: string,
  args: Json,
  { effects = 'once' }: SkillManifest,
): Effects | undefined {
  const listed = Object.hasOwn(HOST_EFFECTS, name) ? HOST_EFFECTS[name] : undefined;
  if (listed !== 'declared') return listed;
  const { method } = Object(Object(args)[0]) as { readonly method?: string | null };
  return name === 'http.request' && /^(GET|HEAD)$/i.test(method ?? 'GET') ? 'read' : effects;
}

export class CallTargets {
  /** The tools that the node had when the run started. One that is gone now pauses the run. */
  knownTools: ReadonlySet<string> = new Set();
  readonly connected: ConnectedNames;
  readonly #run: RunContext;
  readonly #code: SkillPackage;
  readonly #skills: Map<string, SkillPackage>;
  /** The attempts of tools and actors that are executing, by step. */
  readonly #executing = new Map<
    string,
    { readonly abort: AbortController; readonly isRepeat: boolean }
  >();

  constructor(run: RunContext) {
    this.#run = run;
    this.connected = new ConnectedNames(run);
    this.#code = codeOf(run.args);
    this.#skills = new Map(run.args.skills);
  }

  /** The run may be older than the record of deployed tools, which its children and continuations need. */
  async restoreTools(names: readonly string[]): Promise<void> {
    this.knownTools = new Set(names);
    if (!this.#code.manifest.workflow?.sealed)
      await this.#run.args.workflows.deployedTools?.add(names);
  }

  routeOf({ kind, target, options }: Command): CommandRoute {
    if (kind === 'sleep') return 'timer';
    if (kind !== 'call') return kind === 'sibling' ? 'workflow' : kind;
    const { workflows, runId, workflow } = this.#run.args;
    // A deployed workflow may have the name of a tool. Only `ctx.child` sends `detached`.
    const isDeployed = isDeployedWith(this.#code, target);
    if (isDeployed && fieldOf(options, 'detached') !== undefined) return 'workflow';
    if (this.knownTools.has(target) || workflows.tools.find(target, runId)) return 'tool';
    if (this.connected.isServed(target)) return 'tool';
    // A workflow that calls a tool of its own name must wait for it, and not start itself.
    if (isDeployed) return target === workflow ? 'tool' : 'workflow';
    const found = this.#findLocally(target);
    return found.ok && found.value.manifest.workflow ? 'workflow' : 'skill';
  }

  /**
   * Returns the target of a command, at once unless other nodes must be asked. They may know its
   * package, or that it is a tool. Fails with the error of
   * the call, or with TOOL_MISSING or PUBLIC_URL_MISSING.
   */
  of(
    via: CommandRoute,
    issued: Command,
    options: CommandOptions,
    step: string,
  ): Result<CallTarget> | Promise<Result<SkillPackage | 'tool'>> {
    const command = sortsKeys(this.#run.record.started.behaviour) ? withSortedKeys(issued) : issued;
    const { target, input } = command;
    const needsSkill = options.verify ?? options.place;
    const forChild = (['detached', 'inheritLabels'] as const).find((name) => options[name]);
    if ((forChild && via !== 'workflow') || (needsSkill && via !== 'skill')) {
      const [found, expected] = needsSkill
        ? ['verify or place', 'skill']
        : [String(forChild), 'workflow'];
      const argument = `options of the call to ${target}`;
      return failure('ARGUMENT_INVALID', {
        argument,
        found,
        expected: `that only for a ${expected}`,
      });
    }
    const unoffered =
      (via === 'tool' || via === 'skill') && refuseUnoffered(this.#run.args, target);
    if (unoffered) return unoffered;
    if (via === 'tool') return this.#tool(target, options.withoutInput ? undefined : input, step);
    // The run has been admitted before its code started.
    if (via === 'gate') return this.#ofEngine(target, input, async () => success(true));
    if (via === 'workflow') return this.#loadDeployed(target) ?? this.#child(command, options);
    if (via === 'runs' || via === 'labels')
      return (
        this.#loadDeployed(via === 'runs' && fieldOf(input, 'workflow')) ?? this.#aboutRuns(command)
      );
    const plain = plainInput(command, via === 'actor' ? withPackedInput : undefined);
    if (!plain.ok) return plain;
    if (via === 'callback') return this.#callback(plain.value);
    if (via === 'actor') return this.#actor(target, plain.value);
    if (via === 'host') return this.#host(target, plain.value);
    const given = options.withoutInput ? {} : plain.value;
    const found = this.#findLocally(target);
    if (!found.ok && !target.includes('/')) return this.#findElsewhere(target, found);
    return found.ok ? this.#skill(found.value, target, given, options) : found;
  }

  /**
   * Fails a call whose result is too large for the code's sandbox. The output stays in the history, so a
   * retry with a higher limit delivers it without repeating the call.
   */
  deliverable(
    { via, command }: { readonly via: CommandRoute; readonly command: Command },
    result: Result<Json>,
  ): Result<Json> {
    const [{ manifest }, terms] = [this.#code, termsNow(this.#run.args)];
    const { inputBytes } = resourcesOf(manifest, terms.ceilings);
    const contract = isHttpRequest(command) ? contractOf(manifest, terms) : undefined;
    const responseBytes = contract?.ok ? encodedBytesOf(contract.value.grants.http) : 0;
    return withinLimit(result, { via, target: command.target }, inputBytes + responseBytes);
  }

  /** Makes the run use this package for a name from now on. */
  pin(wanted: string, skill: SkillPackage): void {
    if (this.#skills.has(wanted)) return;
    this.#skills.set(wanted, skill);
    const stored = this.#run.log.store(skill as unknown as Json, true);
    this.#run.emit({ type: 'workflow.pinned', skills: { [wanted]: stored } });
  }

  /** Aborts the attempt of one step, or of all. */
  abort(step?: string): void {
    if (step === undefined) for (const { abort } of this.#executing.values()) abort.abort();
    const executing = step === undefined ? undefined : this.#executing.get(step);
    // Only the repeat of a lost attempt can tell the clean-up whether that took effect.
    if (executing && !executing.isRepeat) executing.abort.abort();
  }

  #keyOf(target: string): string {
    return skillKeyOf(this.#run.args, target);
  }

  /** Code must not read the node's files, so a path is found only if it was resolved at the start. */
  #findLocally(target: string): Result<SkillPackage> {
    const known = this.#skills.get(this.#keyOf(target));
    if (known) return success(known);
    const { lookup } = this.#run.args;
    if (target.includes('/')) {
      const reason =
        'a path must be a literal in a workflow that runs from its file; otherwise add the skill and call it by name';
      return failure('SKILL_REFUSED', { skill: target, reason });
    }
    const found = lookup.registry.find(target);
    return found.ok ? found : (this.connected.misspelt(target) ?? found);
  }

  /** Loads a workflow of the run's own version, unless the run has it already. */
  #loadDeployed(name: unknown): Promise<Result<SkillPackage>> | undefined {
    const { deployment } = this.#code;
    if (!deployment || typeof name !== 'string') return undefined;
    if (!isDeployedWith(this.#code, name) || this.#skills.has(name)) return undefined;
    const { lookup, tenant } = this.#run.args;
    return lookup.deployments?.inVersion(tenant, name, deployment);
  }

  /** Looks for a skill on other nodes. Fails with TOOL_MISSING if the name is that of an embedded tool instead. */
  async #findElsewhere(target: string, unknown: Failure): Promise<Result<SkillPackage | 'tool'>> {
    const { lookup, workflows, input } = this.#run.args;
    const skill = await lookup.findElsewhere?.(target);
    if (skill?.ok) return skill;
    const isAwaited = await this.connected.lookUp(target);
    if (!isAwaited.ok) return isAwaited;
    if (isAwaited.value) return success('tool');
    const isTool = this.#code.manifest.workflow?.sealed
      ? success((input as unknown as CodeInput).tools.includes(target))
      : await workflows.deployedTools?.has(target);
    if (isTool?.ok === false) return isTool;
    return isTool?.value ? failure('TOOL_MISSING', { tool: target }) : unknown;
  }

  #skill(
    skill: SkillPackage,
    target: string,
    input: Json,
    { verify, place }: CommandOptions,
  ): Result<CallTarget> {
    const { name, actor, sandbox, workflow, input: schema } = skill.manifest;
    const refuse = (reason: string) => failure('SKILL_REFUSED', { skill: name, reason });
    if (WAITS.includes(name)) return refuse(`a workflow uses ctx.${name} instead`);
    if (actor && schema === false) return refuse('it is an actor, which ctx.actor calls');
    if (workflow) return refuse('a child workflow must be installed on this node');
    if (verify && (sandbox === false || !isHeldHere(skill)))
      return refuse('verification needs a sandboxed skill that this node has');
    if (place && !this.#run.args.lookup.findElsewhere)
      return refuse(
        'the call sets `place`, but this node is not in a cluster; start it with `skein up --nodes 1`',
      );
    const wanted = this.#keyOf(target);
    this.pin(wanted, skill);
    return success({ skill, input, wanted });
  }

  #child(
    { kind, target, input }: Command,
    { detached, inheritLabels }: CommandOptions,
  ): Result<CallTarget> {
    if (this.#code.manifest.workflow?.sealed)
      return failure('CAPABILITY_DENIED', {
        capability: 'child',
        reason: 'this code cannot start workflows',
      });
    const isSibling = kind === 'sibling' && !isDeployedWith(this.#code, target);
    const found = isSibling ? success(this.#code) : this.#findLocally(target);
    if (!found.ok) return found;
    const wanted = isSibling ? codeKeyOf(this.#run.args) : this.#keyOf(target);
    this.pin(wanted, found.value);
    const child = {
      isDetached: detached === true,
      inheritLabels,
      ...(isSibling && { name: target }),
    };
    return success({ skill: found.value, input, wanted, child });
  }

  #tool(name: string, input: Json | undefined, step: string): Result<CallTarget> {
    const { workflows, runId, tenant } = this.#run.args;
    const refused = refuseEmbeddedTool(this.#run.args, name);
    if (refused) return refused;
    const tool = workflows.tools.find(name, runId);
    const withEffects: ConnectedTarget['withEffects'] = (effects) => ({
      skill: described(name, effects ?? 'once'),
      ...(effects === undefined && { retriesThrown: true }),
    });
    const target: CallTarget = {
      ...withEffects(tool?.effects),
      input: input ?? null,
      wanted: name,
      isSingleEffect: true,
      isTool: true,
      clear: (call) => workflows.calls.clearTool(name, call),
    };
    const isDelivered = workflows.connected && this.#run.recordOf(step, 0)?.delivery;
    if (isDelivered || (!tool && this.connected.isAwaited(name))) {
      const connected: ConnectedTarget = {
        wanted: this.connected.wanted(name),
        input,
        unknown: this.knownTools.has(name) ? undefined : this.connected.whyUnknown(name),
        withEffects,
        perform: (attempt, execute) =>
          this.#perform(attempt, ATTEMPT_MS, async (call) => storable(name, await execute(call))),
      };
      return success({ ...target, connected });
    }
    if (!tool) return failure('TOOL_MISSING', { tool: name });
    const owner = workflows.tools.isLent(name, runId) ? tenant : DEFAULT_TENANT;
    const executeWith = async (permit: Permit | undefined, call: LocalCall) => {
      const invoke = (given: Tool) => workflows.calls.tool(name, given, input, call);
      const { timers } = this.#run.system;
      return storable(
        name,
        await (permit ? withPermit(tool, permit, timers, invoke) : invoke(tool)),
      );
    };
    return success({
      ...target,
      embedded: { owner, name, limits: limitsIn(tool) },
      perform: (attempt) =>
        this.#perform(attempt, ATTEMPT_MS, (call) => {
          const execute = (local: LocalCall) => executeWith(attempt.permit, local);
          if (!isLong(attempt.step)) return this.#run.args.longTools.watch(call, execute);
          if (attempt.live.cancellation) call.abort.abort();
          return this.#run.args.longTools.follow(attempt, call, this.#run, execute);
        }),
    });
  }

  #actor(kind: string, input: Json): Result<CallTarget> {
    const { calls } = this.#run.args.workflows;
    const version = this.#code.deployment && formatDeployment(this.#code.deployment);
    const contract = contractOf(this.#code.manifest, termsNow(this.#run.args));
    if (!contract.ok) return contract;
    return success({
      skill: described(kind, 'idempotent'),
      contract: contract.value,
      input,
      wanted: kind,
      isSingleEffect: true,
      clear: (call) => calls.clearActor(kind, input, call),
      perform: (attempt) =>
        this.#perform(attempt, ACTOR_TIMEOUT_MS, (call) =>
          calls.actor(kind, input, call, withNonce(call.task, this.#run.record.started), version),
        ),
    });
  }

  #aboutRuns(command: Command): Result<CallTarget> {
    const { kind, target, input } = command;
    if (this.#code.manifest.workflow?.sealed)
      return failure('CAPABILITY_DENIED', {
        capability: kind,
        reason: 'this code cannot start or change runs',
      });
    if (kind === 'labels') return this.#setLabels(command);
    const send = requestOfWorkflow(command, this.#run, (name) => this.#findLocally(name));
    return send.ok ? this.#ofEngine(target, input, (_, call) => send.value(call)) : send;
  }

  #setLabels(command: Command): Result<CallTarget> {
    const changes = plainInput(command);
    const labels = changes.ok ? changeLabels(this.#run.record.labels, changes.value) : changes;
    if (!labels.ok) return labels;
    this.#run.emit({ type: 'run.labelled', labels: labels.value });
    return this.#ofEngine(command.target, command.input, async () => success(null));
  }

  #callback(request: Json): Result<CallTarget> {
    const { args, system } = this.#run;
    if (this.#code.manifest.workflow?.sealed)
      return failure('CAPABILITY_DENIED', {
        capability: 'callback',
        reason: 'this code cannot receive signals',
      });
    const publicUrl = args.workflows.publicUrl?.();
    if (publicUrl === undefined) return failure('PUBLIC_URL_MISSING', {});
    const parts = { runId: args.runId, publicUrl, random: system.random };
    return this.#ofEngine(
      'callback',
      request,
      async (step) => newTicket(request, { ...parts, step }) as Result<Json>,
    );
  }

  /** Returns the target of a command that the engine answers itself, and may repeat. */
  #ofEngine(
    name: string,
    input: Json,
    answer: (step: string, call: LocalCall) => Promise<Result<Json>>,
  ): Result<CallTarget> {
    const contract = contractOf(this.#code.manifest, termsNow(this.#run.args));
    if (!contract.ok) return contract;
    return success({
      skill: described(name, 'idempotent'),
      contract: contract.value,
      input,
      wanted: name,
      perform: (attempt) =>
        this.#perform(attempt, ACTOR_TIMEOUT_MS, (call) => answer(attempt.step.id, call)),
    });
  }

  #host(name: string, args: Json): Result<CallTarget> {
    const { manifest } = this.#code;
    const effects = effectsOfHostCall(name, args, manifest);
    if (!effects || !Array.isArray(args))
      return failure('HOST_CALL_INVALID', {
        capability: name,
        reason: 'a workflow has no such call',
      });
    const contract = contractOf(manifest, termsNow(this.#run.args));
    if (!contract.ok) return contract;
    const { resources, grants } = contract.value;
    // The grant limits a request, unless `wallMs` is set. Its own timeout passes first.
    const isDefault = name === 'http.request' && resources.wallMs === LIMITS.fetchWallMs;
    const wallMs = isDefault ? timeoutMsOf(grants.http) + LIMITS.skillWallMs : resources.wallMs;
    return success({
      skill: described(name, effects, true),
      executes: this.#code,
      // No code executes, so the call reserves no CPU time.
      contract: { ...contract.value, resources: { ...resources, wallMs, cpuMs: 0 } },
      input: { name, args },
      wanted: name,
      isSingleEffect: true,
    });
  }

  async #perform(
    { step, call, attempt, startWallMs, contract, trace, clearance }: Attempt,
    defaultTimeoutMs: number,
    execute: (call: LocalCall) => Promise<Result<Json>>,
  ): Promise<Execution> {
    const { args, system, budget } = this.#run;
    const { runId, tenant, correlationId, callerTrace } = args;
    const abort = new AbortController();
    const startMs = system.clock.monotonicMs();
    const place = { step: step.id, call, attempt };
    const { progress, lost = 0, excused = 0 } = this.#run.recordOf(step.id, call) ?? {};
    this.#executing.set(step.id, { abort, isRepeat: lost > 0 && !isLong(step) });
    const result = await execute({
      caller: this.#code,
      workflow: args.plan.plan,
      isLastChance: lost + excused >= FREE_RETRIES,
      grants: contract.grants,
      clearance,
      runId,
      tenant,
      correlationId,
      attempt,
      abort,
      heartbeatTimeoutMs: step.heartbeatTimeoutMs,
      progress: progress && JSON.parse(progress.json),
      sink: {
        addItems: ({ from, items }) => this.#run.stream.add(place, from, items),
        setProgress: (value) => this.#run.calls.setProgress(place, value),
      },
      trace: traceOfAttempt(trace, { step: step.id, call }, attempt),
      callerTrace,
      callerContext: args.terms.callerContext,
      task: taskOf(this.#run.record.started, step.id, call),
      timeoutMs: Math.min(step.timeoutMs ?? defaultTimeoutMs, budget.callLeftMs),
    });
    this.#executing.delete(step.id);
    return {
      result,
      ...(result.ok && { outputHash: encodedJsonOf(result.value).hash }),
      usage: { ...NO_USAGE, wallMs: roundedMs(system.clock.monotonicMs() - startMs) },
      tape: { seed: '', startWallMs, effects: [] },
      limitTouched: false,
      thread: system.thread,
    };
  }
}

/** Gives the input in a call of an actor the form that actors use. */
const withPackedInput = (call: unknown): unknown =>
  typeof call === 'object' && call !== null && 'input' in call
    ? { ...call, input: packValue(call.input) }
    : call;

/** Skills and host calls take only JSON, and `convert` can make a value that. Fails with VALUE_UNSUPPORTED. */
export function plainInput(
  { input, target }: Pick<Command, 'input' | 'target'>,
  convert = (value: unknown): unknown => value,
): Result<Json> {
  if (!JSON.stringify(input).includes(`"${VALUE_TAG}"`)) return success(input);
  const copied = plainCopy(convert(decodeValue(input)));
  if (copied.ok) return success(copied.value as Json);
  const { pointer, found } = copied.mismatch;
  return failure('VALUE_UNSUPPORTED', { of: `the input of ${target}`, pointer, found });
}

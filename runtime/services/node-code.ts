/** Runs code that this program submits as text, and lends the program's functions to its run. */
import { readTools, type ToolRegistry, type ToolSet } from '../../actors/index.ts';
import {
  CODE_LOGS_QUERY,
  DEFAULT_TENANT,
  encodeValue,
  errorOf,
  failure,
  type Json,
  onAbortDuring,
  type Result,
  type RunId,
  type SkillManifest,
  type StructuredOutcome,
  success,
  UnsupportedValueError,
  valueIn,
  within,
} from '../../contracts/index.ts';
import {
  checkCode,
  codeResultOf,
  describeFunction,
  describeSkill,
  isCallableSkill,
  refusedCode,
  type ToolDescription,
} from '../../runs/code/index.ts';
import { type ExecuteRequest, type RunEvent, runIdForKey } from '../../runs/index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import type { SkeinNode } from '../skein-node.ts';
import {
  type CodeOutcome,
  type CodeTools,
  checkArguments,
  type RunCodeOptions,
} from './code-options.ts';

export interface NodeCodeParts {
  readonly node: Pick<SkeinNode, 'execute' | 'runs' | 'query' | 'system'>;
  readonly tools: ToolRegistry;
  readonly registry: Pick<SkillRegistry, 'find' | 'list'>;
  /** Returns an ID that places the run on this node. */
  readonly newRunId: () => RunId;
  readonly isInCluster: boolean;
}

interface GivenTools {
  readonly functions: ToolSet;
  readonly skills: readonly SkillManifest[];
}

const CANCEL_GRACE_MS = 2_000;

const refuse = (argument: string, found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

export class NodeCode {
  readonly #parts: NodeCodeParts;
  /** Concurrent repeats of an idempotency key share the functions of the first. */
  readonly #loans = new Map<RunId, { callers: number; readonly end: () => void }>();

  constructor(parts: NodeCodeParts) {
    this.#parts = parts;
  }

  /** Never rejects. */
  run(source: string, options: RunCodeOptions): Promise<CodeOutcome> {
    return this.#run(source, options).catch((thrown) => ({
      ...refusedCode(errorOf(thrown)),
      isTypeChecked: false,
    }));
  }

  /** Fails with ARGUMENT_INVALID or SKILL_NOT_FOUND. */
  describe(given: CodeTools): Result<readonly ToolDescription[]> {
    const read = this.#read(given);
    return read.ok ? success(descriptionsOf(read.value)) : read;
  }

  /** Describes what code from HTTP and MCP may call: the skills, and the functions marked `isPublic`. */
  publicTools(): readonly ToolDescription[] {
    const { tools, registry } = this.#parts;
    const functions = tools.names().flatMap((name) => {
      const tool = tools.find(name);
      return tool?.isPublic === true ? [describeFunction(name, tool)] : [];
    });
    const names = new Set(registry.list().map(({ manifest }) => manifest.name));
    const skills = [...names].map((name) => this.#skill(name));
    return [...functions, ...skills.flatMap((each) => (each.ok ? describeSkill(each.value) : []))];
  }

  async #run(source: string, options: RunCodeOptions): Promise<CodeOutcome> {
    valueIn(checkArguments(source, options));
    const {
      tools: _,
      skills: __,
      input,
      grants,
      budget,
      limits,
      typeCheck = false,
      signal,
      onEvent,
      ...rest
    } = options;
    const { tenant = DEFAULT_TENANT, idempotencyKey: key } = rest;
    const given = valueIn(this.#read(options));
    const encoded = valueIn(encodeInput(input));
    const tools = [...given.functions.keys(), ...given.skills.map(({ name }) => name)];
    const describeTools = () => descriptionsOf(given);
    const checked = valueIn(
      await checkCode({ source, tenant, typeCheck, toolCount: tools.length, describeTools }),
    );
    const runId = key === undefined ? this.#parts.newRunId() : runIdForKey(tenant, key);
    const request: ExecuteRequest = {
      ...rest,
      ...(key === undefined && { runId }),
      ...(encoded !== undefined && { input: encoded }),
      target: {
        kind: 'code',
        source: checked.source,
        tools,
        ...(grants && { grants }),
        ...(budget !== undefined && { budget }),
        ...(limits !== undefined && { limits }),
      },
    };
    const endLoan = valueIn(this.#lend(runId, given.functions, key !== undefined));
    const { outcome, hasRun } = await this.#execute(runId, request, options).finally(endLoan);
    const { correlationId, attempts, usage, elapsedMs } = outcome;
    const facts = { runId: outcome.runId, correlationId, attempts, usage, elapsedMs };
    // A refused request may have the ID of another request's run.
    const queryLogs = async () =>
      hasRun ? this.#parts.node.runs.query(outcome.runId, CODE_LOGS_QUERY) : success([]);
    return {
      ...(await codeResultOf(outcome, queryLogs)),
      isTypeChecked: checked.isTypeChecked,
      ...facts,
    };
  }

  async #execute(
    runId: RunId,
    request: ExecuteRequest,
    { signal, onEvent, tools = {} }: RunCodeOptions,
  ): Promise<{ readonly outcome: StructuredOutcome; readonly hasRun: boolean }> {
    const { node } = this.#parts;
    if (signal?.aborted) valueIn(failure('RUN_CANCELLED', { reason: 'its signal was aborted' }));
    const started = Promise.withResolvers<void>();
    let hasRun = false;
    const outcome = node.execute(request, (event: RunEvent) => {
      hasRun = true;
      if (event.type === 'run.started') started.resolve();
      const missing = event.type === 'run.paused' ? event.spent : undefined;
      if (missing?.code === 'TOOL_MISSING' && Object.hasOwn(tools, Object(missing.details).tool))
        void this.#resumeIfPausedBy(runId, missing.message);
      onEvent?.(event);
    });
    const cancel = async (): Promise<void> => {
      await started.promise;
      await node.runs.cancel(runId, 'its caller');
      // A second cancellation does not wait for a tool that ignores its signal.
      if ((await within(node.system.timers, CANCEL_GRACE_MS, outcome)) === 'late')
        await node.runs.cancel(runId, 'its caller');
    };
    return { outcome: await onAbortDuring(outcome, signal, () => void cancel()), hasRun };
  }

  /** A repeat also receives old events, and must not end a later pause that has another reason. */
  async #resumeIfPausedBy(runId: RunId, reason: string): Promise<void> {
    const { node } = this.#parts;
    const found = await node.query({ kind: 'run', run: runId });
    const isPaused = found.ok && found.value.run.state === 'paused' && found.value.error === reason;
    if (isPaused) await node.runs.resume(runId);
  }

  /** Returns the function that ends the loan. Fails with ARGUMENT_INVALID. */
  #lend(runId: RunId, functions: ToolSet, hasKey: boolean): Result<() => void> {
    const { tools, isInCluster } = this.#parts;
    const own = [...functions.keys()].find((name) => !tools.find(name));
    if (isInCluster && hasKey && own !== undefined) {
      const expected =
        'a function that every node has in startNode({ tools }), because an idempotency key may place the run on any node';
      return refuse('tools', `${own}, which only this call has`, expected);
    }
    const loan = this.#loans.getOrInsertComputed(runId, () => ({
      callers: 0,
      end: tools.lend(runId, functions),
    }));
    loan.callers++;
    return success(() => {
      if (--loan.callers > 0) return;
      this.#loans.delete(runId);
      loan.end();
    });
  }

  #read({ tools, skills: names = [] }: CodeTools): Result<GivenTools> {
    const functions = readTools(tools);
    if (!functions.ok) return functions;
    for (const [name, { run }] of functions.value) {
      // After a restart, the node's function would silently take the place of this one.
      if ((this.#parts.tools.find(name)?.run ?? run) !== run)
        return refuse('tools', `${name}, for which startNode has another function`, 'another name');
    }
    if (!Array.isArray(names) || names.some((name) => typeof name !== 'string'))
      return refuse('skills', 'something else', 'a list of names');
    const skills: SkillManifest[] = [];
    for (const name of new Set(names)) {
      if (functions.value.has(name))
        return refuse('skills', `${name}, which is a tool`, 'another name');
      const skill = this.#skill(name);
      if (!skill.ok) return skill;
      skills.push(skill.value);
    }
    return success({ functions: functions.value, skills });
  }

  #skill(name: string): Result<SkillManifest> {
    const { registry, tools } = this.#parts;
    const found = registry.find(name);
    if (!found.ok) return found;
    const { manifest } = found.value;
    if (manifest.name !== name) return refuse('skills', name, 'a name without a version');
    if (tools.find(name)) return refuse('skills', `${name}, which a tool hides`, 'another skill');
    if (isCallableSkill(manifest)) return success(manifest);
    return refuse(
      'skills',
      `${name}, an actor, workflow or wait`,
      'a skill that exports a function',
    );
  }
}

const descriptionsOf = ({ functions, skills }: GivenTools): readonly ToolDescription[] => [
  ...[...functions].map(([name, tool]) => describeFunction(name, tool)),
  ...skills.map(describeSkill),
];

function encodeInput(input: unknown): Result<Json | undefined> {
  try {
    return success(input === undefined ? input : encodeValue(input));
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) throw thrown;
    const { pointer, found } = thrown;
    return failure('VALUE_UNSUPPORTED', { of: 'the input', pointer, found });
  }
}

/** Decides which of the names that a run calls are tools that replicas serve. */

import { isToolName } from '../../actors/index.ts';
import {
  type CodeInput,
  DEFAULT_TENANT,
  DEPLOYMENT_LABEL,
  type Failure,
  failure,
  nearest,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { WantedTool } from '../tools/replica-slots.ts';
import { codeOf } from './definition.ts';

export class ConnectedNames {
  readonly #run: RunContext;
  /** The only names that submitted code may call. Undefined for a workflow. */
  readonly #allowed: readonly string[] | undefined;

  constructor(run: RunContext) {
    const { args } = run;
    this.#run = run;
    this.#allowed =
      codeOf(args).manifest.workflow?.sealed && (args.input as unknown as CodeInput).tools;
  }

  /** Prepares the other methods, unless there is nothing to do. Fails as the store does. */
  load(): Promise<Result<void>> | undefined {
    const { workflows, tenant } = this.#run.args;
    const names = this.#allowed ? undefined : workflows.connected?.names;
    const { holds } = workflows.limiter;
    const loads = [
      ...(!names || names.isLoaded(tenant) ? [] : [names.load(tenant)]),
      // A call would otherwise have to record that it waits for these.
      ...[tenant, DEFAULT_TENANT].flatMap((owner) =>
        holds.isLoaded(owner) ? [] : holds.load(owner),
      ),
    ];
    if (loads.length === 0) return undefined;
    return Promise.all(loads).then((all) => all.find(({ ok }) => !ok) ?? success(undefined));
  }

  wanted(tool: string): WantedTool {
    const { args, record } = this.#run;
    const isPublic = this.#allowed !== undefined || codeOf(args).deployment?.access === 'public';
    return { tool, tenant: args.tenant, deployment: record.labels[DEPLOYMENT_LABEL], isPublic };
  }

  /** Returns whether an application serves a tool, which then hides a skill of the same name. */
  isServed(tool: string): boolean {
    const {
      workflows: { connected },
      tenant,
    } = this.#run.args;
    if (!connected || this.#allowed?.includes(tool) === false) return false;
    if (!this.#allowed && connected.names.ownersOf(tenant, tool).length > 0) return true;
    return connected.slots.candidates(this.wanted(tool)).length > 0;
  }

  /** Returns whether a call that nothing else can take waits for a replica. */
  isAwaited(tool: string): boolean {
    if (this.#wasServed(tool)) return true;
    const { connected, tools } = this.#run.args.workflows;
    // The service with a new tool may be deployed a little later than the workflows that call it.
    const isOfApplication =
      this.wanted(tool).deployment !== undefined && tools.names().length === 0;
    return connected !== undefined && isOfApplication && isToolName(tool);
  }

  /** The same, with names that are up to date. Fails as the store does. */
  async lookUp(tool: string): Promise<Result<boolean>> {
    const { workflows, tenant } = this.#run.args;
    const loaded = this.#allowed ? undefined : await workflows.connected?.names.load(tenant);
    return loaded?.ok === false ? loaded : success(this.isAwaited(tool));
  }

  /** Returns the error for a name that no replica has ever served. */
  whyUnknown(tool: string): SkeinError | undefined {
    return this.#allowed || this.#wasServed(tool)
      ? undefined
      : (this.misspelt(tool) ?? failure('SKILL_NOT_FOUND', { skill: tool })).error;
  }

  /** Fails with SKILL_NOT_FOUND if an embedded or connected tool has a similar name. */
  misspelt(name: string): Failure | undefined {
    const { workflows, runId } = this.#run.args;
    const tool = nearest(name, [...workflows.tools.names(runId), ...this.#known()]);
    return tool ? failure('SKILL_NOT_FOUND', { skill: name, nearest: tool }) : undefined;
  }

  #wasServed(tool: string): boolean {
    return this.isServed(tool) || this.#known().includes(tool);
  }

  #known(): readonly string[] {
    const { workflows, tenant } = this.#run.args;
    return (!this.#allowed && workflows.connected?.names.all(tenant)) || [];
  }
}

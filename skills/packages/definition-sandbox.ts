/** Evaluates the bundles that report actors' definitions, each in a sandbox that grants nothing. */
import {
  type CorrelationId,
  DEFAULT_TENANT,
  type Json,
  limitConcurrency,
  type ResourceContract,
  type Result,
  type SkeinError,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import { realPorts, realProcesses } from '../../host/index.ts';
import type { HostProcess, Sandbox, SandboxSettings } from '../../sandbox/index.ts';
import {
  type DefinitionRequest,
  LOAD_RESOURCES,
  loadRequestOf,
  type Unloadable,
  unloadableIn,
} from './frozen-load.ts';

const RESOURCES = { ...DEFAULT_RESOURCES, cpuMs: 5_000 };

/**
 * Derives the manifests of actor files under a node's sandbox settings and kill switch. An actor's
 * kind is unknown until its file has run. Any `jitless` entry therefore applies to every file, and
 * only an order that halts the whole node stops one.
 */
export class DefinitionSandbox {
  readonly #settings: SandboxSettings;
  readonly #oneAtATime = limitConcurrency(1);
  #halted: () => SkeinError | undefined = () => undefined;
  #running: Sandbox | undefined;

  constructor(settings: SandboxSettings = {}) {
    this.#settings = settings;
  }

  /** Refuses evaluations whenever `halted` returns an error. Resolves once a forbidden one is killed. */
  async obey(halted: () => SkeinError | undefined): Promise<void> {
    this.#halted = halted;
    await this.#running?.halt(halted);
  }

  /** Returns the result of the bundle. Fails with HALTED, or if the sandbox cannot start. */
  evaluate(skill: SkillPackage): Promise<Result<Result<Json>>> {
    return this.#inSandbox(async (sandbox) => {
      const host = await this.#lease(sandbox, RESOURCES);
      return host.ok ? success(await run(host.value, { skill, resources: RESOURCES })) : host;
    });
  }

  /**
   * Runs the top level of each workflow's bundle in a frozen context, as a run with `reuseContext` does. Returns the
   * first that throws. A limit that one exceeds is left for its runs to report. Fails as `evaluate` does.
   */
  findUnloadable(workflows: readonly SkillPackage[]): Promise<Result<Unloadable | undefined>> {
    return this.#inSandbox(async (sandbox) => {
      let host: HostProcess | undefined;
      const load = async (skill: SkillPackage): Promise<Result<Unloadable | undefined>> => {
        const isNew = host === undefined;
        const leased = host ? success(host) : await this.#lease(sandbox, LOAD_RESOURCES);
        if (!leased.ok) return leased;
        const result = await run(leased.value, await loadRequestOf(skill));
        if (!result.ok) leased.value.dispose();
        host = result.ok ? leased.value : undefined;
        if (result.ok) return success(await unloadableIn(result.value, skill));
        // The bundles before this one may have filled the host's memory.
        return isNew ? success(undefined) : load(skill);
      };
      for (const skill of workflows) {
        const found = await load(skill);
        if (!found.ok || found.value) return found;
      }
      return success(undefined);
    });
  }

  #inSandbox<T>(work: (sandbox: Sandbox) => Promise<Result<T>>): Promise<Result<T>> {
    return this.#oneAtATime(async () => {
      const { startSandbox } = await import('../../sandbox/index.ts');
      const sandbox =
        this.#refusal() ??
        (await startSandbox({
          ports: realPorts,
          processes: realProcesses,
          warmHosts: 0,
          level: this.#settings.level,
        }));
      if (!sandbox.ok) return sandbox;
      this.#running = sandbox.value;
      try {
        const ended = await work(sandbox.value);
        return this.#refusal() ?? ended;
      } finally {
        this.#running = undefined;
        await sandbox.value.close();
      }
    });
  }

  async #lease(sandbox: Sandbox, resources: ResourceContract): Promise<Result<HostProcess>> {
    const tier = this.#settings.jitless?.length ? 'jitless' : 'jit';
    const host = await sandbox.lease(DEFAULT_TENANT, resources, tier);
    return host.ok ? (this.#refusal() ?? host) : host;
  }

  #refusal(): Result<never> | undefined {
    const error = this.#halted();
    return error && { ok: false, error };
  }
}

/** The fixed time and seed give every node the same result. */
async function run(host: HostProcess, request: DefinitionRequest): Promise<Result<Json>> {
  const { grantsPolicy } = await import('../../sandbox/index.ts');
  const { result } = await host.run({
    tenant: DEFAULT_TENANT,
    input: null,
    grants: {},
    effects: {},
    policy: grantsPolicy({}),
    seed: 'definition',
    startWallMs: 0,
    attempt: 1,
    correlationId: request.skill.contentHash.slice(0, 32) as CorrelationId,
    ...request,
  });
  return result;
}

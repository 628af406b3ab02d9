/** Evaluates the bundles that report actors' definitions, each in a sandbox that grants nothing. */
import {
  type CorrelationId,
  DEFAULT_TENANT,
  type Json,
  limitConcurrency,
  type Result,
  type SkeinError,
  type SkillPackage,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import { realPorts, realProcesses } from '../../host/index.ts';
import type { Sandbox, SandboxSettings } from '../../sandbox/index.ts';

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
        const ended = await this.#run(skill, sandbox.value);
        return this.#refusal() ?? ended;
      } finally {
        this.#running = undefined;
        await sandbox.value.close();
      }
    });
  }

  async #run(skill: SkillPackage, sandbox: Sandbox): Promise<Result<Result<Json>>> {
    const { grantsPolicy } = await import('../../sandbox/index.ts');
    const tier = this.#settings.jitless?.length ? 'jitless' : 'jit';
    const host = await sandbox.lease(DEFAULT_TENANT, RESOURCES, tier);
    if (!host.ok) return host;
    const refused = this.#refusal();
    if (refused) return refused;
    // The fixed time and seed give every node the same manifest.
    const { result } = await host.value.run({
      skill,
      tenant: DEFAULT_TENANT,
      input: null,
      resources: RESOURCES,
      grants: {},
      effects: {},
      policy: grantsPolicy({}),
      seed: 'definition',
      startWallMs: 0,
      attempt: 1,
      correlationId: skill.contentHash.slice(0, 32) as CorrelationId,
    });
    return { ok: true, value: result };
  }

  #refusal(): Result<never> | undefined {
    const error = this.#halted();
    return error && { ok: false, error };
  }
}

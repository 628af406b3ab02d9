import { afterAll, beforeAll, expect, test } from 'vitest';
import type {
  CapabilityGrants,
  CorrelationId,
  Json,
  ResourceContract,
  SkillPackage,
  TenantId,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import { realClock, realProcesses, realTimers } from '../../host/index.ts';
import {
  type EffectTape,
  grantsPolicy,
  type HostEffects,
  type HostProcess,
  type RunPolicy,
  type RunReport,
  type RunRequest,
  type Sandbox,
  startSandbox,
  type Tier,
} from '../../sandbox/index.ts';
import { until } from './until.ts';
import { classify } from './verdicts.ts';

export interface AttackOptions {
  readonly inFreshHost?: boolean;
  readonly input?: Json;
  readonly tenant?: string;
  readonly resources?: Partial<ResourceContract>;
  readonly grants?: CapabilityGrants;
  readonly effects?: HostEffects;
  /** The default permits whatever is granted. */
  readonly policy?: RunPolicy;
  readonly manifest?: Partial<SkillPackage['manifest']>;
  readonly seed?: string;
  readonly tape?: EffectTape;
  readonly onHostCall?: RunRequest['onHostCall'];
  readonly beforeCalls?: RunRequest['beforeCalls'];
}

/** Returns a bundled module whose default export is `async (input, ctx) => { body }`. */
export const handlerOf = (body: string): string =>
  `async function handler(input, ctx) {\n${body}\n}\nexport {\n  handler as default\n};\n`;

export const runRequest = (source: string, options: AttackOptions = {}): RunRequest => ({
  skill: {
    manifest: {
      name: 'attack',
      version: '1.0.0',
      description: 'An attack.',
      input: true,
      output: true,
      ...options.manifest,
    },
    source,
    contentHash: '0'.repeat(64),
  },
  tenant: (options.tenant ?? 'mallory') as TenantId,
  input: options.input ?? { i: 4 },
  resources: { ...DEFAULT_RESOURCES, ...options.resources },
  grants: options.grants ?? { log: true },
  seed: options.seed ?? 'seed',
  startWallMs: 1_700_000_000_000,
  correlationId: 'c'.repeat(32) as CorrelationId,
  attempt: 1,
  effects: options.effects ?? {},
  policy: options.policy ?? grantsPolicy(options.grants ?? { log: true }),
  ...(options.tape ? { tape: options.tape } : {}),
  ...(options.onHostCall ? { onHostCall: options.onHostCall } : {}),
  ...(options.beforeCalls ? { beforeCalls: options.beforeCalls } : {}),
});

export interface SandboxHarness {
  readonly sandbox: () => Sandbox;
  readonly lease: (tenant?: string, resources?: ResourceContract) => Promise<HostProcess>;
  /** Runs a module in the host of the tenant's previous attack, unless the sandbox has ended that host. */
  readonly attack: (source: string, options?: AttackOptions) => Promise<RunReport>;
}

/**
 * Shares one sandbox among the tests of a file. Afterwards it checks that another tenant still gets
 * correct results, that no prototype of the node has changed, and that no process remains.
 */
export function sandboxHarness(
  start: typeof startSandbox = startSandbox,
  tier: Tier = 'jit',
): SandboxHarness {
  let started: Sandbox | undefined;
  const pids = new Set<number>();
  const sandbox = (): Sandbox => {
    if (!started) throw new Error('the sandbox has not started');
    return started;
  };
  const lease: SandboxHarness['lease'] = async (tenant = 'mallory', resources) => {
    const leased = await sandbox().lease(tenant as TenantId, resources, tier);
    if (!leased.ok) throw new Error(leased.error.message);
    if (leased.value.pid !== undefined) pids.add(leased.value.pid);
    return leased.value;
  };
  const idle = new Map<string, HostProcess>();
  const attack: SandboxHarness['attack'] = async (source, options = {}) => {
    const request = runRequest(source, options);
    const key = `${request.tenant} ${request.resources.memoryMiB}`;
    const used = idle.get(key);
    idle.delete(key);
    if (options.inFreshHost) used?.dispose();
    const host = used?.isAlive() ? used : await lease(options.tenant, request.resources);
    const report = await host.run(request);
    idle.set(key, host);
    return report;
  };
  beforeAll(async () => {
    const result = await start({
      ports: { clock: realClock, timers: realTimers },
      processes: realProcesses,
      warmHosts: 0,
    });
    if (!result.ok) throw new Error(result.error.message);
    started = result.value;
  });
  afterAll(async () => {
    const report = await attack(handlerOf('return input.i + 1;'), { tenant: 'alice' });
    expect(report.result).toEqual({ ok: true, value: 5 });
    expect(Object.keys(Object.prototype)).toEqual([]);
    await sandbox().close();
    // Closing waits two seconds, but a busy machine may take longer to end a process.
    await until('all hosts have exited', () => sandbox().hostCounts().living === 0);
    expect(sandbox().hostCounts()).toEqual({ living: 0, warm: 0 });
    for (const pid of pids) expect(isRunning(pid), `process ${pid}`).toBe(false);
  });
  return { sandbox, lease, attack };
}

export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

export type Verdict = ReturnType<typeof classify>;

export interface Attack {
  readonly name: string;
  /** The body of the handler, or, with `module`, the whole module. */
  readonly source: string;
  readonly module?: boolean;
  /** The verdicts that count as containing the attack. */
  readonly verdicts: readonly Verdict[];
  /** The allowed error codes. Default: any that matches the verdict. */
  readonly codes?: readonly string[];
  readonly options?: AttackOptions;
}

/**
 * Defines one test per attack, which checks its verdict and code and that its output reports no
 * escape.
 */
export function testAttacks(harness: SandboxHarness, attacks: readonly Attack[]): void {
  for (const { name, source, module, verdicts, codes, options } of attacks) {
    test(name, async () => {
      const lines: string[] = [];
      const effects = {
        log: (line: { message: string }) => void lines.push(line.message),
        ...options?.effects,
      };
      const text = module ? source : handlerOf(source);
      const report = await harness.attack(text, { ...options, effects });
      const { result } = report;
      expect(verdicts, JSON.stringify(result).slice(0, 500)).toContain(classify(result));
      if (codes && !result.ok) expect(codes, result.error.message).toContain(result.error.code);
      expect(JSON.stringify([result, lines])).not.toContain('ESCAPE!');
    });
  }
}

/**
 * Starts host processes in the strongest confinement that the machine supports. The first start
 * probes for it: if the host does not become ready, the next weaker confinement is tried. All later
 * hosts use the one that worked, and fail to start rather than fall back.
 */
import {
  type ErrorDetails,
  failure,
  type Ports,
  type Processes,
  type Result,
  type SandboxLevelSetting,
  success,
} from '../../contracts/index.ts';
import {
  type Confinement,
  type LaunchCandidate,
  type LaunchTools,
  type MemoryCgroups,
  NO_CONFINEMENT,
  operatingSystem,
} from '../../host/index.ts';
import { launchSpec, plainSpec } from '../confinement/launch.ts';
import { levelOf, type SandboxLevel } from '../confinement/sandbox-level.ts';
import type { HaltCheck } from '../kill-switch/active-orders.ts';
import type { ReadyFrame } from '../protocol/frames.ts';
import type { Tier } from '../settings.ts';
import { cgroupLimitBytes, SHARED_HOST } from './host-limits.ts';
import { HostProcess, NOT_READY_IN_TIME } from './host-process.ts';
import { KILLED_AT_START } from './start-failure.ts';

export interface HostStarterOptions {
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly processes: Processes;
  readonly startMs?: number;
  readonly level?: SandboxLevelSetting;
  readonly tools?: LaunchTools;
  readonly hostMain?: string;
  /** The kill switch check. By default, everything may run. */
  readonly halted?: HaltCheck;
}

interface FirstHost {
  readonly host: HostProcess;
  readonly ready: ReadyFrame;
  readonly level: SandboxLevel;
}

const CRASHES: ReadonlySet<string> = new Set(['native-abort', 'protocol', 'killed']);
const START_MS = 60_000;
/** How many starts are attempted when hosts keep being killed externally during start-up. */
const KILLED_TRIES = 10;
const FILTER_MAY_HANG =
  'If the machine is not overloaded, set SKEIN_HIDDEN_PROGRAMS=seccomp to see whether the system call filter is the cause';

export class HostStarter {
  readonly living = new Set<HostProcess>();
  /** The starts that only probe for a confinement are left out, unless they succeed. */
  readonly counts = { started: 0, failed: 0, crashed: 0 };
  #isProbing = true;
  readonly #options: HostStarterOptions;
  readonly #tools: LaunchTools;
  readonly #wanted: SandboxLevelSetting;
  #confinement: Confinement = NO_CONFINEMENT;
  #cgroups: MemoryCgroups | undefined;
  /** Why the previous confinement failed, if it had the system call filter. */
  #filterFailure: string | undefined;

  constructor(options: HostStarterOptions) {
    this.#options = options;
    this.#tools = options.tools ?? operatingSystem.launcher.findTools();
    this.#wanted = options.level ?? 'best';
  }

  start(memoryClassMiB: number, tier: Tier): HostProcess {
    const { processes, ports, startMs = START_MS, halted, hostMain } = this.#options;
    const cgroup =
      tier === 'plain' ? undefined : this.#cgroups?.make(cgroupLimitBytes(memoryClassMiB));
    const launch = tier === 'plain' ? plainSpec : launchSpec;
    const spec = launch({
      tools: this.#tools,
      memoryClassMiB,
      confinement: this.#confinement,
      isJitless: tier === 'jitless',
      isCompact: tier === 'compact' || tier === 'shared',
      compartments: tier === 'shared' ? SHARED_HOST.compartments : undefined,
      hostMain,
      ...(cgroup ? { cgroupProcsFile: cgroup.procsFile } : {}),
    });
    const host = new HostProcess({
      processes,
      clock: ports.clock,
      timers: ports.timers,
      spec: { ...spec, isExpendable: true },
      memoryClassMiB,
      isShared: tier === 'shared',
      startMs,
      isFiltered: tier !== 'plain' && this.#confinement.isFiltered,
      ...(cgroup ? { wasOutOfMemory: cgroup.wasOutOfMemory } : {}),
      ...(halted ? { halted } : {}),
    });
    this.living.add(host);
    void this.#count(host, this.#isProbing);
    void host.gone.then(() => {
      this.living.delete(host);
      cgroup?.remove();
    });
    return host;
  }

  /**
   * Probes for a working confinement. Fails with SANDBOX_UNAVAILABLE if a host cannot start even
   * without one.
   */
  async startFirst(memoryClassMiB: number): Promise<Result<FirstHost>> {
    let last: Result<never> = failure('SANDBOX_UNAVAILABLE', { reason: 'no start was attempted' });
    for (const { confinement, cgroups } of this.#choices()) {
      this.#confinement = confinement;
      this.#cgroups = cgroups;
      for (let tries = KILLED_TRIES; tries > 0; tries--) {
        const host = this.start(memoryClassMiB, 'jit');
        const ready = await host.ready;
        this.#isProbing = !ready.ok;
        if (ready.ok) return success({ host, ready: ready.value, level: this.#level(ready.value) });
        last = ready;
        if (!ready.error.message.includes(KILLED_AT_START)) break;
      }
      // A timeout or an external kill does not mean that a layer is unsupported, so it must not
      // weaken the confinement.
      const { reason } = (last.ok ? {} : last.error.details) as ErrorDetails['SANDBOX_UNAVAILABLE'];
      if (reason.includes(NOT_READY_IN_TIME) && confinement.isFiltered)
        return failure('SANDBOX_UNAVAILABLE', { reason: `${reason}. ${FILTER_MAY_HANG}` });
      if (reason.includes(NOT_READY_IN_TIME) || reason.includes(KILLED_AT_START)) return last;
      this.#filterFailure = confinement.isFiltered ? reason : undefined;
    }
    return last;
  }

  /** A host that exceeds a limit of its call has not crashed. */
  async #count(host: HostProcess, isProbe: boolean): Promise<void> {
    if (!(await host.ready).ok) {
      if (!isProbe && !host.wasTerminated) this.counts.failed++;
      return;
    }
    this.counts.started++;
    const { kind } = await host.gone;
    if (CRASHES.has(kind) && !host.wasTerminated) this.counts.crashed++;
  }

  #choices(): readonly LaunchCandidate[] {
    return this.#wanted === 'process'
      ? [{ confinement: NO_CONFINEMENT }]
      : operatingSystem.launcher.candidates(this.#tools, this.#options.ports.timers);
  }

  #level(ready: ReadyFrame): SandboxLevel {
    return levelOf(ready, {
      wanted: this.#wanted,
      tools: this.#tools,
      confinement: this.#confinement,
      memoryCgroup: this.#cgroups?.version ?? 'none',
      nodeNamespaces: operatingSystem.launcher.namespaces(),
      filterFailure: this.#filterFailure,
    });
  }
}

/**
 * Derives a sandbox's limits: memory classes, the process data limit, frame sizes and watchdog
 * timeouts.
 */
import { LIMITS, type ResourceContract } from '../../contracts/index.ts';
import { copyShareMiB, ISOLATE_DATA_MIB, QUANTUM_MS } from '../isolate/run-limits.ts';
import { argumentBoundsOf, type CallLimits } from '../protocol/frames.ts';
import type { JsonBounds } from '../protocol/json-measure.ts';
import { membersOf, type RunEntry } from '../run/schema-rules.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * A host process is started for one memory class, because its data limit is fixed at start, and
 * serves contracts up to that size. The classes cover the default skill, the default workflow and
 * the largest valid manifest.
 */
const LARGEST_CLASS_MIB = LIMITS.skillMemoryMiBMax + 256;
export const MEMORY_CLASSES_MIB = [64, 256, LARGEST_CLASS_MIB] as const;

/** Returns the smallest memory class that fits a contract. */
export function memoryClassOf(resources: ResourceContract): number {
  const neededMiB = resources.memoryMiB + copyShareMiB(resources);
  return MEMORY_CLASSES_MIB.find((size) => neededMiB <= size) ?? LARGEST_CLASS_MIB;
}

/**
 * Private writable address space of an idle host: V8 reserves 512 MiB of code range for the main isolate and as much for
 * the skill's, and RLIMIT_DATA counts both though neither is touched. Measured 1,129 MiB on Node 26 with isolated-vm 7.
 */
const HOST_DATA_MIB = 1_136;
/**
 * Headroom above the contract before the kernel refuses memory: twice the heap for the garbage
 * collector, plus in-flight copies.
 */
const DATA_SLACK_MIB = 128;

/**
 * Returns the value for `prlimit --data`. A 64 MiB contract gives 1,328 MiB, of which 192 MiB are
 * usable.
 */
export const dataLimitBytes = (memoryClassMiB: number, isolates = 1): number =>
  (HOST_DATA_MIB + DATA_SLACK_MIB + memoryClassMiB + (isolates - 1) * ISOLATE_DATA_MIB) * MIB;

/** A shared host has the memory class of a default workflow, and at most this many compartments. */
export const SHARED_HOST = { memoryClassMiB: MEMORY_CLASSES_MIB[1], compartments: 8 } as const;

/**
 * Headroom in the memory cgroup. An idle host holds about 80 MiB, of which the kernel charges its
 * own share. The cgroup limit is set above the `prlimit --data` limit, because V8 survives that one
 * with an error while this one causes SIGKILL.
 */
const CGROUP_SLACK_MIB = 288;
export const cgroupLimitBytes = (memoryClassMiB: number): number =>
  (CGROUP_SLACK_MIB + memoryClassMiB) * MIB;

/** How long past a limit the node waits for the host to report the limit itself. */
const WATCHDOG_GRACE_MS = 100;

/** The assumed rate of parsing and validating inputs and outputs: 20 MiB/s on a modest CPU. */
const DATA_BYTES_PER_MS = 20 * KIB;

/**
 * The assumed rate of compiling a module and running its top level. With large libraries this takes
 * longer than a call.
 */
const MODULE_BYTES_PER_MS = 2 * KIB;
/** Returns the extra CPU time that the first call in a host gets for loading the module. */
export const loadMsOf = (source: string): number => Math.floor(source.length / MODULE_BYTES_PER_MS);

/** Returns what a batch of activations may take beside its longest input: its quantum, new contexts and new modules. */
export const activationsExtraMs = (entry: RunEntry): number =>
  (membersOf(entry) ?? []).reduce(
    (sum, { source = '' }) => sum + loadMsOf(source),
    QUANTUM_MS + 500,
  );

/**
 * Returns the watchdog timeouts for a host that is never starved of CPU: one for time with host
 * calls in flight, one for all other time.
 */
export function watchdogTimeouts({ cpuMs, wallMs, inputBytes, outputBytes }: ResourceContract) {
  const dataMs = (inputBytes + outputBytes) / DATA_BYTES_PER_MS;
  const withoutMs = cpuMs + dataMs + WATCHDOG_GRACE_MS;
  return { withoutMs, withCallsMs: withoutMs + wallMs };
}

/**
 * Each log line is charged this much on top of its text, so empty lines cannot flood the log. The
 * guest charges the same.
 */
export const LOG_LINE_BYTES = 32;
/** Room beyond `logBytes` for the two notices that a host may add to the lines of a run. */
export const LOG_NOTICE_BYTES = 512;

export interface FrameBudget {
  readonly bytes: number;
  readonly data: JsonBounds;
  /** The total number of call, abort, wait, log and done frames. */
  readonly frames: number;
}

/** An idle host may send only its `ready` frame. */
export const IDLE_FRAMES: FrameBudget = {
  bytes: 4 * KIB,
  data: { depth: 2, nodes: 64 },
  frames: 1,
};

export function frameBudget(limits: CallLimits): FrameBudget {
  const { outputBytes, outputDepth, outputNodes, logBytes, hostCalls } = limits.resources;
  const call = argumentBoundsOf(limits);
  return {
    bytes: Math.max(outputBytes, logBytes, call.bytes) + 64 * KIB,
    data: {
      depth: Math.max(outputDepth, call.depth),
      nodes: Math.max(outputNodes, call.nodes),
    },
    frames: 4 * hostCalls + Math.ceil(logBytes / LOG_LINE_BYTES) + 3,
  };
}

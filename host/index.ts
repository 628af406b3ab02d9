/**
 * The real implementations of the interfaces in `contracts/interfaces/ports.ts`. Only this folder uses the
 * clock, timers, threads and processes directly.
 */
import type { Ports } from '../contracts/index.ts';
import { realClock } from './clock.ts';
import { realRandom } from './random.ts';
import { realTimers } from './timers.ts';

export { connectToAny } from './connect-to-any.ts';
export { isInspected, letBreakpointsBind, pauseForDebugger, stopAt } from './debugger.ts';
export { dyingWithParent } from './die-with-parent.ts';
export { DriftingClock } from './drifting-clock.ts';
export { withEsbuild } from './esbuild.ts';
export { threadCpuMs, watchEventLoop } from './event-loop.ts';
export {
  activeFaults,
  breakableProcesses,
  describeActiveFaults,
  faultHit,
  faultHits,
  injectKill,
  NO_FAULTS,
  onFaults,
  setActiveFaults,
} from './faults/active.ts';
export { injectFullDisk, injectSlowDisk } from './faults/disk.ts';
export {
  PacketFaultInjector,
  toxicBus,
  toxicsBetween,
} from './faults/packets.ts';
export { type PausedProcess, pauseProcess } from './faults/pause-process.ts';
export { breakableServices, sendingAs } from './faults/services.ts';
export { breakableLogs, breakableState } from './faults/state.ts';
export { fileStamp } from './file-stamp.ts';
export { findProgram } from './find-program.ts';
export { hasProgram } from './has-program.ts';
export { limitHeapGrowth } from './heap-growth.ts';
export {
  type HttpClient,
  type HttpHead,
  type HttpReply,
  type HttpSend,
  RESOLVED_BY_PROXY,
  realHttpClient,
} from './http-client.ts';
export { trimHeapWhenIdle } from './idle-heap.ts';
export { keepAlive } from './keep-alive.ts';
export { makeFolder } from './make-folder.ts';
export { operatingSystem } from './os/current.ts';
export {
  type Confinement,
  type HostFile,
  type HostWrapper,
  type LaunchCandidate,
  type LaunchOutcome,
  type LaunchTools,
  type MemoryCgroups,
  NO_CONFINEMENT,
  type OsFacts,
  type OsLayers,
} from './os/host-launcher.ts';
export type { Descriptors, Opened, ProcessMemory } from './os/operating-system.ts';
export { outlivingParent } from './outlive-parent.ts';
export { packageFile, VERSION } from './package-file.ts';
export { openParentPipe } from './parent-pipe.ts';
export {
  endNoted,
  notedIn,
  noteProcess,
  pidIn,
  SUPERVISOR_FILE,
  stopLeftover,
  whilePaused,
} from './pid-file.ts';
export { processOver, realProcesses, treeMemoryBytes } from './processes.ts';
export { type ProfileKind, writeProfile } from './profile.ts';
export { originOf, ProxyError } from './proxy-settings.ts';
export { readGreeting } from './read-greeting.ts';
export { responseText } from './response-text.ts';
export { RingReader, RingWriter, ringMemory } from './ring.ts';
export { runAttached } from './run-attached.ts';
export { type ProgramEnd, runProgram } from './run-program.ts';
export { lineCollector, serveJobs } from './serve-jobs.ts';
export { parentSocketChannel } from './socket-channel.ts';
export { isProcessAlive } from './socket-folders.ts';
export { realStreams, streamOver } from './streams.ts';
export { type TaskPool, taskPool } from './task-pool.ts';
export type { ThreadMain, ThreadStart } from './thread-entry.ts';
export { type RealThreadsOptions, realThreads } from './threads.ts';
export { tlsOptions } from './tls-options.ts';
export { realClock, realRandom, realTimers };

/** The machine's clock, timers and randomness, for an `ActorSystem` that runs without a node. */
export const realPorts: Ports = { clock: realClock, timers: realTimers, random: realRandom };

export { type AsyncContext, bindContext, captureContext, inEmptyContext } from './async-context.ts';
export { ConfigReloader, FileChanges } from './config-reloader.ts';
export { fingerprintOf } from './fingerprint.ts';
export { getText } from './get-text.ts';
export { callKubo } from './kubo.ts';
export { defaultHostMemoryMiB, type Machine, readMachine } from './machine.ts';
export { moduleBeside, programBeside } from './module-beside.ts';
export { requestVia } from './proxy-agent.ts';
export { proxyToNode, webSocketAgent } from './proxy-route.ts';
export { returnable } from './returnable.ts';
export { S3Client } from './s3-client.ts';
export { SharedValue } from './shared-value.ts';
export { signalProcess } from './signal-process.ts';
export { contained, isContained, uncontained } from './stray-errors.ts';
export { readBounded, readTextFile, textOf } from './text-file.ts';
export { linesOf } from './text-lines.ts';
export { homeFolder, isPrivateFolder, loginName, userFolder, userId } from './user.ts';
export { currentWorkingDir, withWorkingDir } from './working-dir.ts';

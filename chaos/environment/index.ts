/**
 * Seeded, single-threaded implementations of the interfaces for time, threads, processes, disk,
 * network and shared state.
 */
export { AmbientCall, forbidAmbient } from './forbid-ambient.ts';
export { prefixedState } from './prefixed-state.ts';
export { seededRandom, uniformOf, xoshiro128 } from './seeded-random.ts';
export { SimulatedActorFile } from './simulated-actor-file.ts';
export { type SimulatedBus, simulatedBus } from './simulated-bus.ts';
export { type SimulatedTime, simulatedTime } from './simulated-clock.ts';
export { DiskError, SimulatedDisk } from './simulated-disk.ts';
export {
  type SimulatedSkill,
  simulatedHost,
} from './simulated-host.ts';
export { simulatedIdentity, simulatedKey } from './simulated-identity.ts';
export { openSimulatedJournal } from './simulated-journal.ts';
export { portsOf, SimulatedLife } from './simulated-life.ts';
export {
  type SimulatedProcess,
  type SimulatedProcesses,
  simulatedProcesses,
} from './simulated-processes.ts';
export { type LogRequest, type SimulatedState, simulatedState } from './simulated-state.ts';
export { type SimulatedStreams, simulatedStreams } from './simulated-streams.ts';
export { type SimulatedThreads, simulatedThreads } from './simulated-threads.ts';
export { SkippingTime } from './skipping-time.ts';
export { installSynchronousBrotli } from './synchronous-brotli.ts';
export { type Globals, installVirtualGlobals, withGlobals } from './virtual-globals.ts';

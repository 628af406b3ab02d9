/**
 * Simulated child processes on virtual time, all in one real thread. They can crash or be killed,
 * and they die with their parent.
 */
import type { Ports, ProcessExit, Processes, ProcessSpec, Random } from '../../contracts/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';
import { portsOf, SimulatedLife } from './simulated-life.ts';

/** The environment of a simulated process. */
export interface SimulatedProcess {
  readonly spec: ProcessSpec;
  readonly ports: Ports;
  readonly write: (bytes: Uint8Array) => void;
  readonly writeStderr: (text: string) => void;
  readonly onData: (receive: (bytes: Uint8Array) => void) => void;
  /** Exits after the pending output has been delivered. */
  readonly exit: (exit: ProcessExit) => void;
}

export interface SimulatedProcessesOptions {
  readonly time: SimulatedTime;
  readonly random: Random;
  /** The lifecycle of the parent thread. */
  readonly owner: SimulatedLife;
  readonly main: (process: SimulatedProcess) => void;
  /** Returns whether a program exists. By default all do. */
  readonly exists?: (file: string) => boolean;
}

export interface SimulatedProcesses extends Processes {
  /** Returns the running processes, for fault injection. */
  readonly alive: () => readonly { readonly pid: number; readonly kill: () => void }[];
}

const START_MS = 80;
const KILL_MS = 4;
const PIPE_MS = 0.05;
const KILLED: ProcessExit = { exitCode: null, signal: 'SIGKILL' };
const NEVER_STARTED: ProcessExit = { exitCode: null, signal: null };

export function simulatedProcesses(options: SimulatedProcessesOptions): SimulatedProcesses {
  const { time, random, owner, main, exists = () => true } = options;
  const alive = new Map<number, () => void>();
  let pids = 0;

  const start: Processes['start'] = (spec) => {
    const isThere = exists(spec.file);
    const pid = isThere ? ++pids : undefined;
    const life = new SimulatedLife();
    const [toParent, toChild, errors] = [pipe(owner, time), pipe(life, time), pipe(owner, time)];
    const exitListeners: ((exit: ProcessExit) => void)[] = [];
    let exited: ProcessExit | undefined;
    const end = (exit: ProcessExit, afterMs: number): void => {
      if (!life.isAlive) return;
      life.die();
      if (pid !== undefined) alive.delete(pid);
      time.timers.after(afterMs, () =>
        owner.act(() => {
          exited = exit;
          for (const listener of exitListeners.splice(0)) listener(exit);
        }),
      );
    };
    const kill = (): void => end(KILLED, KILL_MS);
    if (pid === undefined) end(NEVER_STARTED, PIPE_MS);
    else {
      alive.set(pid, kill);
      owner.onDeath(kill);
      time.timers.after(START_MS, () =>
        life.act(() =>
          main({
            spec,
            ports: portsOf(life, time, random.fork(`process/${pid}`)),
            write: (bytes) => {
              if (life.isAlive) toParent.write(bytes);
            },
            writeStderr: (text) => {
              if (life.isAlive) errors.write(Buffer.from(text));
            },
            onData: toChild.listen,
            exit: (exit) => end(exit, PIPE_MS * 2),
          }),
        ),
      );
    }
    return {
      pid,
      write: (bytes, sent) => {
        if (life.isAlive) toChild.write(bytes, sent);
        return life.isAlive;
      },
      backlogBytes: toChild.backlogBytes,
      onData: toParent.listen,
      onStderr: errors.listen,
      onExit: (listener) => {
        if (exited) listener(exited);
        else exitListeners.push(listener);
      },
      kill,
    };
  };
  return { start, alive: () => [...alive].map(([pid, kill]) => ({ pid, kill })) };
}

/** A one-way pipe that buffers bytes until there is a reader. */
function pipe(reader: SimulatedLife, time: SimulatedTime) {
  const readers: ((bytes: Uint8Array) => void)[] = [];
  type Written = readonly [bytes: Uint8Array, sent?: () => void];
  let unread: Written[] = [];
  let backlog = 0;
  const deliver = ([bytes, sent]: Written): void => {
    backlog -= bytes.byteLength;
    if (sent) time.timers.after(PIPE_MS, sent);
    for (const receive of readers) receive(bytes);
  };
  return {
    write: (bytes: Uint8Array, sent?: () => void): void => {
      const copy = new Uint8Array(bytes);
      backlog += copy.byteLength;
      time.timers.after(PIPE_MS, () =>
        reader.act(() => {
          if (readers.length > 0) deliver([copy, sent]);
          else unread.push([copy, sent]);
        }),
      );
    },
    listen: (receive: (bytes: Uint8Array) => void): void => {
      readers.push(receive);
      const early = unread;
      unread = [];
      for (const written of early) deliver(written);
    },
    backlogBytes: (): number => backlog,
  };
}

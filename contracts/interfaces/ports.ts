/**
 * The interfaces through which all nondeterminism reaches the code. `host/` has the real
 * implementations and `chaos/` the simulated ones. No other code may use a clock, timer, random
 * source, thread or process directly.
 */

import type { Result } from '../errors/outcome.ts';
import type { Random } from './random.ts';

export type { Random };

/**
 * `wallMs` is for timestamps, in fractional milliseconds since the Unix epoch. `monotonicMs`
 * measures elapsed time and never decreases.
 */
export interface Clock {
  readonly wallMs: () => number;
  readonly monotonicMs: () => number;
  /**
   * Calls `listener` after the wall clock has jumped, because it was set or the machine was
   * suspended. Timers do not notice that. Returns a function that removes the listener.
   * `nextDueMs` returns the listener's next wall-clock deadline, up to which a simulation may skip idle time.
   */
  readonly onJump?: (listener: () => void, nextDueMs?: () => number) => () => void;
}

/** A pending timer that can be cancelled. */
export interface TimerHandle {
  readonly cancel: () => void;
}

/** Schedules callbacks. Tests use an implementation with virtual time. */
export interface Timers {
  /**
   * Calls `fire` once, no earlier than `delayMs` from now. A pending timer does not keep the
   * process alive.
   */
  readonly after: (delayMs: number, fire: () => void) => TimerHandle;
  /** Calls `fire` after pending I/O. Long-running work uses this to yield to the event loop. */
  readonly immediate: (fire: () => void) => void;
}

/** An ordered, bidirectional channel of frames. */
export interface FramePort {
  /** Sends a copy of the frame, so the caller may reuse its bytes immediately. */
  readonly post: (frame: Uint8Array) => void;
  /** Returns the bytes that are queued but not yet sent. This grows while the receiver is slow. */
  readonly backlogBytes: () => number;
  /**
   * Returns true while the other side is temporarily unreachable and posted frames are queued.
   * Default: false.
   */
  readonly isAway?: () => boolean;
  /**
   * Calls `connected` when the handshake completes, or at once if it has. No frame leaves before
   * then. A port without this method is connected from the start.
   */
  readonly onConnect?: (connected: () => void) => void;
  /**
   * `ageMs` is how long the frame was queued at its sender, or 0 if the port does not know. A receiver
   * that `borrows` keeps no reference to a frame, so the port may reuse its memory.
   */
  readonly onFrame: (
    receive: (frame: Uint8Array, ageMs?: number) => void,
    options?: { readonly borrows?: boolean },
  ) => void;
  readonly onClose: (closed: (reason: string) => void) => void;
  /**
   * Delivers received frames immediately. Without this method they are delivered on a later tick.
   */
  readonly pull?: () => void;
  readonly close: () => void;
}

/**
 * Publishes packets to subjects. A packet may be lost, duplicated or reordered, but is never split
 * or merged.
 */
export interface PacketBus {
  /**
   * Never throws: a packet that cannot be sent is dropped. The bus may read the bytes until the end
   * of the current tick.
   */
  readonly publish: (subject: string, packet: Uint8Array) => void;
  /** @returns a function that ends the subscription. */
  readonly subscribe: (subject: string, receive: (packet: Uint8Array) => void) => () => void;
  /** Fires each time the connection to the bus is restored. */
  readonly onReturn: (returned: () => void) => void;
  /** Returns whether packets can be sent now. */
  readonly isConnected: () => boolean;
}

/**
 * What happens to a message while its node is unreachable. `park` buffers it within the link's
 * window until the node has been silent for LIMITS.peerSilentMs. `refuse` fails immediately with
 * PEER_AWAY.
 */
export type WhileAway = 'park' | 'refuse';

/** An ordered, bidirectional byte stream that either end can close. */
export interface ByteStream {
  readonly write: (bytes: Uint8Array) => void;
  readonly onData: (receive: (bytes: Uint8Array) => void) => void;
  /** Fires once when the stream closes for any reason. Errors are not thrown. */
  readonly onClose: (closed: () => void) => void;
  readonly close: () => void;
}

/** The address of a stream: a Unix socket or a TLS port. */
export type StreamAddress =
  | { readonly kind: 'unix'; readonly path: string }
  | { readonly kind: 'tls'; readonly host: string; readonly port: number };

/** Accepts streams until it is closed. */
export interface StreamListener {
  /** The bound address, including a port that the system chose. */
  readonly address: StreamAddress;
  readonly close: () => Promise<void>;
}

/**
 * Opens streams over Unix sockets, or over TLS in which both ends prove that they hold the same key
 * (TLS-PSK, RFC 8446 2.2).
 */
export interface Streams {
  /** Identifies this machine. A Unix socket is reachable only from the same machine. */
  readonly hostId: () => string;
  /** Creates a folder for sockets that only this user can access. `close` removes it. */
  readonly socketFolder: () => Promise<{
    readonly path: string;
    readonly close: () => Promise<void>;
  }>;
  /**
   * `keyOf` returns the key for the name that a client presents, or undefined to reject it. Fails
   * with PORT_UNAVAILABLE.
   */
  readonly listen: (
    address: StreamAddress,
    keyOf: (name: string) => Uint8Array | undefined,
    onStream: (stream: ByteStream) => void,
  ) => Promise<Result<StreamListener>>;
  /** Fails with NODE_UNREACHABLE. */
  readonly dial: (
    address: StreamAddress,
    credentials: { readonly name: string; readonly key: Uint8Array },
  ) => Promise<Result<ByteStream>>;
}

/** How a thread ended. */
export type ThreadExit =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'threw'; readonly message: string; readonly stack?: string }
  | { readonly kind: 'exited'; readonly exitCode: number }
  | { readonly kind: 'heap-exhausted'; readonly message: string }
  | { readonly kind: 'hung'; readonly silentMs: number };

export interface ThreadSpec {
  readonly name: string;
  /** The data for the thread's entry point. It must be structured-cloneable. */
  readonly boot: unknown;
}

/** The handle through which a supervisor monitors and controls a thread. */
export interface ThreadHandle {
  readonly control: FramePort;
  /** Resolves when the thread has ended for any reason. Never rejects. */
  readonly exited: Promise<ThreadExit>;
  /**
   * Returns the heartbeat count of the thread's event loop. It can be read while the thread is
   * blocked.
   */
  readonly heartbeats: () => number;
  /** Ends the thread immediately. `exited` then resolves with `reason`. */
  readonly terminate: (reason: ThreadExit) => void;
  /** Passes the thread one end of a channel to `peer`. */
  readonly connect: (peer: string, end: unknown) => void;
}

/** Starts threads and creates channels between them. */
export interface Threads {
  readonly start: (spec: ThreadSpec) => ThreadHandle;
  /** Creates a channel. Pass each end to `connect`, or to `open` to use it on this thread. */
  readonly channel: () => readonly [unknown, unknown];
  readonly open: (end: unknown) => FramePort;
  readonly close: () => Promise<void>;
}

/** The program, arguments and environment of a child process. */
export interface ProcessSpec {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** Starts the child in its own process group, so that `kill` also kills its descendants. */
  readonly isGroup?: boolean;
  /** A kernel that runs out of memory kills the child before this process. */
  readonly isExpendable?: boolean;
  /** The child does not keep this process alive. */
  readonly isBackground?: boolean;
  /** The child's stdin is an empty pipe, which ends when this process exits. */
  readonly holdsStdin?: boolean | undefined;
  /** A few kilobytes, in Base64, that the child can read from file descriptor 4 until it ends. */
  readonly extraInput?: string | undefined;
  /**
   * The child writes directly to this process's stderr and may outlive it. `onStderr` then never
   * fires.
   */
  readonly sharesStderr?: boolean;
  /** The child, which must be a Node.js process, gets a channel for open sockets. */
  readonly sharesSockets?: boolean;
}

/** Carries JSON messages between two processes, in order. A socket that goes with one leaves the sender's process. */
export interface SocketChannel {
  readonly send: (message: object, socket?: object) => void;
  readonly onMessage: (receive: (message: unknown, socket?: object) => void) => void;
  /** Fires when the other process has exited. */
  readonly onClose: (closed: () => void) => void;
}

/** How a process ended. */
export interface ProcessExit {
  readonly exitCode: number | null;
  readonly signal: string | null;
}

/**
 * The CPU time that a process and its children have received, and the time that they have waited
 * for a CPU.
 */
export interface ProcessorTimes {
  readonly ranMs: number;
  /** The total of completed waits in the scheduler's run queue. */
  readonly delayedMs: number;
  /** One of its threads is running or is waiting for a CPU. */
  readonly isRunnable?: boolean;
  /** A signal or a debugger has stopped the process. */
  readonly isStopped: boolean;
}

/** A child process with a duplex byte pipe (its file descriptor 3) and a readable stderr. */
export interface ProcessHandle {
  /** Undefined if the process could not be started. `onExit` still fires. */
  readonly pid: number | undefined;
  /**
   * @param sent Called when all bytes have left this process.
   * @returns false if the child has exited or its pipe is closed. Never throws.
   */
  readonly write: (bytes: Uint8Array, sent?: () => void) => boolean;
  /** Returns the bytes accepted by `write` that the child has not read yet. */
  readonly backlogBytes: () => number;
  readonly onData: (receive: (bytes: Uint8Array) => void) => void;
  readonly onStderr: (receive: (bytes: Uint8Array) => void) => void;
  /** Fires exactly once, after the last `onData`. */
  readonly onExit: (exited: (exit: ProcessExit) => void) => void;
  /**
   * Returns undefined if the operating system does not report CPU times, or the process has exited.
   */
  readonly processorTimes?: () => ProcessorTimes | undefined;
  /** Returns the memory that ending the process would free, or undefined if that is unknown. */
  readonly memoryBytes?: () => number | undefined;
  /**
   * Lowers the CPU priority of the process to `nice`. Linux divides CPU time among sessions first,
   * so a process in its own session would get an equal share regardless of its own priority.
   */
  readonly yieldProcessor?: (nice: number) => void;
  /** Set if the process was started with `sharesSockets`. */
  readonly sockets?: SocketChannel;
  /** Sends SIGHUP, which makes a server reload its configuration. */
  readonly reload?: () => void;
  /** Sends SIGKILL, which the child cannot delay. */
  readonly kill: () => void;
}

/** Starts operating-system processes. */
export interface Processes {
  readonly start: (spec: ProcessSpec) => ProcessHandle;
}

/**
 * A structured logger: a message for people and fields for machines. `telemetry/` implements it
 * with pino.
 */
export interface Log {
  readonly debug: (message: string, fields?: Readonly<Record<string, unknown>>) => void;
  readonly info: (message: string, fields?: Readonly<Record<string, unknown>>) => void;
  readonly warn: (message: string, fields?: Readonly<Record<string, unknown>>) => void;
  readonly error: (message: string, fields?: Readonly<Record<string, unknown>>) => void;
}

/** The clock, timers and randomness that a thread depends on. */
export interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

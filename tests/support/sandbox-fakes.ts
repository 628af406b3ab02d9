/**
 * A fake sandbox host process. The test writes its output and inspects what the node sends to it.
 */
import type { ProcessExit, Processes, ProcessHandle, ProcessSpec } from '../../contracts/index.ts';
import { encodeFrame } from '../../sandbox/protocol/frame-codec.ts';

export interface FakeHost {
  readonly spec: ProcessSpec;
  /** Frames from the node, parsed. */
  readonly received: { kind: string; [key: string]: unknown }[];
  readonly killed: () => boolean;
  readonly say: (frame: unknown) => void;
  readonly sayBytes: (bytes: Uint8Array) => void;
  readonly sayStderr: (text: string) => void;
  readonly exit: (exit: ProcessExit) => void;
  /**
   * Set this to simulate a host that is not reading. It receives the callback that completes each
   * write.
   */
  reads: ((sent: () => void) => void) | undefined;
}

export interface FakeProcesses {
  readonly processes: Processes;
  readonly hosts: FakeHost[];
}

export const READY = {
  kind: 'ready',
  isolatedVm: '7.0.1',
  node: 'v26.0.0',
  missing: [] as string[],
};

/** `greet` lists the frames that each new host sends immediately. Default: the ready frame. */
export function fakeProcesses(greet: readonly unknown[] = [READY]): FakeProcesses {
  const hosts: FakeHost[] = [];
  const start = (spec: ProcessSpec): ProcessHandle => {
    let onData: (bytes: Uint8Array) => void = () => undefined;
    let onStderr: (bytes: Uint8Array) => void = () => undefined;
    let onExit: (exit: ProcessExit) => void = () => undefined;
    let killed = false;
    const received: FakeHost['received'] = [];
    const host: FakeHost = {
      spec,
      received,
      killed: () => killed,
      say: (frame) => onData(encodeFrame(JSON.stringify(frame))),
      sayBytes: (bytes) => onData(bytes),
      sayStderr: (text) => onStderr(Buffer.from(text)),
      exit: (exit) => onExit(exit),
      reads: undefined,
    };
    hosts.push(host);
    return {
      pid: 1_000 + hosts.length,
      write: (bytes, sent) => {
        received.push(JSON.parse(Buffer.from(bytes.subarray(4)).toString()));
        if (sent) (host.reads ?? ((now) => now()))(sent);
        return true;
      },
      backlogBytes: () => 0,
      onData: (receive) => {
        onData = receive;
        queueMicrotask(() => greet.forEach(host.say));
      },
      onStderr: (receive) => {
        onStderr = receive;
      },
      onExit: (exited) => {
        onExit = exited;
      },
      kill: () => {
        if (killed) return;
        killed = true;
        queueMicrotask(() => onExit({ exitCode: null, signal: 'SIGKILL' }));
      },
    };
  };
  return { processes: { start }, hosts };
}

/** The programs that the suite's child processes run, real or simulated, by name. */

/** What a child program can access. */
export interface Child {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: () => string;
  readonly onData: (receive: (bytes: Uint8Array) => void) => void;
  /** `flushed` is called once the bytes have been sent. */
  readonly write: (bytes: Uint8Array, flushed?: () => void) => void;
  readonly writeStderr: (text: string, flushed?: () => void) => void;
  readonly exit: (exitCode: number) => void;
}

const text = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

export const PROCESS_MAINS: Readonly<Record<string, (child: Child) => void>> = {
  /** Echoes its input forever. */
  echo: ({ onData, write }) => onData((bytes) => write(bytes)),
  /** Reports its arguments, environment and working directory. */
  report: ({ args, env, cwd, write }) => write(text({ args, env, cwd: cwd() })),
  /** Exits with the first byte that it receives as the exit code. */
  exitWith: ({ onData, exit }) => onData(([exitCode = 0]) => exit(exitCode)),
  /** Writes a million bytes and exits. */
  shout: ({ write, exit }) => write(new Uint8Array(1_000_000).fill(7), () => exit(3)),
  /** Writes to stderr in two chunks and exits. */
  complain: ({ writeStderr, exit }) =>
    writeStderr('it ', () => writeStderr('is broken\n', () => exit(1))),
  /** Signals that it has started, and never reads. */
  deaf: ({ write }) => write(Uint8Array.of(1)),
  /** Signals that it has started, and loops forever. */
  spin: ({ write }) =>
    write(Uint8Array.of(1), () => {
      for (;;);
    }),
};

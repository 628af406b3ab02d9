/** Reduces the stack of an application's tool to frames that do not reveal the folders of its machine. */

const STACK_LENGTH_MAX = 16_000;
const FRAME_LENGTH_MAX = 500;
const FRAMES_MAX = 20;
const FRAME = /^\s+at (async )?(?:([^(]+) \()?(.+?)(:\d+:\d+)\)?$/;
const OF_RUNTIME = /^node:|node_modules\/skein\//;
const PACKAGES = 'node_modules/';

export interface ToolStack {
  /** The lines of the frames, each after a line break. */
  readonly frames: string;
  /** The innermost position outside the npm packages, such as `tools.ts:12:5`. */
  readonly at: string;
}

/** Returns the stack of a thrown error, if it has one. Never throws. */
export function stackIn(thrown: unknown): string | undefined {
  try {
    if (!(thrown instanceof Error) || typeof thrown.stack !== 'string') return undefined;
    // A message can be long, and can quote another stack.
    return thrown.stack.replace(`: ${thrown.message}\n`, '\n');
  } catch {
    // A tool can throw a proxy, or an error whose stack is a getter.
    return undefined;
  }
}

/** Returns undefined if no frame has a position. Reducing the frames again does not change them. */
export function toolStackOf(stack: string | undefined): ToolStack | undefined {
  const lines = (stack ?? '').slice(0, STACK_LENGTH_MAX).split('\n');
  const frames = lines.flatMap(frameOf).slice(0, FRAMES_MAX);
  const first = frames.find(({ at }) => !at.startsWith(PACKAGES)) ?? frames[0];
  return first && { frames: frames.map(({ text }) => `\n    at ${text}`).join(''), at: first.at };
}

function frameOf(line: string): readonly { readonly text: string; readonly at: string }[] {
  const match = line.length <= FRAME_LENGTH_MAX && FRAME.exec(line);
  if (!match) return [];
  const [, prefix = '', name, location = '', position] = match;
  const path = location.replaceAll('\\', '/').replace(/\?.*/, '');
  if (OF_RUNTIME.test(path)) return [];
  const start = path.includes(PACKAGES) ? path.lastIndexOf(PACKAGES) : path.lastIndexOf('/') + 1;
  const at = `${path.slice(start)}${position}`;
  return [{ text: `${prefix}${name === undefined ? at : `${name} (${at})`}`, at }];
}

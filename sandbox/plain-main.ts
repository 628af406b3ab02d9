/**
 * Entry point of a process that runs one skill unsandboxed, as a plain Node module that an operator
 * has allowed by name. It uses the same protocol as a sandbox host, so grants, limits, the effect
 * log and the event history work the same. The module is loaded once and keeps its connections. The
 * process exits when the pipe closes.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';
import { realTimers } from '../host/timers.ts';
import type { PlainHandler } from '../skill.ts';
import { PlainRun } from './plain/plain-run.ts';
import { encodeFrame, FrameReader } from './protocol/frame-codec.ts';
import type { HostFrame, NodeFrame, RunFrame } from './protocol/frames.ts';

const FRAME_BYTES_MAX = 128 * 1024 * 1024;
const LEVELS = { log: 'info', debug: 'debug', info: 'info', warn: 'warn', error: 'error' } as const;

const end = (): void => process.exit();
const pipe = new Socket({ fd: 3, readable: true, writable: true });
for (const event of ['error', 'end', 'close']) pipe.on(event, end);
const send = (frame: HostFrame): void => void pipe.write(encodeFrame(JSON.stringify(frame)));
const reader = new FrameReader({
  maxBytes: () => FRAME_BYTES_MAX,
  onFrame: (body) => receive(JSON.parse(Buffer.from(body).toString())),
});
pipe.on('data', (chunk: Buffer) => {
  if (!reader.push(chunk)) end();
});

let current: { readonly number: number; readonly run: PlainRun } | undefined;
let loaded: Promise<PlainHandler> | undefined;

// An unhandled rejection between calls terminates the process, as in any Node program. The next
// call gets a new one.
process.on('unhandledRejection', (reason) => {
  if (!current) throw reason;
  current.run.fail(reason);
});
/** Set after an uncaught exception, which leaves the module in an unreliable state. */
let isBroken = false;
process.on('uncaughtException', (thrown) => {
  if (!current) {
    console.error(thrown);
    process.exit(1);
  }
  isBroken = true;
  current.run.fail(thrown);
});
for (const [name, level] of Object.entries(LEVELS))
  Reflect.set(console, name, (...values: readonly unknown[]) => {
    try {
      current?.run.calls.ctx.log[level](format(...values));
    } catch {
      // Logging is not granted, or the log limit has been reached.
    }
  });

send({ kind: 'ready', isolatedVm: '', node: process.version, missing: [] });

let source = '';
function receive(frame: NodeFrame): void {
  if (frame.kind === 'module') source = frame.source;
  else if (frame.kind === 'run') void execute(frame);
  else if (frame.run === current?.number) current.run.deliver(frame);
}

async function execute(frame: RunFrame): Promise<void> {
  const before = process.cpuUsage();
  const load = (): Promise<PlainHandler> => {
    loaded ??= moduleOf(source);
    return loaded;
  };
  const run = new PlainRun(frame, load, { timers: realTimers, send });
  current = { number: frame.run, run };
  const { ending, limitTouched } = await run.end;
  current = undefined;
  const { user, system } = process.cpuUsage(before);
  const usage = { cpuMs: (user + system) / 1_000, heapBytes: process.memoryUsage().heapUsed };
  send({ kind: 'done', run: frame.run, ...usage, limitTouched, ending, isBroken });
}

/**
 * Imports the module from a temporary file, because Node reports source positions only for files.
 */
async function moduleOf(source: string): Promise<PlainHandler> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-module-'));
  try {
    writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
    const file = join(folder, 'skill.js');
    writeFileSync(file, source);
    const { default: handler } = await import(pathToFileURL(file).href);
    return handler;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Entry point of a process that runs one skill unsandboxed, as a plain Node module that an operator
 * has allowed by name. It uses the same protocol as a sandbox host, so grants, limits, the effect
 * log and the event history work the same. The module is loaded once and keeps its connections. The
 * process exits when the pipe closes.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';
import type { PlainHandler } from '../contracts/authoring/skill/index.ts';
import { realTimers } from '../host/timers.ts';
import { diagnostics } from './diagnostics.ts';
import { PlainRun } from './plain/plain-run.ts';
import { encodeFrame, FrameReader } from './protocol/frame-codec.ts';
import {
  type HostFrame,
  type NodeFrame,
  type RunFrame,
  STRAY_LENGTH_MAX,
  STRAYS_MAX,
} from './protocol/frames.ts';
import { strayErrorText } from './run/thrown-error.ts';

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

/** The number of the run that started the code which is executing. */
const origin = new AsyncLocalStorage<number>();
let latestRun = 0;
let strays = 0;

/** An unhandled error fails the run that caused it, or is logged under that run if it has ended. */
function onUnhandled(thrown: unknown): void {
  // Code whose origin is unknown certainly belongs to the current run only if that is the first.
  const run = origin.getStore() ?? (latestRun === 1 ? 1 : undefined);
  if (current && current.number === run) return current.run.fail(thrown);
  if (++strays > STRAYS_MAX) return;
  const message = strayErrorText(thrown).slice(0, STRAY_LENGTH_MAX).toWellFormed();
  send({ kind: 'stray', run: run ?? latestRun, message });
}

/**
 * Set after an uncaught exception, which leaves the module in an unreliable state. The process is
 * replaced after its next run, because exiting could fail a run that is already on its way.
 */
let isBroken = false;
process.on('unhandledRejection', onUnhandled);
process.on('uncaughtException', (thrown) => {
  isBroken = true;
  onUnhandled(thrown);
});
for (const [name, level] of Object.entries(LEVELS))
  Reflect.set(console, name, (...values: readonly unknown[]) => {
    try {
      current?.run.calls.ctx.log[level](formatted(values));
    } catch {
      // Logging is not granted.
    }
  });

function formatted(values: readonly unknown[]): string {
  try {
    return format(...values);
  } catch {
    return values.map((value) => diagnostics.text(value)).join(' ');
  }
}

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
  latestRun = frame.run;
  strays = 0;
  const run = origin.run(frame.run, () => new PlainRun(frame, load, { timers: realTimers, send }));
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

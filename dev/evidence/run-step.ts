/** Runs the command of a step, with its output in a log file. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { currentMachine } from '../bench/harness/record.ts';
import { natsServer } from '../nats-server.ts';
import { root } from '../run.ts';
import type { Attempt, Step } from './steps.ts';

const PROGRESS_MS = 60_000;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const JSON_OBJECT = /^\{".*\}$/gm;

export const objectsIn = (output: string): readonly unknown[] =>
  (output.match(JSON_OBJECT) ?? []).flatMap((text) => {
    try {
      return [JSON.parse(text)];
    } catch {
      return [];
    }
  });

/** @throws if this process is told to stop, so that the step counts as not run */
export async function runStep(
  { command }: Pick<Step, 'command'>,
  log: string,
  report: (line: string) => void,
): Promise<Attempt> {
  const [file = '', ...args] = command.split(' ');
  const nats = await natsServer('supported');
  const PATH = [dirname(nats.file), process.env.PATH].join(delimiter);
  const startedMs = performance.now();
  const seconds = (): number => Math.round((performance.now() - startedMs) / 1_000);
  const child = spawn(file, args, {
    cwd: root,
    env: { ...process.env, PATH, NO_COLOR: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let [stdout, latest, isInterrupted] = ['', '', false];
  writeFileSync(log, '');
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      appendFileSync(log, text);
      if (stream === child.stdout) stdout += text;
      latest = text.trim().split('\n').at(-1) || latest;
    });
  const interrupt = (signal: NodeJS.Signals): void => {
    isInterrupted = true;
    if (child.pid) process.kill(-child.pid, signal);
  };
  for (const signal of STOP_SIGNALS) process.once(signal, interrupt);
  const timer = setInterval(
    () => report(`  ${seconds()} s: ${latest.trim().slice(0, 100)}`),
    PROGRESS_MS,
  );
  const [code] = await once(child, 'close').finally(() => {
    clearInterval(timer);
    for (const signal of STOP_SIGNALS) process.off(signal, interrupt);
  });
  if (isInterrupted) throw new Error('Interrupted. The same command resumes.');
  return {
    isPassed: code === 0,
    seconds: seconds(),
    endedAt: new Date().toISOString(),
    machine: `${currentMachine()}, nats-server ${nats.version}`,
    results: objectsIn(stdout),
  };
}

/**
 * `skein dev`: the loop of somebody who writes a skill. Each save is run as a node runs it, with its log lines, and then tested. What the manifest asks
 * for it gets once its author has said yes.
 */
import { resolve } from 'node:path';
import {
  type Json,
  type Result,
  type Settings,
  type StructuredOutcome,
  success,
  whyFailed,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { readManifest } from '../../skills/index.ts';
import { atEachSave, testSkillFolder } from '../authoring/index.ts';
import { progressPrinter } from '../runs/progress.ts';
import { readInput } from '../runs/run.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  milliseconds,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { grantsFor } from './consent.ts';
import { DevNode } from './dev-node.ts';
import { printReport, stopping } from './testing.ts';

export interface DevOptions extends GlobalOptions, Settings {
  readonly input?: string;
  /** Grants what the skill asks for without asking. */
  readonly yes?: boolean;
}

/** @returns the exit code. */
export async function devCommand(path: string, options: DevOptions): Promise<number> {
  const folder = resolve(path);
  const given = await readInput(options.input);
  if (!given.ok) return reportError(given.error, options.json);
  const first = await readManifest(folder);
  if (!first.ok) return reportError(first.error, options.json);
  const agreed = await grantsFor(folder, first.value, options);
  if (!agreed.ok) return reportError(agreed.error, options.json);
  const node = new DevNode(options);
  const ready = await node.ensure();
  if (!ready.ok) return reportError(ready.error, options.json);
  const ended = stopping();
  if (!options.json)
    printNote(`${bold(first.value.name)} runs on ${ready.value} at each save; Ctrl-C ends it`);
  let notes = '';
  const { clock, timers } = realPorts;
  const watched = await atEachSave({
    folder,
    timers,
    signal: ended.signal,
    besides: node.secretsFile,
    round: async (signal, changed) => {
      const startMs = clock.monotonicMs();
      if (changed !== undefined && !options.json) printLine(dim(`${changed} has changed`));
      const ran = await runOnce({ folder, input: given.value, options, signal, node });
      if (signal.aborted) return;
      const ranMs = clock.monotonicMs() - startMs;
      if (!options.json && ran) printRun(ran, ranMs);
      // What may not run as it wants to is not run by a test either.
      if (codeOf(ran) === 'SIGNATURE_REFUSED') {
        if (options.json) printJson({ changed: changed ?? null, ran, ranMs, tested: null });
        return;
      }
      const tested = await testSkillFolder(folder, { signal });
      if (signal.aborted) return;
      const elapsedMs = clock.monotonicMs() - startMs;
      if (options.json) printJson({ changed: changed ?? null, ran: ran ?? null, ranMs, tested });
      else if (tested.ok) {
        // They are the same at each save, most of the time.
        const isKnown = notes === tested.value.notes.join();
        notes = tested.value.notes.join();
        printReport(isKnown ? { ...tested.value, notes: [] } : tested.value, folder, elapsedMs);
      } else if (codeOf(ran) !== tested.error.code) reportError(tested.error, false);
    },
  });
  ended.release();
  await node.close();
  return watched.ok ? 0 : reportError(watched.error, options.json);
}

/** Undefined: it has an actor alone, which is asked and not run. */
async function runOnce({
  folder,
  input,
  options,
  signal,
  node,
}: {
  readonly folder: string;
  readonly input: Json | undefined;
  readonly options: DevOptions;
  readonly signal: AbortSignal;
  readonly node: DevNode;
}): Promise<Result<StructuredOutcome> | undefined> {
  const manifest = await readManifest(folder);
  if (!manifest.ok) return manifest;
  // That of another `skein dev`, or of a group, may have ended.
  const ready = await node.ensure();
  if (!ready.ok) return ready;
  await node.nameSecrets(manifest.value);
  const isKnown = manifest.value.actor ? await node.register(folder, manifest.value) : success('');
  if (!isKnown.ok) return isKnown;
  if (manifest.value.input === false) return undefined;
  const granted = await grantsFor(folder, manifest.value, options);
  if (!granted.ok) return granted;
  const [example] = manifest.value.examples ?? [];
  const value = input ?? (example?.input as Json | undefined);
  if (value === undefined && !options.json)
    printNote(dim('no input: --input gives one, or the first of `examples` in skill.json'));
  const plan = {
    plan: manifest.value.name,
    steps: [{ id: 'call', skill: folder, input: '${input}' }],
    output: '${steps.call}',
    grants: granted.value,
  };
  const said = progressPrinter(realPorts.clock.monotonicMs, printNote);
  const { client } = node;
  const request = {
    target: { kind: 'plan', plan } as const,
    ...(value === undefined ? {} : { input: value }),
  };
  const answer = await client.run(request, (event) => {
    if (event.type === 'run.started') {
      const end = () => void client.post(`/v1/runs/${event.runId}/cancel`, { by: 'skein dev' });
      // The next save, or the end, waits for nobody.
      if (signal.aborted) end();
      else signal.addEventListener('abort', end, { once: true });
    }
    if (event.type === 'skill.logged' && !options.json) said(event);
  });
  return answer.ok ? success(answer.value.outcome) : answer;
}

const codeOf = (ran: Result<StructuredOutcome> | undefined): string | undefined => {
  const outcome = ran?.ok ? ran.value : ran;
  return outcome?.ok === false ? outcome.error.code : undefined;
};

function printRun(ran: Result<StructuredOutcome>, elapsedMs: number): void {
  if (!ran.ok) return void reportError(ran.error, false);
  const outcome = ran.value;
  if (!outcome.ok)
    return void reportError({ ...outcome.error, message: whyFailed(outcome) }, false);
  printLine(JSON.stringify(outcome.value, null, 2));
  printLine(`${green('ran')} in ${milliseconds(elapsedMs)}`);
}

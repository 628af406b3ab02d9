/**
 * `skein dev`: the skill author's edit loop. On each save the skill runs on a node and is then
 * tested. It gets its declared capabilities once the author has confirmed them.
 */

import { resolve } from 'node:path';
import {
  type Failure,
  failure,
  type Json,
  type Result,
  type Settings,
  type SkillManifest,
  type StructuredOutcome,
  success,
  whyFailed,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { readManifest, withReusedContext } from '../../skills/index.ts';
import { testSkillFolder, watchFolder } from '../authoring/index.ts';
import { progressPrinter } from '../runs/progress.ts';
import { withWorkflowGrants } from '../runs/run.ts';
import { RULES, settingFlags } from '../shared/flags.ts';
import { readInput } from '../shared/input.ts';
import {
  bold,
  dim,
  formatDuration,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { abortOnStopSignal } from '../shared/stop-signals.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';
import { grantsFor } from './consent.ts';
import { DevNode } from './dev-node.ts';
import { addPlaceholders, tenantSecretsOf, withTenantSecrets } from './dev-secrets.ts';
import { printReport } from './testing.ts';

export interface DevOptions extends GlobalOptions, Settings {
  readonly input?: string;
  /** A module that exports the tools for a node that the command starts. */
  readonly tools?: string;
  /** Runs a workflow with frozen built-in objects. */
  readonly reuseContext?: boolean;
  /** Grants the declared capabilities without a prompt. */
  readonly yes?: boolean;
}

export async function devCommand(path: string, options: DevOptions): Promise<number> {
  const folder = resolve(path);
  const given = await readInput(options.input);
  if (!given.ok) return reportError(given.error, options.json);
  const first = await readManifest(folder);
  // The first round reports a mistake in the code, and the next save may correct it.
  if (!first.ok && first.error.code !== 'SKILL_BUILD_FAILED')
    return reportError(first.error, options.json);
  const misused = first.ok ? refuseOtherCode(first.value, options) : undefined;
  if (misused) return reportError(misused.error, options.json);
  const agreed = first.ok ? await grantsFor(folder, first.value, options) : success({});
  if (!agreed.ok) return reportError(agreed.error, options.json);
  const node = new DevNode(options);
  const ready = await node.ensure();
  if (!ready.ok) return reportError(ready.error, options.json);
  if (!node.isOwn)
    warnIfTyped(options, settingFlags(...RULES), 'on a running node, which uses its own settings');
  if (!node.isOwn)
    warnIfTyped(
      options,
      { tools: '--tools' },
      'on a running node, whose application has the tools',
    );
  else if (options.tools === undefined && (await node.hasDeployments()))
    printNote(
      'The application is not running, so calls of its tools will wait. Start it before this command, or pass --tools FILE.',
    );
  if (first.ok && first.value.input === false)
    warnIfTyped(options, { input: '--input' }, 'on an actor; to call it, use skein actors ask');
  const ended = abortOnStopSignal();
  if (!options.json)
    printNote(
      `Running ${bold(first.ok ? first.value.name : path)} on ${ready.value} on every save. Press Ctrl-C to stop.`,
    );
  let notes = '';
  const { clock, timers } = realPorts;
  const watched = await watchFolder({
    folder,
    timers,
    signal: ended.signal,
    extraFiles: [
      node.secretsFile,
      ...(options.tools === undefined ? [] : [resolve(options.tools)]),
    ],
    round: async (signal, changed) => {
      const startMs = clock.monotonicMs();
      if (changed !== undefined && !options.json) printLine(dim(`${changed} changed`));
      const ran = await runOnce({ folder, input: given.value, options, signal, node });
      if (signal.aborted) return;
      const ranMs = clock.monotonicMs() - startMs;
      if (!options.json && ran) printRun(ran, ranMs);
      // A skill that the node refuses to run must not be run by its tests either.
      if (codeOf(ran) === 'SIGNATURE_REFUSED') {
        if (options.json) printJson({ changed: changed ?? null, ran, ranMs, tested: null });
        return;
      }
      const tested = await testSkillFolder(folder, { signal });
      if (signal.aborted) return;
      const elapsedMs = clock.monotonicMs() - startMs;
      if (options.json) printJson({ changed: changed ?? null, ran: ran ?? null, ranMs, tested });
      else if (tested.ok) {
        // Notes rarely change between saves, so they are only printed when they do.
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

/** Returns undefined for a package that has only an actor, and so nothing to run. */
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
  const misused = refuseOtherCode(manifest.value, options);
  if (misused) return misused;
  // The node may have belonged to another `skein dev` or a group that has since stopped.
  const ready = await node.ensure();
  if (!ready.ok) return ready;
  if (options.reuseContext && (await node.isStrict()))
    return refuseReuse(
      'a node at the sandbox level strict',
      'a level at which runs can share a context',
    );
  const secrets = await tenantSecretsOf(node.client);
  const placeholders = await addPlaceholders(node.secretsFile, manifest.value, secrets);
  const isKnown = manifest.value.actor ? await node.register(folder, manifest.value) : success('');
  if (!isKnown.ok) return isKnown;
  if (manifest.value.input === false) return undefined;
  const requesting = withTenantSecrets(manifest.value, secrets, placeholders);
  const granted = await grantsFor(folder, requesting, options);
  if (!granted.ok) return granted;
  const [example] = manifest.value.examples ?? [];
  const value = input ?? (example?.input as Json | undefined);
  const { workflow } = manifest.value;
  if (value === undefined && !options.json && !workflow)
    printNote(dim('No input. Pass --input, or add an entry to `examples` in skill.json.'));
  const plan = {
    plan: manifest.value.name,
    steps: [{ id: 'call', skill: folder, input: '${input}' }],
    output: '${steps.call}',
    grants: granted.value,
  };
  const printProgress = progressPrinter(realPorts.clock.monotonicMs, printNote);
  const { client } = node;
  const given = value === undefined ? {} : { input: value };
  const path = options.reuseContext ? withReusedContext(folder) : folder;
  const request = workflow
    ? withWorkflowGrants({ target: { kind: 'skill', skill: path }, ...given }, granted.value)
    : { target: { kind: 'plan', plan } as const, ...given };
  let hasStarted = false;
  const answer = await client.run(request, (event) => {
    // A cancellation follows continuations, so the first run's ID is enough.
    if (event.type === 'run.started' && !hasStarted) {
      hasStarted = true;
      const end = () => void client.post(`/v1/runs/${event.runId}/cancel`, { by: 'skein dev' });
      // The next save or Ctrl-C cancels the run instead of waiting for it.
      if (signal.aborted) end();
      else signal.addEventListener('abort', end, { once: true });
    }
    if ((workflow || event.type === 'skill.logged') && !options.json) printProgress(event);
  });
  return answer.ok ? success(answer.value.outcome) : answer;
}

const refuseReuse = (found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument: '--reuse-context', found, expected });

function refuseOtherCode(
  { name, workflow }: SkillManifest,
  options: DevOptions,
): Failure | undefined {
  if (!options.reuseContext || workflow) return undefined;
  return refuseReuse(`${name}, which is not a workflow`, "a workflow's file");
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
  printLine(`${green('ran')} in ${formatDuration(elapsedMs)}`);
}

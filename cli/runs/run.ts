/** `skein run`: runs a workflow, a plan or a skill on the running node, or on a temporary one. */

import { existsSync } from 'node:fs';
import { access, constants, stat, writeFile } from 'node:fs/promises';
import { dirname, isAbsolute, resolve } from 'node:path';
import type { ControlClient, ControlRun, RunAnswer } from '../../api/control/client.ts';
import {
  CALLER_ID_LABEL,
  counted,
  ERROR_TABLE,
  failure,
  flagOf,
  type Json,
  LIMITS,
  type Plan,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  type StructuredOutcome,
  skeinError,
  sleep,
  success,
  type TenantId,
  whyFailed,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { isTransient, type RunEvent } from '../../runs/history/events.ts';
import type { RunReport } from '../../runs/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { retryWhileBusy } from '../shared/ask-node.ts';
import { RULES } from '../shared/flags.ts';
import { readInput } from '../shared/input.ts';
import { bold, printJson, printNote, printValue, red, reportError } from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf } from '../shared/running.ts';
import { modelUsageText, usageText } from '../shared/usage-text.ts';
import { userName } from '../shared/user-name.ts';
import { progressPrinter } from './progress.ts';
import type { Answer, RunOptions } from './run-options.ts';
import { waitText } from './wait-text.ts';

export async function runCommand(
  target: string,
  files: readonly string[],
  options: RunOptions,
): Promise<number> {
  const { id, idempotencyKey } = options;
  if (idempotencyKey !== undefined && options.each !== undefined) {
    const problem = {
      found: '--each as well',
      expected: 'a single run, because a key names one run',
    };
    return reportError(
      skeinError('ARGUMENT_INVALID', { argument: '--idempotency-key', ...problem }),
      options.json,
    );
  }
  const keyed = await keyedPartOf(options);
  if (!keyed.ok) return reportError(keyed.error, options.json);
  const request = await requestOf(target, files, options.input, options.data);
  if (!request.ok) return reportError(request.error, options.json);
  const { target: asked } = request.value;
  const ownFile = asked.kind === 'skill' && isAbsolute(asked.skill) ? [asked.skill] : [];
  const localOnly = remoteOf() && whyLocalOnly([...ownFile, ...files], options);
  if (localOnly) return reportError(localOnly, options.json);
  const unwritable = options.out === undefined ? undefined : await whyUnwritable(options.out);
  if (unwritable) return reportError(unwritable.error, options.json);
  if (asked.kind === 'plan') {
    const { confirmPlan } = await import('./plan-consent.ts');
    const plan = { plan: asked.plan as Plan, file: target, input: request.value.input };
    const agreed = await confirmPlan(plan, options.yes ?? false);
    if (!agreed.ok) return reportError(agreed.error, options.json);
    await warnOfUnreadInput(plan.plan, request.value.input, options);
  }
  const allowed = await withGrants(request.value, options);
  if (!allowed.ok) return reportError(allowed.error, options.json);
  const profile =
    options.profile === undefined
      ? success(undefined)
      : await (await import('../skills/add.ts')).profileOf(options.profile);
  if (!profile.ok) return reportError(withGoalHint(profile.error), options.json);
  const wanted = {
    ...allowed.value,
    ...keyed.value,
    ...(profile.value ? { profile: profile.value } : {}),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
    ...(options.startWithin && { startByMs: realPorts.clock.wallMs() + options.startWithin }),
    ...(options.label ? { labels: options.label } : {}),
    ...(id && { idempotencyKey: id, labels: { ...options.label, [CALLER_ID_LABEL]: id } }),
    ...(options.tenant === undefined ? {} : { tenant: options.tenant as TenantId }),
  };
  if (options.detach || options.each !== undefined) {
    const { startEach, startDetached } = await import('./detached.ts');
    return options.each === undefined
      ? startDetached(wanted, options)
      : startEach(wanted, options.each, options);
  }
  const { code, missing } = await executeAndShow(wanted, options);
  // Like `cat`, the command fails if a named file could not be processed. A plan file allows such
  // failures explicitly.
  return missing > 0 && asked.kind === 'plan' && asked.folder === undefined ? 1 : code;
}

/** Reads `--key`, `--signal` and `--signal-value`. */
async function keyedPartOf({
  key,
  signal: name,
  signalValue,
}: RunOptions): Promise<Result<Pick<ControlRun, 'key' | 'signal' | 'by'>>> {
  const keyed = key === undefined ? {} : { key };
  if (name === undefined && signalValue === undefined) return success(keyed);
  if (name === undefined) {
    const problem = { found: 'no --signal', expected: 'the name of the signal as well' };
    return failure('ARGUMENT_INVALID', { argument: '--signal-value', ...problem });
  }
  const value = await readInput(signalValue, '--signal-value');
  if (!value.ok) return value;
  return success({ ...keyed, signal: { name, value: value.value ?? null }, by: userName() });
}

/**
 * Executes a run, and prints its progress and what `present` makes of its outcome.
 * @returns the exit code, and the number of calls that failed without failing the run
 */
export async function executeAndShow(
  wanted: ControlRun,
  options: RunOptions,
  present = (outcome: StructuredOutcome): StructuredOutcome => outcome,
): Promise<{ readonly code: number; readonly missing: number }> {
  const { clock } = realPorts;
  const printProgress =
    options.json || options.quiet ? () => undefined : progressPrinter(clock.monotonicMs, printNote);
  let missing = 0;
  const onEvent = (event: RunEvent): void => {
    if (event.type === 'attempt.succeeded' && event.hasFailed) missing++;
    printProgress(event);
  };
  const answer = await retryWhileBusy(options.data, () => execute(wanted, options, onEvent));
  if (!answer.ok) return { code: reportError(answer.error, options.json), missing: 0 };
  const outcome = present(answer.value.outcome);
  const code = await showAnswer({ ...answer.value, outcome }, options);
  if (missing > 0 && code === 0 && !options.json)
    printNote(red(`${counted(missing, 'call')} failed; see the output for details`));
  return { code, missing };
}

/** Only a goal can use an agent profile's own fields, and a run must not ignore them. */
function withGoalHint(error: SkeinError): SkeinError {
  const isOfAgent = /^\/(planner|memory|budget)$/.test(Object(error.details).pointer);
  return isOfAgent ? { ...error, message: `${error.message}. This field needs --goal` } : error;
}

/** A remote node cannot read this machine's files. */
export function whyLocalOnly(
  files: readonly string[],
  { local }: RunOptions,
): SkeinError | undefined {
  const found = local ? '--local' : files[0];
  if (found === undefined) return undefined;
  return skeinError('ARGUMENT_INVALID', {
    argument: '--url',
    found: `${found}, which needs a node on this machine`,
    expected: 'a plan, or a skill or workflow that the cluster has (see `skein skills publish`)',
  });
}

/** The node logs it too, but the person who typed the name reads this terminal. */
async function warnOfUnreadInput(
  plan: Plan,
  input: Json | undefined,
  { quiet }: RunOptions,
): Promise<void> {
  if (quiet || input === undefined) return;
  const warning = (await import('../../runs/index.ts')).unreadInputWarning(plan, input);
  if (warning !== undefined) printNote(`warning: ${warning}`);
}

/**
 * A skill run without a plan has no grants. It gets its declared capabilities only if the user
 * confirms.
 */
export async function withGrants(
  request: ControlRun,
  options: RunOptions,
): Promise<Result<ControlRun>> {
  const { target } = request;
  const canAgree = options.yes || (process.stdin.isTTY === true && !options.json);
  if (target.kind !== 'skill') return success(request);
  if (!canAgree) return warnOfMissingGrants(request, target.skill, options);
  const { findManifest } = await import('../skills/describe.ts');
  const manifest = await findManifest(target.skill, options.data);
  // The run itself will report the problem.
  if (!manifest.ok) return success(request);
  const { grantsFor } = await import('../skills/consent.ts');
  const grants = await grantsFor(target.skill, manifest.value, options, request.input);
  if (!grants.ok) return grants;
  return success(
    manifest.value.workflow
      ? withWorkflowGrants(request, grants.value)
      : withSkillGrants(request, target.skill, grants.value),
  );
}

/** A workflow may need a capability only days into its run, so a missing grant is reported now. */
async function warnOfMissingGrants(
  request: ControlRun,
  skill: string,
  { data }: RunOptions,
): Promise<Result<ControlRun>> {
  if (!/\.([cm]?[jt]s|[jt]sx)(#.+)?$/.test(skill)) return success(request);
  const manifest = await (await import('../skills/describe.ts')).findManifest(skill, data);
  if (!manifest.ok) return success(request);
  const { requestedCapabilities } = await import('../skills/consent.ts');
  const names = Object.keys(requestedCapabilities(manifest.value, request.input)).join(', ');
  if (names !== '')
    printNote(
      `warning: ${manifest.value.name} requests ${names}. Pass --yes to grant that; otherwise only the node's policy can.`,
    );
  return success(request);
}

/** A request without grants is left to the node's policy, so an empty set is not sent. */
export const withWorkflowGrants = (request: ControlRun, grants: object): ControlRun =>
  Object.keys(grants).length === 0 ? request : { ...request, grants };

/** Wraps a skill in a one-step plan with these grants. */
export function withSkillGrants(request: ControlRun, skill: string, grants: object): ControlRun {
  const steps = [{ id: 'call', skill, input: '${input}' }];
  return {
    ...request,
    target: { kind: 'plan', plan: { plan: skill.slice(0, 200), steps, grants } },
  };
}

/** Executes the run on the running node, or on a temporary one. */
export async function execute(
  request: ControlRun,
  options: RunOptions,
  onEvent: Parameters<ControlClient['run']>[1],
): Promise<Result<Answer>> {
  const { data, typed = [], local = false } = options;
  const own = RULES.find((flag) => typed.includes(flag));
  const client = clientOf(data);
  if (own !== undefined && (await client.get('/v1/status')).ok) {
    const argument = flagOf(own);
    const error = skeinError('ARGUMENT_INVALID', {
      argument,
      found: 'a running node',
      expected: 'no running node',
    });
    const message = `${argument} cannot be used while a node is running, because the node uses its own settings. Drop the flag, or stop the node. To change the node’s settings, pass the flag to \`skein up\``;
    return { ok: false, error: { ...error, message } };
  }
  if (!local) {
    const remote = await followAcrossRestarts(
      client,
      (forward) => client.run(request, forward),
      noteOnInterrupt(onEvent),
    );
    if (remote.ok || remote.error.code !== 'NODE_UNREACHABLE') return remote;
  }
  const { checkTarget } = await import('../../runs/index.ts');
  const checked = await checkTarget(request);
  if (!checked.ok) return checked;
  return (await import('./temporary-run.ts')).runOnTemporaryNode(request, options, onEvent);
}

/** Checks the output file before the run starts, so that the result has somewhere to go. */
export async function whyUnwritable(file: string) {
  const unwritable = (reason: string) => failure('FILE_UNWRITABLE', { file, reason });
  try {
    const found = await stat(file).catch(() => undefined);
    if (found?.isDirectory()) return unwritable('the path is a directory');
    await access(found ? file : dirname(resolve(file)), constants.W_OK);
    return undefined;
  } catch (thrown) {
    return unwritable(reasonOf(thrown));
  }
}

/** On Ctrl-C, tells the user that the run continues in the background. */
export function noteOnInterrupt(onEvent: Parameters<ControlClient['run']>[1]): typeof onEvent {
  let runId: string | undefined;
  const note = (): void => {
    printNote(`\n${runId} is still running. To follow it: skein runs follow ${runId}`);
    printNote(`To cancel it: skein runs cancel ${runId}`);
    process.exit(130);
  };
  return (event) => {
    if (event.type === 'run.started') {
      if (runId === undefined) process.once('SIGINT', note);
      runId = event.runId;
    }
    onEvent(event);
  };
}

const RECONNECT_FOR_MS = 30_000;
const RETRY_MS = 500;

/** Follows a run and its continuations to the end, reconnecting if its node restarts. */
export async function followAcrossRestarts(
  client: ControlClient,
  begin: (onEvent: Parameters<ControlClient['run']>[1]) => Promise<Result<RunAnswer>>,
  onEvent: Parameters<ControlClient['run']>[1],
): Promise<Result<RunAnswer>> {
  let answer = await followRun(client, begin, onEvent);
  while (answer.ok && answer.value.outcome.ok && answer.value.outcome.continuedAs) {
    const next = answer.value.outcome.continuedAs;
    answer = await followRun(client, (forward) => client.follow(next, forward), onEvent, next);
  }
  return answer;
}

/** `knownId` is set if the run is known to exist before its first event arrives. */
async function followRun(
  client: ControlClient,
  begin: (onEvent: Parameters<ControlClient['run']>[1]) => Promise<Result<RunAnswer>>,
  onEvent: Parameters<ControlClient['run']>[1],
  knownId?: string,
): Promise<Result<RunAnswer>> {
  const { clock, timers } = realPorts;
  let delivered = 0;
  let at = 0;
  let runId = knownId;
  const forward = (event: Parameters<typeof onEvent>[0]): void => {
    // The stream of a new run continues with the events of its continuations.
    if (event.type === 'run.started' && event.runId !== runId) {
      runId = event.runId;
      delivered = 0;
      at = 0;
    }
    if (isTransient(event)) return onEvent(event);
    if (++at <= delivered) return;
    delivered = at;
    onEvent(event);
  };
  const quiet = noteWhenStalled(client, () => ({ runId, at }));
  let answer = await begin(forward);
  quiet.abort();
  for (let untilMs = clock.monotonicMs() + RECONNECT_FOR_MS, hasWarned = false; ;) {
    const error = interruptionOf(answer);
    const { code, details, message } = error ?? {};
    const cut =
      code === 'RUN_INTERRUPTED' ? (details as { runId: string; reason: string }) : undefined;
    runId ??= cut?.runId;
    // The run has finished or never started.
    if (!error || runId === undefined) return answer;
    if (clock.monotonicMs() > untilMs) {
      const reason = cut?.reason ?? message ?? '';
      return failure('RUN_INTERRUPTED', { runId: runId as RunId, reason });
    }
    if (at > 0 && !hasWarned)
      printNote(`The node is unreachable. ${runId} will resume when it is back.`);
    hasWarned = true;
    at = 0;
    await sleep(timers, RETRY_MS);
    answer = await client.follow(runId, forward);
    if (at > 0) untilMs = clock.monotonicMs() + RECONNECT_FOR_MS;
  }
}

const QUIET_MS = 10_000;

/**
 * Prints one note if the run is stalled because NATS is unavailable. Abort the result to stop
 * checking.
 */
function noteWhenStalled(
  client: ControlClient,
  position: () => { readonly runId: string | undefined; readonly at: number },
): AbortController {
  const over = new AbortController();
  const check = async (before: number): Promise<void> => {
    const { runId, at } = position();
    const isQuiet = runId !== undefined && at === before && !over.signal.aborted;
    const query = { kind: 'run', run: runId };
    const found = isQuiet ? await client.post<RunReport>('/v1/queries', query) : undefined;
    const wait = found?.ok && found.value.waits.find(({ kind }) => kind === 'nats');
    if (over.signal.aborted) return;
    if (wait) printNote(`${runId} is waiting ${waitText(wait)}`);
    else realPorts.timers.after(QUIET_MS, () => void check(at));
  };
  realPorts.timers.after(QUIET_MS, () => void check(position().at));
  return over;
}

/** Returns the error if the response leaves the run's outcome unknown. */
function interruptionOf(answer: Result<RunAnswer>): SkeinError | undefined {
  const { error } = answer.ok ? { error: undefined, ...answer.value.outcome } : answer;
  if (!error) return undefined;
  const isOfRun = answer.ok && error.code !== 'RUN_INTERRUPTED';
  return isOfRun || FINAL.has(error.code) ? undefined : error;
}
/** Errors that a node restart does not fix. */
const FINAL: ReadonlySet<string> = new Set([
  'JOURNAL_CORRUPT',
  'ARGUMENT_INVALID',
  'STORE_UNAVAILABLE',
  'CONTENT_DAMAGED',
  'API_KEY_REFUSED',
  'ROLE_MISSING',
]);

export async function showAnswer(
  answer: Answer,
  options: Pick<RunOptions, 'data' | 'json' | 'out' | 'quiet'>,
): Promise<number> {
  const { outcome } = answer;
  if (options.json) {
    const spans = answer.spans ?? (await traceFrom(options.data, outcome.correlationId));
    printJson({ ...outcome, spans });
  }
  if (!outcome.ok && outcome.usage.tokens > 0 && !options.json && !options.quiet)
    printNote(`The run used ${modelUsageText(outcome.usage)}.`);
  if (!outcome.ok)
    return options.json
      ? ERROR_TABLE[outcome.error.code].exitCode
      : reportError({ ...outcome.error, message: whyFailed(outcome) }, false);
  const text =
    typeof outcome.value === 'string' ? outcome.value : JSON.stringify(outcome.value, null, 2);
  if (options.out !== undefined) {
    try {
      await writeFile(options.out, text.endsWith('\n') ? text : `${text}\n`);
    } catch (thrown) {
      // The result is printed instead, so that it is not lost.
      if (!options.json) printValue(text);
      const facts = { file: options.out, reason: reasonOf(thrown) };
      return reportError(failure('FILE_UNWRITABLE', facts).error, false);
    }
    if (!options.quiet) printNote(`written: ${options.out}`);
  }
  if (options.json) return 0;
  if (options.out === undefined) printValue(text);
  if (options.quiet) return 0;
  printNote(
    `${bold('ok')} ${usageText(outcome)}; for timing details: skein trace ${outcome.correlationId}`,
  );
  return 0;
}

/** Returns no spans if the node has stopped in the meantime. */
async function traceFrom(dataDir: string, id: string): Promise<readonly SpanRecord[]> {
  const spans = await clientOf(dataDir).get<readonly SpanRecord[]>(`/v1/traces/${id}`);
  return spans.ok ? spans.value : [];
}

/**
 * Builds the run request. `files` become `input.files`, as absolute paths. A skill with a `data`
 * input is called once per file, with its bytes.
 */
export async function requestOf(
  target: string,
  files: readonly string[],
  inputText: string | undefined,
  dataDir: string,
): Promise<Result<ControlRun>> {
  const input = await readInput(inputText);
  if (!input.ok) return input;
  const json = files.find((file) => /^[[{]/.test(file) && !existsSync(file));
  if (json !== undefined) {
    const expected = 'the path of a file. Pass JSON with --input';
    return failure('ARGUMENT_INVALID', { argument: 'files', found: json.slice(0, 60), expected });
  }
  const withFiles =
    files.length === 0
      ? input.value
      : { ...(input.value as object), files: files.map((file) => resolve(file)) };
  const given = withFiles === undefined ? {} : { input: withFiles as Json };
  const ofSkill = async (skill: string): Promise<Result<ControlRun>> => {
    const plan = files.length > 0 && (await callForEach(skill, files, input.value, dataDir));
    return success({ target: plan ? { kind: 'plan', plan } : { kind: 'skill', skill }, ...given });
  };
  if (/\.([cm]?[jt]s|[jt]sx)#[\w$-]+$/.test(target))
    return success({ target: { kind: 'skill', skill: resolve(target) }, ...given });
  const found = await stat(target).catch(() => undefined);
  if (found?.isDirectory()) {
    if (/^[\w-]+$/.test(target))
      printNote(`Using the folder ./${target}. For the registered skill, write '${target}@*'.`);
    return ofSkill(resolve(target));
  }
  if (found?.isFile()) {
    const { readPlan } = await import('../../runs/index.ts');
    const { readBounded } = await import('../../host/index.ts');
    const { isModule, loadModule } = await import('../authoring/plan-module.ts');
    if (/\.[jt]sx$/.test(target))
      return success({ target: { kind: 'skill', skill: resolve(target) }, ...given });
    const module = isModule(target) ? await loadModule(target) : undefined;
    if (module?.ok === false) return module;
    if (module?.value.kind === 'workflow')
      return success({ target: { kind: 'skill', skill: resolve(target) }, ...given });
    const text = module ? success(module.value.text) : await readBounded(target, LIMITS.planBytes);
    if (!text.ok) return text;
    const plan = readPlan(text.value, target);
    if (!plan.ok) return plan;
    const folder = dirname(resolve(target));
    return success({ target: { kind: 'plan', plan: plan.value, folder }, ...given });
  }
  if (/[/\\]|\.(ya?ml|json|[cm]?[jt]s)$/.test(target)) {
    return failure('FILE_UNREADABLE', { file: target, reason: 'no such file or directory' });
  }
  return ofSkill(target);
}

/**
 * Every call also gets the fields of `options` that the skill declares.
 * @returns undefined if the skill has no `data` input or needs grants
 */
async function callForEach(
  skill: string,
  { length }: readonly string[],
  options: unknown,
  dataDir: string,
): Promise<Plan | undefined> {
  const { findManifest } = await import('../skills/describe.ts');
  const { requestedCapabilities } = await import('../skills/consent.ts');
  const manifest = await findManifest(skill, dataDir);
  if (!manifest.ok || Object.keys(requestedCapabilities(manifest.value, null)).length > 0)
    return undefined;
  const { properties = {} } = Object(manifest.value.input) as { readonly properties?: object };
  if (!('data' in properties)) return undefined;
  const references = (root: string, names: readonly string[]) =>
    names
      .filter((name) => Object.hasOwn(properties, name))
      .map((name) => [name, `\${${root}[${JSON.stringify(name)}]}`]);
  const given = references('input', Object.keys(Object(options)));
  const ofFile = references('item', ['file', 'name', 'bytes', 'data', 'dataCompression']);
  const input = given.length === 0 ? '${item}' : Object.fromEntries([...given, ...ofFile]);
  const forEach = { items: '${input.files}', encoding: 'base64' } as const;
  return {
    plan: skill.slice(0, 200),
    // One unreadable file does not stop the others.
    steps: [{ id: 'call', skill, forEach, input, ...(length > 1 ? { mayFail: true } : {}) }],
    output: length === 1 ? '${steps.call[0]}' : '${steps.call}',
  };
}

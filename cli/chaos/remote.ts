/** `skein chaos --url`: previews, runs and stops experiments through the HTTP API of a node. */
import type { ExperimentCheckView, ExperimentView } from '../../api/index.ts';
import { loadProfile } from '../../chaos/index.ts';
import { failure, type Result, sleep, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { readInput } from '../shared/input.ts';
import { green, printJson, printLine, printNote, red, reportError } from '../shared/output.ts';
import type { remoteOf } from '../shared/remote.ts';
import type { ChaosOptions, ChaosStopOptions } from './options.ts';
import { BLOCKED_NOTE, confirm, NOW_BLOCKED_NOTE, showSchedule, stopOnSignal } from './preview.ts';
import { outcomeOfView, showOutcome } from './reports.ts';

type Remote = NonNullable<ReturnType<typeof remoteOf>>;

const POLL_MS = 500;
/** A load balancer may send some requests to nodes that do not have the experiment's report. */
const SILENT_MS = 60_000;

const isFile = (name: string): boolean => /[/\\]|\.(ya?ml|json|[cm]?[jt]s)$/.test(name);

/** Builds the request that describes an experiment. Fails with ARGUMENT_INVALID, or as `loadProfile` does. */
async function requestOf(plan: string, options: ChaosOptions): Promise<Result<object>> {
  const own = isFile(plan) ? await loadProfile(plan) : undefined;
  if (own?.ok === false) return own;
  const figures = options.with?.map((each) => each.split('=', 2) as [string, string?]);
  const odd = figures?.find(([, value]) => !value || !Number.isFinite(Number(value)));
  if (odd) {
    const expected = 'a parameter with a numeric value, such as status=429';
    return failure('ARGUMENT_INVALID', { argument: 'with', found: odd.join('='), expected });
  }
  return success({
    ...(own ? { plan: 'custom', definition: own.value } : { plan }),
    seed: options.seed,
    forMs: options.for,
    target: options.target,
    figures: figures && Object.fromEntries(figures.map(([name, value]) => [name, Number(value)])),
  });
}

/** Builds the fields that describe the load. Fails with ARGUMENT_INVALID or FILE_UNREADABLE. */
async function loadOf({ run, rate, ...options }: ChaosOptions): Promise<Result<object>> {
  if (isFile(run)) {
    const found = `the path ${run} together with --url`;
    const expected = 'the name of a skill that the cluster has';
    return failure('ARGUMENT_INVALID', { argument: '--run', found, expected });
  }
  const input = await readInput(options.input, '--input');
  if (!input.ok) return input;
  const expected = await readInput(options.expect, '--expect');
  if (!expected.ok) return expected;
  // Without a skill, the server supplies the default workload and its input.
  const skill = run === 'hello' ? undefined : run;
  return success({ skill, input: input.value, expected: expected.value, rate });
}

function showCheck({ faults, ...check }: ExperimentCheckView): void {
  const lines = faults.map(({ fault, atMs, target, with: details, forMs }) =>
    [`${fault} at ${atMs} ms: ${target}`, details, forMs > 0 && `for ${forMs} ms`]
      .filter(Boolean)
      .join(', '),
  );
  showSchedule({ ...check, lines });
}

const check = (remote: Remote, request: object): Promise<Result<ExperimentCheckView>> =>
  remote.call('POST', '/v1/experiments/check', request);

export async function checkRemotely(
  remote: Remote,
  profile: string,
  options: ChaosOptions,
): Promise<number> {
  const request = await requestOf(profile, options);
  const checked = request.ok ? await check(remote, request.value) : request;
  if (!checked.ok) return reportError(checked.error, options.json);
  if (options.json) printJson(checked.value);
  else {
    showCheck(checked.value);
    if (checked.value.isBarred) printNote(BLOCKED_NOTE);
  }
  return 0;
}

export async function runRemotely(
  remote: Remote,
  profile: string,
  options: ChaosOptions,
): Promise<number> {
  const { json } = options;
  const request = await requestOf(profile, options);
  if (!request.ok) return reportError(request.error, json);
  const load = await loadOf(options);
  if (!load.ok) return reportError(load.error, json);
  const checked = await check(remote, request.value);
  if (!checked.ok) return reportError(checked.error, json);
  const { seed, nodes, notes } = checked.value;
  if (json) for (const note of notes) printNote(note);
  else showCheck(checked.value);
  if (options.run !== 'hello' && options.rate > 0)
    printNote(
      `With --url, --yes grants no capabilities. ${options.run} gets those that the cluster's policy permits.`,
    );
  const agreed = await confirm(nodes, options);
  if (!agreed.ok) return reportError(agreed.error, json);
  const stop = stopOnSignal('Press Ctrl-C again to exit without waiting for the report.');
  const body = { ...request.value, ...load.value, seed };
  const started = await remote.call<{ readonly id: string }>('POST', '/v1/experiments', body);
  if (!started.ok) return reportError(started.error, json);
  const { id } = started.value;
  const ended = await follow(remote, id, stop);
  if (!ended.ok) {
    printNote(`The experiment ${id} may still be running. To end it: skein chaos stop`);
    return reportError(ended.error, json);
  }
  if (json) printJson({ ...ended.value, picture: undefined });
  else showOutcome(outcomeOfView(ended.value));
  printNote(`The node keeps the report: skein chaos report ${id}`);
  return ended.value.verdict === 'passed' ? 0 : 1;
}

/** Prints an experiment's progress until it has finished. It is ended early once `stop` aborts. */
async function follow(
  remote: Remote,
  id: string,
  stop: AbortSignal,
): Promise<Result<ExperimentView>> {
  const { clock, timers } = realPorts;
  const path = `/v1/experiments/${encodeURIComponent(id)}`;
  let printed = 0;
  let isEnding = false;
  for (let seenMs = clock.monotonicMs(); ; await sleep(timers, POLL_MS)) {
    if (stop.aborted && !isEnding) {
      const asked = await remote.call<{ readonly done: boolean }>('POST', `${path}/end`, {});
      if (!asked.ok && asked.error.code === 'POLICY_DENIED') return asked;
      isEnding = asked.ok && asked.value.done;
    }
    const view = await remote.call<ExperimentView>('GET', path);
    if (!view.ok) {
      if (clock.monotonicMs() - seenMs > SILENT_MS) return view;
      continue;
    }
    seenMs = clock.monotonicMs();
    for (const line of view.value.said.slice(printed)) printNote(line);
    printed = view.value.said.length;
    if (view.value.verdict !== 'under way') return view;
  }
}

export async function stopRemotely(
  remote: Remote,
  { json, unblock }: ChaosStopOptions,
): Promise<number> {
  const path = `/v1/faults/${unblock ? 'allow' : 'stop'}`;
  const answer = await remote.call<{ readonly silent: readonly string[] }>('POST', path, {});
  if (!answer.ok) return reportError(answer.error, json);
  const { silent } = answer.value;
  if (json) printJson(answer.value);
  else {
    for (const line of silent) printLine(red(line));
    const nodes = silent.length > 0 ? 'All other nodes' : 'All nodes';
    printLine(green(`${nodes} ${unblock ? 'accept faults again' : 'have no active faults'}.`));
    if (!unblock) printNote(NOW_BLOCKED_NOTE);
  }
  return silent.length === 0 ? 0 : 1;
}

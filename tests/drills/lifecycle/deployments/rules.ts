/** What deployments promise to their users. A rule reads a history, and yields a message for each violation. */
import type { Reading } from './actor-code.ts';
import { type Call, type History, nameOf, type Routing, type Work } from './history.ts';
import { KEYS, SCHEDULE_MS, type Version, workflowsOf } from './scenario.ts';

const servingIn = ({ current, ramped }: Routing): number[] =>
  ramped ? [current, ramped] : [current];
const readingOf = ({ reply }: Call): Reading | undefined =>
  typeof reply === 'object' ? reply : undefined;
const versionOf = (call: Call): number | undefined => readingOf(call)?.by ?? (call.reply as number);
const describe = (work: Work): string =>
  `the ${work.what} ${work.id} of version ${work.by} for ${nameOf(work)}`;
const finishOf = (history: History, work: Work): number =>
  history.entriesOf(work).find(({ id }) => id === work.id)?.atMs ?? Number.POSITIVE_INFINITY;
const routingAt = ({ routings }: History, atMs: number): Routing | undefined =>
  routings.find(({ fromMs, untilMs }) => fromMs < atMs && atMs < untilMs);

const isVersioned = (handler: string): boolean => /\d$/.test(handler);
const hasHandler = (
  { kinds, methods, reminders }: Version,
  kind: string,
  handler: string,
): boolean =>
  kinds.includes(kind) && (!isVersioned(handler) || [...methods, ...reminders].includes(handler));

/** Returns those of the stored versions that have the handler of the work, and can certainly read its actor. */
function ableVersions(history: History, work: Work, stored: readonly number[]): number[] {
  const { reminders, methods } = history.versions.get(work.by);
  const [handler] = work.what === 'reminder' ? reminders : methods;
  return stored.filter(
    (each) =>
      hasHandler(history.versions.get(each), work.kind, handler) &&
      !history.mayBeUnreadable(work, each),
  );
}

/** Whether an actor that has migrated from one version to another cannot return. */
function isOneWay({ versions }: History, from: number, to: number): boolean {
  const { stateVersion, waysBack } = versions.get(to);
  const steps = Array.from({ length: stateVersion }, (_, at) => at + 1);
  return steps.slice(versions.get(from).stateVersion).some((each) => !waysBack.includes(each));
}

export function* acceptedWorkFinishesOnce(history: History): Generator<string> {
  for (const work of history.work) {
    const { length } = history.entriesOf(work).filter(({ id }) => id === work.id);
    if (length !== 1) yield `${describe(work)} was handled ${length} times`;
  }
  for (const { id, subscribers } of history.events) {
    const { length } = history.starts.filter((each) => each.id === id);
    if (length !== subscribers.length)
      yield `${id} was accepted for [${subscribers}], and started ${length} runs`;
  }
  yield* history.unfinished;
}

/** Work may wait for a deploy only if no version has its handler and can read its actor. An event never does. */
export function* workWaitsOnlyForMissingCode(history: History): Generator<string> {
  const { finalDeployAtMs, versions } = history;
  // Any version that has the handler may execute it, and then calls a method of its own.
  const mayWaitForNote = ({ asks: key }: Work): boolean =>
    key !== undefined &&
    versions
      .keys()
      .some((each) => history.mayBeUnreadable({ kind: 'note', key }, each) || wouldStrand(each));
  const { current, ramped, withdrawn, stored } = history.listings.findLast(
    ({ atMs }) => atMs <= finalDeployAtMs,
  );
  const wouldStrand = (number: number): boolean =>
    servingIn({ current, ramped, withdrawn }).some((each) => isOneWay(history, each, number));
  for (const work of history.work) {
    if (finishOf(history, work) < finalDeployAtMs || mayWaitForNote(work)) continue;
    const able = ableVersions(history, work, [
      work.by,
      ...stored.filter((each) => !withdrawn.includes(each)),
    ]).filter((each) => !wouldStrand(each));
    if (able.length > 0)
      yield `${describe(work)} did not finish, although version ${able[0]} can handle it`;
  }
  for (const { id, subscribers } of history.events) {
    const hasStarted = history.starts.some((each) => each.id === id && each.atMs < finalDeployAtMs);
    if (!hasStarted && subscribers.length > 0)
      yield `${id} for ${subscribers} waited, although a version can handle it`;
  }
}

export function* actorsAnswer(history: History): Generator<string> {
  const { calls, versions } = history;
  for (const call of calls) {
    const { error, method, routing, kind } = call;
    const isOffered = servingIn(routing).every((each) =>
      hasHandler(versions.get(each), kind, method),
    );
    // Only the code that can read an actor's state answers, and that may lack a method of the serving versions.
    const mayLack =
      isVersioned(method) && servingIn(routing).some((each) => history.mayBeUnreadable(call, each));
    if (error && isOffered && !mayLack)
      yield `${call.id} of ${nameOf(call)} failed: ${error.message}`;
  }
}

export function* stateLosesNothing({ calls }: History): Generator<string> {
  for (const [actor, own] of Map.groupBy(calls, nameOf)) {
    const known = new Set<string>();
    for (const call of own) {
      if (typeof call.reply === 'number') known.add(call.id);
      const ids = readingOf(call)?.entries.map(({ id }) => id);
      if (!ids) continue;
      for (const id of known.difference(new Set(ids)))
        yield `${actor} has lost ${id} by ${call.id}`;
      if (new Set(ids).size < ids.length) yield `${actor} has an entry twice: ${ids}`;
      for (const id of ids) known.add(id);
    }
  }
}

export function* fieldsHaveDefaultsUntilDeleted({ calls, versions }: History): Generator<string> {
  for (const call of calls.filter(readingOf)) {
    const { by, entries, state } = readingOf(call);
    for (const field of versions.get(by)?.fields ?? []) {
      const expected = entries.some(({ dropped }) => dropped === field) ? undefined : field;
      if (state[field] !== expected)
        yield `${call.id} of ${nameOf(call)} found ${state[field]} in the field ${field}, and not ${expected}`;
    }
  }
}

/** An actor stays on a withdrawn version only if the serving one cannot read its state. */
export function* withdrawnVersionsGetNoNewWork(history: History): Generator<string> {
  for (const { id, by, atMs } of history.starts) {
    const routing = routingAt(history, atMs);
    if (!routing?.withdrawn.includes(by)) continue;
    // A version finishes an event that it has accepted, unless a subscriber has replaced its own.
    const event = history.events.find((each) => each.id === id);
    const hasAccepted = event !== undefined && servingIn(event.routing).includes(by);
    if (!hasAccepted || history.versions.get(routing.current).subscriber)
      yield `${id} started on the withdrawn version ${by}`;
  }
  for (const call of history.calls) {
    const mayStay = servingIn(call.routing).some((each) => history.mayBeUnreadable(call, each));
    if (call.routing.withdrawn.includes(versionOf(call)) && !mayStay)
      yield `the withdrawn version ${versionOf(call)} answered ${call.id} of ${nameOf(call)}`;
  }
}

/** A version that does not serve may finish its work, but must not take an actor away from those that do. */
export function* onlyServingVersionsMigrateForGood(history: History): Generator<string> {
  const stateVersionOf = (number: number): number => history.versions.get(number).stateVersion;
  const waysBack = [...history.versions.values()].flatMap((version) => version.waysBack);
  for (const [actor, entries] of history.entries)
    for (const [at, { id, by, atMs }] of entries.entries()) {
      const routing = routingAt(history, atMs);
      if (!routing || at === 0 || waysBack.includes(stateVersionOf(by))) continue;
      const readable = [entries[at - 1].by, ...servingIn(routing)].map(stateVersionOf);
      const isServed = servingIn(routing).every((each) =>
        history.versions.get(each).kinds.includes(actor.split('/')[0]),
      );
      if (isServed && stateVersionOf(by) > Math.max(...readable))
        yield `version ${by} migrated ${actor} for ${id} while ${servingIn(routing)} served`;
    }
}

export function* operationsTakeEffect(history: History): Generator<string> {
  const { listings, calls, events, starts, versions } = history;
  for (const { expected, ...listed } of listings)
    if (`${servingIn(listed)}` !== `${servingIn(expected)}`)
      yield `a node lists the serving versions ${servingIn(listed)}, and not ${servingIn(expected)}`;
  for (const call of calls.filter(({ error }) => !error)) {
    const serving = servingIn(call.routing);
    const mayStay =
      KEYS.includes(call.key) && serving.some((each) => history.mayBeUnreadable(call, each));
    const isOffered = serving.every((each) =>
      hasHandler(versions.get(each), call.kind, call.method),
    );
    if (!serving.includes(versionOf(call)) && !mayStay && isOffered)
      yield `version ${versionOf(call)} answered ${call.id} of ${nameOf(call)} while ${serving} served`;
  }
  for (const { id, by, atMs } of starts.filter(({ id }) => id.startsWith('order'))) {
    const routing = routingAt(history, atMs);
    if (routing && !servingIn(routing).includes(by))
      yield `${id} started on version ${by} while ${servingIn(routing)} served`;
  }
  for (const { id, routing, subscribers } of events) {
    const offered = servingIn(routing).flatMap((each) => versions.get(each).subscriber ?? []);
    if (offered.length > 0 ? !offered.includes(`${subscribers}`) : subscribers.length > 0)
      yield `${id} was accepted for [${subscribers}] while ${servingIn(routing)} served`;
  }
}

/** Upkeep may delete a version during a dry run. */
export function* dryRunsChangeNothing({ dryRuns }: History): Generator<string> {
  for (const { before, after } of dryRuns) {
    const isSame =
      `${servingIn(before)}` === `${servingIn(after)}` &&
      after.stored.every((each) => before.stored.includes(each)) &&
      after.withdrawn.every((each) => before.withdrawn.includes(each));
    if (!isSame) yield `a dry run changed ${JSON.stringify(before)} to ${JSON.stringify(after)}`;
  }
}

export function* neededVersionsAreKept(history: History): Generator<string> {
  for (const work of history.work.filter((each) => !history.mayBeUnreadable(each, each.by))) {
    // A run needs its own version, whichever serves its call.
    const suffice = (stored: readonly number[]): boolean =>
      work.what === 'call'
        ? stored.includes(work.by)
        : ableVersions(history, work, stored).length > 0;
    for (const { atMs, stored } of history.listings)
      if (work.acceptedAtMs < atMs && atMs < finishOf(history, work) && !suffice(stored))
        yield `only the versions ${stored} were kept while ${describe(work)} was pending`;
  }
}

/** The three newest versions and the previous current one stay, so that an operator can roll back. */
export function* unusedVersionsAreDeleted({ leftOver = [], routings }: History): Generator<string> {
  for (const number of leftOver.slice(3))
    if (number !== routings.at(-2).current)
      yield `version ${number} is still stored, although nothing needs it`;
}

export function* schedulesStartOrFailVisibly(history: History): Generator<string> {
  const { schedules, starts, versions, routings, finalDeployAtMs } = history;
  for (const { id, workflow, hasError } of schedules) {
    const hasStarted = starts.some(
      (each) => each.id === id && each.atMs > finalDeployAtMs - 1.5 * SCHEDULE_MS,
    );
    const isDefined = workflowsOf(versions.get(routings.at(-2).current)).includes(workflow);
    if (!hasStarted && (isDefined || !hasError))
      yield `${id} of ${workflow} starts no runs, and shows ${hasError ? 'an' : 'no'} error`;
  }
}

/** Loads a run from the journal: the state needed to resume it, or its outcome. */

import {
  dropEncoded,
  failure,
  type Json,
  jsonEndingWith,
  keepEncoded,
  type RecordedEvent,
  type Result,
  type RunId,
  type SkillPackage,
  type StructuredOutcome,
  success,
  type TraceContext,
} from '../../contracts/index.ts';
import { type JournalReader, loadValue, type StoredValue } from '../../store/index.ts';
import type { RunArgs, RunDefinition } from '../engine/run/run-args.ts';
import { type RunLog, runStream } from './run-log.ts';
import { recordOf } from './run-record.ts';
import { StoredPackages } from './stored-packages.ts';

/** The definition that is stored when a run starts. */
export interface StoredDefinition
  extends Pick<
    RunDefinition,
    'plan' | 'input' | 'terms' | 'folder' | 'workDir' | 'workflow' | 'callerTrace' | 'awaitedBy'
  > {
  readonly skills: Readonly<Record<string, StoredValue>>;
}

export type Past = NonNullable<RunArgs['past']>;

/** Everything needed to resume a run. */
export interface LoadedRun {
  readonly definition: RunDefinition;
  readonly past: Past;
  readonly context: TraceContext | undefined;
}

/** Ways to load a run with less memory. */
export interface LoadOptions {
  /** Leaves the results of a workflow's calls out of `past.values`. Together they may not fit in memory. */
  readonly withoutResults?: boolean;
  /** The packages may lack their source. */
  readonly withoutSources?: boolean;
}

/**
 * Loads a run. Returns undefined for a finished run unless `isOver` is true. Fails with
 * RUN_HISTORY_INCOMPLETE or an error of the journal.
 */
export async function loadRun(
  runId: RunId,
  journal: JournalReader,
  isOver = false,
  options: LoadOptions = {},
): Promise<Result<LoadedRun | undefined>> {
  const loaded = await loadForReport(runId, journal, isOver, options);
  const imported = loaded.ok ? loaded.value?.past.record.started.imported : undefined;
  if (!imported) return loaded;
  const lacks = 'plan, input or step outputs';
  return failure('RUN_HISTORY_INCOMPLETE', { runId, format: imported.format, lacks });
}

/** Like `loadRun`, but also returns an imported run, whose definition is only an outline. */
export async function loadForReport(
  runId: RunId,
  journal: JournalReader,
  isOver = false,
  options: LoadOptions = {},
): Promise<Result<LoadedRun | undefined>> {
  const events = await readRun(journal, runId);
  if (!events.ok) return events;
  const record = recordOf(events.value);
  if (!record || (record.outcome && !isOver)) return success(undefined);
  const { correlationId, tenant, definition, context } = record.started;
  const stored = await loadValue(definition, journal);
  if (!stored.ok) return stored;
  const { skills: first, ...rest } = stored.value as unknown as StoredDefinition;
  const skills = { ...first, ...record.skills };
  const packages = new Map<string, SkillPackage>();
  const source = StoredPackages.of(journal);
  for (const [wanted, where] of Object.entries(skills)) {
    const skill = await (options.withoutSources ? source.loadOutline(where) : source.load(where));
    if (!skill.ok) return skill;
    packages.set(wanted, skill.value);
  }
  const values = new Map<string, Map<number, Json>>();
  const steps = record.workflow && options.withoutResults ? [] : record.steps;
  for (const [id, { called }] of steps) {
    const given = new Map<number, Json>();
    values.set(id, given);
    for (const [call, { state, output }] of called) {
      const value = state === 'done' && output ? await loadValue(output, journal) : undefined;
      if (value?.ok === false) return value;
      if (value) given.set(call, value.value);
    }
  }
  const ids = { runId, correlationId, tenant };
  return success({
    definition: { ...ids, ...rest, skills: packages },
    past: { record, values, length: events.value.length },
    context,
  });
}

/** Reads all events of a run, page by page. */
export async function readRun(
  journal: JournalReader,
  runId: string,
): Promise<Result<readonly RecordedEvent[]>> {
  const events: RecordedEvent[] = [];
  for (;;) {
    const page = await journal.read(runStream(runId), { afterStreamSequence: events.length });
    if (!page.ok || page.value.length === 0) return page.ok ? success(events) : page;
    events.push(...page.value);
  }
}

/**
 * Returns a run's outcome, or null if it has not finished. Fails with RUN_NOT_FOUND or an error of
 * the journal.
 */
export async function outcomeOf(
  runId: RunId,
  journal: JournalReader,
): Promise<Result<StructuredOutcome | null>> {
  const events = await readRun(journal, runId);
  return events.ok ? outcomeIn(runId, events.value, journal) : events;
}

/** Like `outcomeOf`, for events that have been read already. */
export async function outcomeIn(
  runId: RunId,
  events: readonly RecordedEvent[],
  journal: JournalReader,
): Promise<Result<StructuredOutcome | null>> {
  const record = recordOf(events);
  if (!record) return failure('RUN_NOT_FOUND', { runId });
  const { outcome = null } = record;
  if (!outcome?.ok) return success(outcome);
  const value = await loadValue(outcome.value, journal);
  return value.ok ? success({ ...outcome, value: value.value }) : value;
}

/** Stores the plan, input and skills that `loadRun` later returns. */
export function storeDefinition(
  {
    plan,
    input,
    terms,
    skills,
    folder,
    workDir = folder,
    workflow,
    callerTrace,
    awaitedBy,
  }: RunDefinition,
  log: RunLog,
): RunArgs['stored'] {
  const packages = [...skills].map(
    ([wanted, skill]) => [wanted, log.store(skill as unknown as Json, true)] as const,
  );
  const definition = {
    plan,
    terms,
    folder,
    ...(workDir !== folder && { workDir }),
    skills: Object.fromEntries(packages),
    ...(workflow && { workflow }),
    ...(callerTrace && { callerTrace }),
    ...(awaitedBy?.length && { awaitedBy }),
    input,
  };
  keepEncoded(definition as unknown as Json, jsonEndingWith(definition, 'input'));
  // Only the code of a workflow needs the text again, and no limit counts its memory.
  if (!workflow) dropEncoded(input);
  return {
    definition: log.store(definition as unknown as Json),
    // Small packages are stored inline in the definition.
    packages: packages.flatMap(([, stored]) => ('hash' in stored ? stored : [])),
  };
}

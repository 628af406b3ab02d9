/**
 * Answers queries from the data directory of a stopped node, without creating or changing anything.
 */
import { join } from 'node:path';
import { type Result, success, type Timers } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import { RunIndex, type RunSummary } from '../../runs/index.ts';
import { type JournalReader, openStoppedJournal } from '../../store/index.ts';
import { type SpanRecord, silentLog } from '../../telemetry/index.ts';
import { readLastStart, refuseNewerData, upcasting } from '../data-directory/index.ts';
import type { FeatureEntry } from '../features/feature.ts';
import { standaloneHook } from '../features/standalone-hooks.ts';
import { answerFromJournal } from './answer-query.ts';
import type { JournalQuery } from './query.ts';

/**
 * Fails like a running node, and with JOURNAL_UNAVAILABLE while an unresponsive process holds the
 * journal.
 */
export async function askStoppedNode(
  dataDir: string,
  query: JournalQuery,
  timers: Timers,
  /** Without them, values that have moved to the blob store cannot be read. */
  features?: readonly FeatureEntry[],
): Promise<Result<unknown>> {
  const accepted = refuseNewerData(dataDir);
  if (!accepted.ok) return accepted;
  const opened = await openStoppedJournal(join(dataDir, 'journal.db'), timers);
  if (!opened.ok) return opened;
  const last = readLastStart(dataDir);
  const address = last.ok ? last.value?.store : undefined;
  const store =
    address === undefined || !features
      ? undefined
      : standaloneHook(features, 'openBlobStore')(address, { timers, log: silentLog(realClock) });
  const journal = { ...upcasting(opened.value ?? EMPTY_JOURNAL, dataDir), store };
  const runs = new RunIndex(journal, timers);
  try {
    // A run that the journal lists as running is interrupted, because its node is stopped.
    const asRunning = <State>(state: State) => (state === 'interrupted' ? 'running' : state);
    const asked =
      query.kind === 'runs'
        ? { ...query, state: asRunning(query.state), states: query.states?.map(asRunning) }
        : query;
    return asStopped(await answerFromJournal(asked, { dataDir, journal, runs }));
  } finally {
    runs.close();
    await store?.close();
    opened.value?.close();
  }
}

/** Reports running runs as interrupted and open spans as stopped. */
function asStopped(answer: Result<unknown>): Result<unknown> {
  if (!answer.ok) return answer;
  const interrupted = (run: RunSummary): RunSummary =>
    run.state === 'running' ? { ...run, state: 'interrupted' } : run;
  const { value } = answer;
  if (Array.isArray(value))
    return success(
      value.map((each) => {
        if ('runId' in Object(each)) return interrupted(each);
        return 'spanId' in Object(each) ? stopped(each) : each;
      }),
    );
  const { run } = Object(value) as { readonly run?: RunSummary };
  return run ? success({ ...Object(value), run: interrupted(run) }) : answer;
}

/** Marks an open span as stopped. */
function stopped(span: SpanRecord): SpanRecord {
  const { 'skein.open': isOpen, ...attributes } = span.attributes;
  return isOpen ? { ...span, attributes: { ...attributes, 'skein.stopped': true } } : span;
}

const EMPTY_JOURNAL: JournalReader = {
  read: async () => success([]),
  follow: async (_prefix, sequence) => success({ events: [], sequence, hash: '' }),
};

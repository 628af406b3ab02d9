/**
 * Replays a run's code from every prefix of its event history. A write is atomic, so a crash leaves only
 * some of these prefixes, but the code must follow all of them.
 */
import assert from 'node:assert/strict';
import type { WorkflowSandbox } from '../../../actors/index.ts';
import { type Journal, type RunId, success, valueIn } from '../../../contracts/index.ts';
import { loadRun } from '../../../runs/history/load-run.ts';
import { runStream } from '../../../runs/history/run-log.ts';
import type { RunEvent } from '../../../runs/index.ts';
import { isReplyLine } from '../../../runs/workflow/guest-output.ts';
import { WorkflowInstance } from '../../../runs/workflow/workflow-instance.ts';
import { commandDigest } from '../../../sandbox/index.ts';
import { loadValue } from '../../../store/index.ts';

interface Parts {
  readonly journal: Journal;
  readonly sandbox: WorkflowSandbox;
}

/**
 * Each replay must issue the commands in its prefix, and then only those that the whole history has next.
 * Returns the number of replays. A prefix before the first activation has nothing to replay.
 */
export async function replayPrefixes(
  runId: RunId,
  history: readonly RunEvent[],
  parts: Parts,
): Promise<number> {
  const digests = history.flatMap((event) => event.command?.digest ?? []);
  const first = history.findIndex(({ type }) => type === 'workflow.activated') + 1;
  for (let length = first; length <= history.length; length++) {
    const { recorded, replayed } = await replay(runId, length, parts);
    const where = `the replay of ${length} events of ${runId}`;
    assert(replayed.ok, `${where} failed: ${replayed.error?.message}`);
    const { commands, status } = replayed.value;
    // The engine keeps the commands of the activation that ends a run only up to its last reply.
    const kept = status.ending
      ? commands.slice(0, commands.findLastIndex(isReplyLine) + 1)
      : commands;
    const next = digests.slice(recorded, status.ending ? undefined : recorded + kept.length);
    const isNext = next.join() === kept.map(commandDigest).join();
    assert(isNext, `${where} issued commands that the run did not`);
  }
  return history.length - first + 1;
}

async function replay(runId: RunId, length: number, { journal, sandbox }: Parts) {
  const read: Journal['read'] = async (stream, options) => {
    const events = valueIn(await journal.read(stream, options));
    const isCut = stream === runStream(runId);
    return success(isCut ? events.filter((each) => each.streamSequence <= length) : events);
  };
  const { definition, past } = valueIn(await loadRun(runId, { ...journal, read }, true));
  assert.equal(past.length, length);
  const { record } = past;
  const instance = new WorkflowInstance({
    sandbox,
    definition,
    terms: definition.terms,
    record,
    load: (stored) => loadValue(stored, journal),
  });
  const replayed = await instance.advance(record.workflow.activated);
  instance.close();
  return { recorded: record.workflow.commands.size, replayed };
}

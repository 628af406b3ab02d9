/** Requests between runs take effect once, whichever write a crash follows. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { encodeValue, valueIn } from '../../../contracts/index.ts';
import { CrashingNode } from '../../../entry/test-kit/workflows/crashing-node.ts';
import { SkippedTime } from '../../../entry/test-kit/workflows/skipped-time.ts';
import { VM_SANDBOX } from '../../../entry/test-kit/workflows/vm-sandbox.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { memoryJournal } from '../../../store/index.ts';
import { recordingLog } from '../../support/systems.ts';
import { NIGHTLY } from '../../support/tiers.ts';

const FILE = join(import.meta.dirname, '../../fixtures/workflows/messaging.ts');
const code = await loadSkillPackage(FILE);

/** Returns the final outcome of each workflow in the order of their starts, and all events. */
async function execute(input, crashAt) {
  const time = new SkippedTime();
  let writes = 0;
  const node = new CrashingNode({
    surroundings: { tools: new Map(), registry: { find: () => code } },
    sandbox: VM_SANDBOX,
    journal: memoryJournal(time),
    time,
    seed: 'messaging',
    log: recordingLog().log,
    onWrite: () => ++writes === crashAt && node.crash(),
  });
  const ends = [];
  const finish = async () => {
    valueIn(await node.start({ target: { kind: 'skill', skill: 'messaging' }, input }));
    for (const [runId, [{ labels }]] of node.histories) {
      const outcome = await node.outcomeOf(runId);
      if (!labels['skein/first']) ends.push(outcome.ok ? outcome.value : outcome.error.code);
    }
  };
  const hasFinished = await time.runUntilSettled(finish(), 86_400_000);
  node.close();
  expect(hasFinished, `crash at write ${crashAt}`).toBe(true);
  return { ends, writes, events: [...node.histories.values()].flat() };
}

async function* everyCrash(input) {
  const { writes } = await execute(input, 0);
  expect(writes).toBeGreaterThan(10);
  for (let at = 0; at <= writes; at++) yield execute(input, at);
}

it('delivers each signal-with-start once and in order, across continuations, failures and ends', {
  ...NIGHTLY,
  timeout: 120_000,
}, async () => {
  const items = [1, 'roll', 2, 'done', 3, 'done', 'poison', 4, 'done'];
  for await (const { ends } of everyCrash({ scenario: 'shop', items }))
    expect(ends.slice(1)).toEqual([[1, 2], [3], 'WORKFLOW_THREW', [4]]);
});

it('names the run that has got the unread signals, and does not report them as lost', async () => {
  const { events } = await execute({ scenario: 'shop', items: ['done', 1, 'done'] }, 0);
  const { runId } = events.findLast(({ type }) => type === 'run.started');
  const at = events.findIndex(({ type }) => type === 'workflow.warned');
  expect(events[at].message).toContain(`to ${runId}, the next run of its key: add`);
  expect(events[at + 1].type).toBe('run.completed');
});

it('starts a run once, and lets it clean up however often it is cancelled', async () => {
  for await (const { ends, events } of everyCrash({ scenario: 'cancel' })) {
    expect(ends).toEqual([null, 'RUN_CANCELLED']);
    expect(events.findLast(({ type }) => type === 'run.labelled').labels).toMatchObject({
      team: 'a',
      cleaned: 'yes',
    });
  }
}, 120_000);

it('signals a child and its parent once', async () => {
  for await (const { ends, events } of everyCrash({ scenario: 'family' })) {
    expect(ends).toEqual([encodeValue(new Map([['at', new Date(5)]])), null]);
    expect(events.filter(({ type }) => type === 'run.signalled')).toHaveLength(2);
  }
}, 120_000);

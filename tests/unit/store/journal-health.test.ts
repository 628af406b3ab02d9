import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, type Journal } from '../../../contracts/index.ts';
import { memoryJournal } from '../../../store/index.ts';
import {
  resolveDamage,
  unresolvedDamage,
  watchJournal,
} from '../../../store/journal/journal-health.ts';

it('an unwritable journal is retried automatically, and records the start and end of the outage', async () => {
  const time = simulatedTime();
  const kept = memoryJournal(time);
  let isFull = true;
  const full = failure('JOURNAL_UNAVAILABLE', { reason: 'the disk is full' });
  const append: Journal['append'] = async (...args) => (isFull ? full : kept.append(...args));
  const { journal, problem } = watchJournal({ ...kept, append }, time);
  expect(problem()).toBeUndefined();
  const sinceMs = time.clock.wallMs();
  await journal.append('run/1', [{ type: 'noted', body: null }]);
  expect(problem()).toBe('the disk is full');
  await time.advance(5_000);
  expect(problem()).toBe('the disk is full');
  isFull = false;
  await time.advance(1_000);
  expect(problem()).toBeUndefined();
  const body = { reason: 'the disk is full', sinceMs, untilMs: sinceMs + 6_000 };
  expect(await journal.read('journal')).toMatchObject({ value: [{ type: 'journal.back', body }] });
});

it('damage stays recorded in the journal until it is resolved', async () => {
  const journal = memoryJournal(simulatedTime());
  expect(await unresolvedDamage(journal)).toBeUndefined();
  expect(await unresolvedDamage(journal, 'its end is gone')).toBe('its end is gone');
  expect(await unresolvedDamage(journal)).toBe('its end is gone');
  await resolveDamage(journal);
  expect(await unresolvedDamage(journal)).toBeUndefined();
});

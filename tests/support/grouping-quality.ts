/** Measures the grouping of failures on the labelled messages in `tests/fixtures/failure-messages`. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { type Grouping, groupFailures } from '../../contracts/index.ts';

export interface Labelled {
  readonly section: string;
  readonly label: string;
  readonly message: string;
}

export function labelledMessages(name: string): readonly Labelled[] {
  const file = new URL(`../fixtures/failure-messages/${name}.yaml`, import.meta.url);
  const sections: Record<string, Record<string, string[]>> = parse(readFileSync(file, 'utf8'));
  return Object.entries(sections).flatMap(([section, causes]) =>
    Object.entries(causes).flatMap(([label, messages]) =>
      messages.map((message) => ({ section, label, message })),
    ),
  );
}

const pairsIn = (groups: Iterable<readonly Labelled[]>): number =>
  [...groups].reduce((sum, { length }) => sum + (length * (length - 1)) / 2, 0);
const byLabel = (messages: readonly Labelled[]) =>
  Map.groupBy(messages, ({ label }) => label).values();

/** All messages are thrown by one tool in one step, so only their text can separate them. */
export const groupsOf = (messages: readonly Labelled[], grouping: Grouping) =>
  groupFailures(
    messages,
    ({ message }) => ({ place: '', code: 'TOOL_THREW', message: `sync threw ${message}` }),
    grouping,
  );

/** Counts pairs of messages: those that share a group, those that share a label, and those that share both. */
export function qualityOf(messages: readonly Labelled[], grouping: Grouping) {
  const groups = groupsOf(messages, grouping);
  const [grouped, labelled] = [pairsIn(groups), pairsIn(byLabel(messages))];
  const correct = pairsIn(groups.flatMap((group) => [...byLabel(group)]));
  return { grouped, labelled, correct, precision: correct / grouped, recall: correct / labelled };
}

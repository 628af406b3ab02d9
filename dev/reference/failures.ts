/** The page of the known failures, the playbook and the MAST failure modes. */
import {
  CATALOG_PARTS,
  FAILURE_CATALOG,
  MAST_MODES,
  PLAYBOOK,
  RETRY_ADVICE,
} from '../../contracts/index.ts';
import { code, generatedPage, prose, table } from './markdown.ts';

const catalog = (): readonly string[] =>
  Object.entries(CATALOG_PARTS).flatMap(([title, part]) => [
    `### ${title}`,
    table(
      ['Failure', 'Triage', 'Cause', 'Retry', 'Next step'],
      Object.entries(part).map(([id, { triage, cause, retry, next }]) => [
        code(id),
        `[${triage}](#${triage})`,
        prose(cause),
        retry,
        prose(next),
      ]),
    ),
  ]);

const playbook = (): readonly string[] =>
  Object.entries(PLAYBOOK).flatMap(([label, { meaning, owner, steps }]) => [
    `### ${label}`,
    `${meaning} It is a case for ${owner}.`,
    steps.map((step, at) => `${at + 1}. ${prose(step)}`).join('\n'),
  ]);

const mastModes = (): string =>
  table(
    ['Mode', 'Can end in', 'Remedy'],
    Object.entries(MAST_MODES).map(([mode, { name, remedy }]) => [
      `${mode} ${name}`,
      Object.entries(FAILURE_CATALOG)
        .filter(([, { mast }]) => mast?.some((each) => each === mode))
        .map(([id]) => code(id))
        .join(', ') || 'no error',
      prose(remedy),
    ]),
  );

export const failuresPage = (): string =>
  generatedPage(
    'Known failures',
    'contracts/failures/',
    `An [error code](errors.md) such as \`TOOL_THREW\` says where a failure arose, but often not why. Skein therefore looks the
message up in a catalog of ${Object.keys(FAILURE_CATALOG).length} known failures, by its wording and then by the HTTP status in the
message or on the thrown error. If neither matches, it looks for the terms that services use for a cause, and then says that the
message only suggests that cause.
[\`skein failures\`](../guides/sre.md#failures), \`skein runs show\`, the console and the HTTP API show the entry, and
\`skein explain ID\` prints one. The catalog only advises: it does not change what Skein retries.`,
    '## Catalog',
    `Each entry has a run in \`tests/support/known-failures.ts\` that causes it. Where that needs a provider or a database
server, a stand-in sends the message.`,
    table(
      ['Retry', 'Meaning'],
      Object.entries(RETRY_ADVICE).map(([retry, meaning]) => [retry, meaning]),
    ),
    ...catalog(),
    '## Grouping',
    `Failures share a cause only if they have the same tenant, error code, version, source position, and step or method. Their
messages are then compared in this order:

1. Messages that differ only in numbers, IDs and quoted text match exactly, unless they are different known failures.
2. Messages of one known failure match, unless its entry covers separate defects, as \`wrong-type\` does.
3. Messages match if they have the same words in any order, apart from values and filler words. This needs English, and it
   knows no synonyms.

A node counts the failed turns at one source position together, unless they are different known failures, or different errors of a
service or a library.`,
    `Precision is the share of the pairs of messages in a group that have one cause. Recall is the share of the pairs with one cause
that are in a group. These are the figures for the model-labelled messages in \`tests/fixtures/failure-messages\`:`,
    table(
      ['Messages', 'Precision', 'Recall'],
      [
        [
          '97 that were held out from tuning, but written by the author of the catalog',
          '0.99',
          '0.93',
        ],
        [
          '29 from public issues, mostly without an HTTP status, that were not used for tuning',
          '0.97',
          '0.64',
        ],
      ],
    ),
    'So the goal of a recall of 0.8 is not met for unseen messages without a status, and one cause can appear as several groups.',
    '## Playbook',
    'Every error code has a triage label, which says who can end the failure. The label of a known failure takes precedence.',
    ...playbook(),
    '## Failure modes of agents',
    `[MAST](https://arxiv.org/abs/2503.13657) names 14 ways in which systems of agents fail. Skein sees errors, and does not judge
a conversation. Most of these modes can also end in a run that succeeds with a wrong answer, so use the remedies beforehand.`,
    mastModes(),
  );

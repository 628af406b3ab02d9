/** Generates the reference page of limits from their values and descriptions. */
import { CLIENT_LIMITS } from '../../api/client/request-queue.ts';
import { ACTOR_CALL_BYTES, INPUT_BYTES } from '../../api/http/operation.ts';
import { ERROR_TABLE, LIMITS } from '../../contracts/index.ts';
import { DESCRIBED_LIMITS, type LimitName } from './limit-descriptions.ts';
import { blocks, code, generatedPage, table } from './markdown.ts';

const UNITS = {
  bytes: [
    ['GiB', 2 ** 30],
    ['MiB', 2 ** 20],
    ['KiB', 2 ** 10],
    ['bytes', 1],
  ],
  time: [
    ['h', 3_600_000],
    ['min', 60_000],
    ['s', 1_000],
    ['ms', 1],
  ],
} as const;

function inUnit(value: number, units: readonly (readonly [string, number])[]): string {
  const [unit = '', size = 1] = units.find(([, each]) => value % each === 0) ?? [];
  return `${(value / size).toLocaleString('en-US')} ${unit}`.trim();
}

/** A limit has its unit in its name. */
function shownValue(name: LimitName): string {
  if (/Bytes(Max)?$/.test(name)) return inUnit(LIMITS[name], UNITS.bytes);
  if (/MiB(Max)?$/.test(name)) return inUnit(LIMITS[name], [['MiB', 1]]);
  return inUnit(LIMITS[name], /Ms(Max)?$/.test(name) ? UNITS.time : []);
}

const HEAD = ['Limit', 'Value', 'When exceeded', 'Raise it with'];

/** The limits that are defined beside the code that enforces them. */
const OTHER_LIMITS = [
  [
    'Body of an HTTP request with an input',
    inUnit(INPUT_BYTES, UNITS.bytes),
    '`ARGUMENT_INVALID`',
    'fixed',
  ],
  ['Body of an HTTP request with a signal', '4 MiB', '`ARGUMENT_INVALID`', 'fixed'],
  [
    'Body of an HTTP request that calls an actor',
    inUnit(ACTOR_CALL_BYTES, UNITS.bytes),
    '`ARGUMENT_INVALID`',
    'fixed',
  ],
  ['Open HTTP requests per tenant', '1,000', '`OVERLOADED`', 'fixed'],
  [
    'Calls of a tenant that wait in `skein/app` or `skein/client`',
    CLIENT_LIMITS.waiting.toLocaleString('en-US'),
    '`OVERLOADED`',
    'fixed',
  ],
  [
    'Objects and arrays in a request',
    shownValue('skillOutputNodes'),
    '`ARGUMENT_INVALID`',
    'fixed',
  ],
  ['Levels of nesting in a request', '128', '`ARGUMENT_INVALID`', 'fixed'],
  ['Levels of nesting in a workflow’s value', '60', '`VALUE_UNSUPPORTED`', 'fixed'],
  [
    'Values that the references of one step resolve to',
    shownValue('skillInputBytesMax'),
    '`REFERENCE_UNRESOLVED`',
    'fixed',
  ],
  [
    'A value that a `when` condition compares',
    '1,000 elements, 10,000 characters',
    '`CONDITION_FAILED`',
    'fixed',
  ],
  [
    'Memory for the step outputs of a plan',
    'an eighth of the node’s heap',
    '`BUDGET_EXCEEDED`',
    '`NODE_OPTIONS=--max-old-space-size`',
  ],
  [
    'Memory for the inputs and results of all active runs',
    'a quarter of the node’s heap',
    'large runs are queued',
    '`NODE_OPTIONS=--max-old-space-size`',
  ],
];

export function limitsPage(): string {
  const sections = Object.entries(DESCRIBED_LIMITS).map(([title, limits]) => {
    const rows = Object.entries(limits).map(([name, [what, outcome, raise = 'fixed']]) => [
      what,
      shownValue(name as LimitName),
      Object.hasOwn(ERROR_TABLE, outcome) ? code(outcome) : outcome,
      raise,
    ]);
    return blocks(`## ${title}`, table(HEAD, rows));
  });
  return generatedPage(
    'Limits',
    'contracts/limits.ts and dev/reference/limit-descriptions.ts',
    `A limit that can be raised is shown with its default. An operator's [policy](policy.md) or a
[tenant quota](http.md#tenant-quotas) can lower it. [Error codes](errors.md) says what to do about each error.`,
    ...sections,
    '## Requests and values',
    table(HEAD, OTHER_LIMITS),
  );
}

/**
 * `skein accounts export` and `check`: export a ledger so that others can verify it without
 * trusting its owner.
 */
import { appendFileSync, rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { type EachNodeOptions, type NodeClient, withNodes } from '../../../cli/shared/each-node.ts';
import {
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  wrap,
} from '../../../cli/shared/output.ts';
import {
  canonicalJson,
  counted,
  failure,
  type Result,
  reasonOf,
  SkeinException,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { linesOf, makeFolder, realPorts } from '../../../host/index.ts';
import { BILL_DAYS } from '../../../store/index.ts';
import type { Bill } from '../bills.ts';
import type { Entry } from '../ledger/postings.ts';
import { type AnySeal, type Settlement, verifyLedgerExport } from '../ledger/settlement.ts';
import { describeOrder, showBalances } from './balances.ts';

export interface CheckOptions extends EachNodeOptions {
  readonly after?: string;
  readonly bills?: boolean;
}

const PROGRESS_ENTRIES = 25_000;

export const exportCommand = (folder: string, options: EachNodeOptions) =>
  withNodes(options, async (nodes) => {
    const unwritable = (reason: string) =>
      reportError(failure('FILE_UNWRITABLE', { file: folder, reason }).error, options.json);
    let isMade = false;
    try {
      isMade = makeFolder(folder);
      if (!isMade) return unwritable('the directory already exists; choose another name');
      const written = [];
      for (const node of nodes) written.push(await exportLedger(node, folder));
      if (options.json) printJson(written);
      for (const { file, entries } of options.json ? [] : written)
        printLine(`${green('written')} ${file}, .settlement, .journal: ${entries} entries`);
      return 0;
    } catch (thrown) {
      // An inconsistent ledger is kept as evidence. Any other partial export is removed.
      const isTyped = thrown instanceof SkeinException;
      if (isMade && !(isTyped && thrown.error.code === 'BOOKS_REFUSED'))
        rmSync(folder, { recursive: true });
      return isTyped ? reportError(thrown.error, options.json) : unwritable(reasonOf(thrown));
    }
  });

async function exportLedger({ ask }: NodeClient, folder: string) {
  const seal = await ask<AnySeal>('seal');
  const fileOf = (ending: string) => join(folder, `${seal.keeper}.${ending}`);
  const write = (ending: string, lines: readonly string[]) =>
    appendFileSync(fileOf(ending), lines.map((line) => `${line}\n`).join(''), { mode: 0o600 });
  write('books', [canonicalJson(seal)]);
  let lastMs = 0;
  for (let after = 0; after < seal.entries;) {
    const page = (await ask<Entry[]>('entries', { after })).slice(0, seal.entries - after);
    if (page.length === 0) break;
    write('books', page.map(canonicalJson));
    write('journal', page.flatMap(transactionOf));
    lastMs = Math.max(lastMs, ...page.map(({ atMs }) => atMs));
    after += page.length;
  }
  const settlement = valueIn(await settle(fileOf('books')));
  const { accounts, entries, root } = settlement;
  write('settlement', [JSON.stringify(settlement)]);
  // hledger recomputes the balances and checks them against these assertions.
  write('journal', [
    `${dayOf(lastMs)} settlement ${root}`,
    ...accounts.map(({ account, balance }) => `    ${account}  0 units = ${balance} units`),
    '',
    'commodity 1. units',
    ...accounts.map(({ account }) => `account ${account}`),
  ]);
  return { file: fileOf('books'), entries, root };
}

const dayOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

/** https://hledger.org/hledger.html#journal */
function transactionOf({ number, atMs, order, moves }: Entry): readonly string[] {
  const postings = moves.flatMap(({ from, to, amount }) => [
    `    ${to}  ${amount} units`,
    `    ${from}  -${amount} units`,
  ]);
  const head = `${dayOf(atMs)} (${number}) ${describeOrder(order).replaceAll(';', ',')}`;
  return moves.length === 0 ? [] : [head, ...postings, ''];
}

/** Yields each line without its ending. An undecodable line is empty, so verification refuses it. */
async function* exportedLines(handle: FileHandle): AsyncIterable<string> {
  for await (const line of linesOf(handle.createReadStream()))
    yield line.ok ? line.text.replace(/\r?\n$/, '') : '';
}

/** Fails with FILE_UNREADABLE or BOOKS_REFUSED. */
async function settle(file: string, onEntry?: (entry: Entry) => void): Promise<Result<Settlement>> {
  try {
    await using handle = await open(file);
    const found = await verifyLedgerExport(exportedLines(handle), (entry) => {
      if (entry.number % PROGRESS_ENTRIES === 0) printNote(`${entry.number} entries verified`);
      onEntry?.(entry);
    });
    return typeof found === 'string'
      ? failure('BOOKS_REFUSED', { file, reason: found })
      : success(found);
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

/** With `--json`, prints the settlement. */
export async function checkCommand(file: string, options: CheckOptions): Promise<number> {
  const { after, json } = options;
  const earlier = after === undefined ? success(undefined) : await settle(after);
  if (!earlier.ok) return reportError(earlier.error, json);
  let hasGrown = !earlier.value?.entries;
  const statuses = new JobStatuses();
  const found = await settle(file, (entry) => {
    hasGrown ||= entry.hash === earlier.value?.hash;
    if (options.bills) statuses.take(entry);
  });
  if (!found.ok) return reportError(found.error, json);
  const { keeper, entries, root, accounts } = found.value;
  if (earlier.value && (earlier.value.keeper !== keeper || !hasGrown)) {
    const reason = `the ledger does not start with the ${earlier.value.entries} entries that ${earlier.value.keeper} sealed in ${after}`;
    return reportError(failure('BOOKS_REFUSED', { file, reason }).error, json);
  }
  if (!json) {
    printLine(
      `${green('The ledger is consistent')}: ${entries} entries, sealed by ${keeper}\nroot ${root}`,
    );
    if (accounts.length > 0) showBalances(accounts);
  } else if (!options.bills) printJson(found.value);
  return options.bills ? compareBills(keeper, statuses, options) : 0;
}

const LATER_MS = 86_400_000;
const [PAID, NOT_PAID, LATER] = ['paid', 'not paid', 'newer than these books'];

const unitsOf = (bills: readonly Bill[]): string =>
  `${bills.reduce((sum, { cost }) => sum + BigInt(cost), 0n)}`;

/** Tracks the payment status of each job in a ledger. */
class JobStatuses {
  readonly #statuses = new Map<string, string>();
  /** Manual transfers out of node accounts by the ledger owner, such as payouts. */
  readonly taken: Entry['moves'][number][] = [];
  #lastMs = 0;

  take({ order, moves, atMs }: Entry): void {
    this.#lastMs = atMs;
    if (order.kind === 'transfer' && /^(earned|stake):/.test(order.from)) this.taken.push(...moves);
    if (order.kind === 'hold') this.#statuses.set(order.job, 'still held');
    if (order.kind === 'convict')
      this.#statuses.set(`${order.claim.job} earned:${order.claim.node}`, 'disputed');
    if (order.kind !== 'settle' && order.kind !== 'release') return;
    const job = order.kind === 'settle' ? order.claim.job : order.job;
    this.#statuses.set(
      job,
      `${NOT_PAID}: ${order.kind === 'release' ? order.note : 'the vote did not count'}`,
    );
    for (const { to } of moves) this.#statuses.set(`${job} ${to}`, PAID);
    if (order.kind === 'settle' && order.feeBasisPoints)
      this.#statuses.set(
        `${job} earned:${order.claim.node}`,
        `${PAID}, less a fee of ${order.feeBasisPoints / 100} %`,
      );
  }

  of({ job, node, atMs }: Bill): string {
    const text = this.#statuses.get(`${job} earned:${node}`) ?? this.#statuses.get(job);
    // A ledger owner who omits jobs could also backdate its entries.
    const sinceMs = Math.max(this.#lastMs, realPorts.clock.wallMs() - LATER_MS);
    return text ?? (atMs > sinceMs ? LATER : 'missing in these books');
  }
}

/**
 * @returns 0 only if there are bills, all that the ledger could contain are paid, and no earnings
 * went to another party
 */
const compareBills = (keeper: string, statuses: JobStatuses, options: CheckOptions) =>
  withNodes(options, async (nodes) => {
    const bills: Bill[] = [];
    for (const { ask } of nodes)
      for (let [daysAgo, after] = [BILL_DAYS - 1, 0]; daysAgo >= 0;) {
        const page = await ask<Bill[]>('bills', { daysAgo, after });
        bills.push(...page.filter((bill) => bill.keeper === keeper));
        [daysAgo, after] = page.length > 0 ? [daysAgo, after + page.length] : [daysAgo - 1, 0];
      }
    const rows = [...Map.groupBy(bills, (bill) => statuses.of(bill))].map(([fate, all]) => ({
      fate,
      bills: all.length,
      jobs: all.map(({ job }) => job),
      units: unitsOf(all),
      accounts: [...Map.groupBy(all, ({ node }) => `earned:${node}`)].map(([account, own]) => ({
        account,
        units: unitsOf(own),
      })),
    }));
    const isGood = ({ fate }: (typeof rows)[number]) => fate.startsWith(PAID) || fate === LATER;
    if (options.json) printJson(rows);
    else
      printLine(
        `\nThe nodes in ${options.data} sent ${counted(bills.length, 'bill')} to this ledger's owner.`,
      );
    for (const row of options.json ? [] : rows) {
      const text = `${row.bills} for ${row.units} units: ${row.fate.replace('these books', 'this ledger')}`;
      printLine(`  ${isGood(row) ? text : red(wrap(`${text}; use --json to list the jobs`, 4))}`);
      for (const { account, units } of row.fate.startsWith(NOT_PAID) ? row.accounts : [])
        printLine(`    unpaid: ${account} ${units}`);
    }
    const own = new Set(bills.map(({ node }) => node));
    const taken = statuses.taken.filter(({ from }) => own.has(from.replace(/^\w+:/, '')));
    for (const { from, to, amount } of taken)
      printNote(
        `  ${amount} from ${from} ${to === 'outside' ? 'recorded as paid out' : `transferred to ${to}`}`,
      );
    const isKept = taken.every(
      ({ to }) => to === 'outside' || own.has(to.replace(/^(earned|stake):/, '')),
    );
    return rows.length > 0 && rows.every(isGood) && isKept ? 0 : 1;
  });

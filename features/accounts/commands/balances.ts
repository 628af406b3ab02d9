/**
 * `skein accounts`: shows and changes balances. Each node of a group has its own ledger, and these
 * commands treat them as one.
 */

import {
  type EachNodeOptions,
  type NodeClients,
  withNodes,
} from '../../../cli/shared/each-node.ts';
import {
  bold,
  dim,
  green,
  printJson,
  printLine,
  printNote,
  shortTime,
  wrap,
} from '../../../cli/shared/output.ts';
import { printTable, type Row } from '../../../cli/shared/table.ts';
import { errorOf, failure, printable, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { Balance } from '../accounts-reader.ts';
import type { AccountStatement } from '../ledger/ledger.ts';
import type { Order } from '../ledger/orders.ts';
import type { Entry } from '../ledger/postings.ts';

export interface TransferOptions extends EachNodeOptions {
  readonly id?: string;
  readonly note?: string;
}
type Move = Entry['moves'][number];

const sum = (amounts: readonly (string | bigint)[]): bigint =>
  amounts.reduce<bigint>((all, each) => all + BigInt(each), 0n);

export const accountsCommand = (account: string | undefined, options: EachNodeOptions) =>
  withNodes(options, async (nodes) => {
    const asked = nodes.map(async (node) =>
      (await node.ask<Balance[]>('balances')).map((row) => ({ ...row, node })),
    );
    const all = Map.groupBy((await Promise.all(asked)).flat(), (row) => row.account);
    if (account === undefined) {
      const rows = [...all].map(([name, parts]) => ({
        account: name,
        operator: parts[0]?.operator,
        balance: `${sum(parts.map(({ balance }) => balance))}`,
      }));
      rows.sort((a, b) => (a.account < b.account ? -1 : 1));
      if (options.json) printJson(rows);
      else showBalances(rows);
      return 0;
    }
    for (const { node } of all.get(account) ??
      valueIn<never>(failure('ACCOUNT_NOT_FOUND', { account }))) {
      const { balance, entries } = await node.ask<AccountStatement>('statement', { account });
      const where = nodes.length > 1 ? ` in the ledger of ${node.name}` : '';
      if (options.json) printJson({ node: node.name, account, balance, entries });
      else printLine(bold(`${account} has ${balance}${where}`));
      if (!options.json)
        printTable(
          entries.map((entry) => entryRow(entry, account)),
          { right: [1], fit: 'wrap' },
        );
    }
    return 0;
  });

export function showBalances(rows: readonly Balance[]): void {
  if (rows.length === 0)
    printLine('The ledger is empty. To add funds: skein accounts deposit tenant:default 1000');
  printTable(
    rows.map(({ account, balance, operator }) => [
      account,
      balance,
      operator ? dim(`of ${operator}`) : '',
    ]),
    { right: [1] },
  );
}

function entryRow({ atMs, order, moves }: Entry, account: string): Row {
  const of = (end: 'from' | 'to') =>
    sum(moves.flatMap((move) => (move[end] === account ? move.amount : [])));
  const change = of('to') - of('from');
  return [shortTime(atMs), `${change > 0n ? '+' : ''}${change}`, describeOrder(order)];
}

/** Describes a ledger order in one line. */
export function describeOrder(order: Order): string {
  const { id, job, claim, dispute, note } = Object(order);
  return `${order.kind} ${id ?? job ?? claim?.job ?? dispute}${note ? `: ${printable(String(note))}` : ''}`;
}

export const transferCommand = (move: Move, options: TransferOptions) =>
  withNodes({ ...options, changes: true }, async (nodes) => {
    const { id = Buffer.from(realPorts.random.bytes(8)).toString('hex'), note, json } = options;
    const shares = await sharesOf(move, id, nodes);
    try {
      for (const { node, amount } of shares)
        await node.ask('order', { kind: 'transfer', ...move, id, amount, note });
    } catch (thrown) {
      if (errorOf(thrown).code !== 'ORDER_REFUSED')
        printNote(
          `The transfer may be partly posted. Repeat the command with --id ${id} to post the rest.`,
        );
      throw thrown;
    }
    const booked = Object.fromEntries(shares.map(({ node, amount }) => [node.name, amount]));
    const each = Object.entries(booked).map((share) => share.join(' '));
    if (json) printJson({ id, ...move, booked });
    else if (shares.length === 0) printLine(`${id} was already posted. Nothing changed.`);
    else
      printLine(
        wrap(`${green('posted')} ${move.amount} from ${move.from} to ${move.to}, as ${id}`, 2),
      );
    if (!json && nodes.length > 1 && each.length > 0)
      printLine(dim(`  ${wrap(each.join(', '), 2)}`));
    return 0;
  });

/**
 * Splits the rest of a transfer evenly over the nodes that have not posted their share, as far as
 * their balances allow.
 */
async function sharesOf({ from, to, amount }: Move, id: string, nodes: NodeClients) {
  const refuse = (argument: string, found: string, expected: string) =>
    valueIn(failure('ARGUMENT_INVALID', { argument, found, expected }));
  if (!/^[1-9]\d{0,39}$/.test(amount))
    refuse('amount', amount, 'a positive whole number, in digits only');
  for (const account of [from, to])
    if (!/^(outside|treasury|tenant:.+|(earned|stake):n-[a-z2-7]{16})$/.test(account))
      refuse('account', account, 'treasury, tenant:NAME, stake:NODE_ID or earned:NODE_ID');
  const asked = nodes.map(async (node) => {
    const [before] = await node.ask<Entry[]>('transferred', { id });
    const balances = await node.ask<Balance[]>('balances');
    const own = balances.find(({ account }) => account === from);
    const has = BigInt(from === 'outside' ? amount : (own?.balance ?? 0));
    return {
      node,
      done: before?.moves[0],
      has,
      isKnown: balances.some(({ account }) => account === to),
    };
  });
  const all = await Promise.all(asked);
  const done = all.flatMap((each) => each.done ?? []);
  const open = all.filter((each) => !each.done).sort((a, b) => Number(a.has - b.has));
  let left = BigInt(amount) - sum(done.map((each) => each.amount));
  const isOther = done.some((each) => each.from !== from || each.to !== to);
  if (isOther || left < 0n || (left > 0n && open.length === 0))
    refuse('--id', `${id}, which another transfer uses`, 'an unused ID');
  const has = sum(open.map((each) => each.has));
  const keeper = nodes.map(({ name }) => name).join(', ');
  if (has < left)
    valueIn(failure('FUNDS_SHORT', { keeper, account: from, has: `${has}`, needs: `${left}` }));
  if (!all.some(({ isKnown }) => isKnown)) printNote(`Creating account ${to}.`);
  return open.flatMap((each, at) => {
    let share = left / BigInt(open.length - at);
    if (share > each.has) share = each.has;
    left -= share;
    return share > 0n ? { node: each.node, amount: `${share}` } : [];
  });
}

/** Reads the accounts of another node, which may be gone, from its replicated log. */
import {
  type Clock,
  failure,
  type NodeId,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import type { NodeLog, NodeRecords } from '../../store/index.ts';
import type { AccountsReader, Balance } from './accounts-reader.ts';
import { type DisputeFile, disputeFileOf } from './dispute-file.ts';
import { LEDGER_STREAM, Ledger } from './ledger/ledger.ts';
import { type AnySeal, replicatedSealOf } from './ledger/settlement.ts';
import { disputesIn } from './ledger/tables.ts';

export interface ReplicatedAccountsParts {
  readonly nodeLog: NodeLog | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly operatorOf: (node: NodeId) => string | undefined;
}

export class ReplicatedAccounts {
  readonly #parts: ReplicatedAccountsParts;
  /** A command sends many requests about one node, and its ledger is replayed only for the first. */
  #latest:
    | { readonly name: string; readonly reader: AccountsReader; readonly ledger: Ledger }
    | undefined;

  constructor(parts: ReplicatedAccountsParts) {
    this.#parts = parts;
  }

  /** Fails with ARGUMENT_INVALID if the node has no log, or with CLUSTER_UNAVAILABLE. */
  async of(node: string): Promise<Result<AccountsReader>> {
    const { nodeLog, clock, timers } = this.#parts;
    const nodes = (await nodeLog?.nodes()) ?? success<readonly string[]>([]);
    if (!nodes.ok) return nodes;
    if (!nodeLog || !nodes.value.includes(node)) {
      const expected = nodeLog
        ? `the ID of a present or former node of the cluster: ${nodes.value.join(', ')}`
        : 'this node, because it is in no cluster';
      return failure('ARGUMENT_INVALID', { argument: 'node', found: node.slice(0, 100), expected });
    }
    const records = await nodeLog.recordsOf(node);
    if (!records.ok) return records;
    const name = `${node} ${records.value.version}`;
    if (this.#latest?.name === name) return success(this.#latest.reader);
    const append = async () =>
      failure('JOURNAL_UNAVAILABLE', { reason: `only ${node} can change its ledger` });
    const journal = { read: records.value.read, append };
    const ledger = new Ledger({ keeper: node, journal, clock, timers });
    // The previous ledger is left open for requests in progress. Its tables are only in memory.
    this.#latest = { name, ledger, reader: this.#readerOf(ledger, records.value) };
    return success(this.#latest.reader);
  }

  async close(): Promise<void> {
    await this.#latest?.ledger.close();
  }

  #readerOf(ledger: Ledger, records: NodeRecords): AccountsReader {
    const { operatorOf } = this.#parts;
    return {
      ledger,
      balances: (): Promise<Result<readonly Balance[]>> =>
        ledger.read(({ tables }) =>
          tables.all('account').map(([account, { balance }]) => ({
            account,
            balance,
            operator: operatorOf(account.replace(/^(earned|stake):/, '') as NodeId),
          })),
        ),
      seal: () => sealFrom(ledger, records),
      disputes: () => ledger.read(({ tables }) => disputesIn(tables)),
      disputeFile: async (id): Promise<Result<DisputeFile>> => {
        const found = await ledger.read(({ tables }) => tables.get('dispute', id));
        if (!found.ok) return found;
        return found.value
          ? disputeFileOf(found.value, records)
          : failure('DISPUTE_NOT_FOUND', { id });
      },
    };
  }
}

async function sealFrom(
  ledger: Ledger,
  { node, key, read }: NodeRecords,
): Promise<Result<AnySeal>> {
  const unsigned = await ledger.read((state) => key && replicatedSealOf(state, key));
  if (!unsigned.ok) return unsigned;
  const afterStreamSequence = Math.max(0, (unsigned.value?.entries ?? 0) - 1);
  const last = await read(LEDGER_STREAM, { afterStreamSequence, limit: 1 });
  if (!last.ok) return last;
  const signature = last.value[0]?.signature;
  if (unsigned.value && signature) return success({ ...unsigned.value, signature });
  const expected = 'a node whose ledger has entries';
  return failure('ARGUMENT_INVALID', { argument: 'node', found: node, expected });
}

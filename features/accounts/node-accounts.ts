/**
 * The ledger in which a node pays for the calls that it delegates, and the operator's queries on
 * it.
 */

import { join } from 'node:path';
import { WORKER_OPERATOR } from '../../actors/index.ts';
import {
  failure,
  type NodeId,
  type Result,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import { fingerprintOf } from '../../host/index.ts';
import type { FeatureContext } from '../../runtime/index.ts';
import { auditTo, delegationTermsOf } from '../../runtime/index.ts';
import { OWN_OPERATOR } from '../../transport/index.ts';
import type { AccountsReader, Balance } from './accounts-reader.ts';
import { Bills } from './bills.ts';
import { type DisputeFile, disputeFileOf, storeEvidence } from './dispute-file.ts';
import { type Evidence, Jobs } from './jobs.ts';
import { Ledger } from './ledger/ledger.ts';
import type { Order } from './ledger/orders.ts';
import type { Entry } from './ledger/postings.ts';
import { type Seal, sealOf } from './ledger/settlement.ts';
import { type Dispute, disputesIn, type ListedDispute } from './ledger/tables.ts';
import { Refusals } from './refusals.ts';
import { ReplicatedAccounts } from './replicated-accounts.ts';
import { revokePromotion } from './revoke-promotion.ts';

export type AccountParts = Pick<
  FeatureContext,
  'node' | 'options' | 'key' | 'journal' | 'nodeLog' | 'registry' | 'cluster' | 'runControl'
>;

const SWEEP_MS = 60_000;

/** The accounts of a node. Methods fail as the journal does. */
export class NodeAccounts {
  /** The ledger itself. `ledger.entries(after, limit)` reads its entries in order. */
  readonly ledger: Ledger;
  /** The bills for the calls that this node executed for other nodes. */
  readonly bills: Bills;
  readonly jobs: Jobs;
  readonly #parts: AccountParts;
  readonly #refusals: Refusals;
  readonly #others: ReplicatedAccounts;
  /** Late disputes whose runs may not have been revoked yet. */
  readonly #unrevoked = new Map<string, Dispute>();
  #sweeper: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: AccountParts) {
    const { options, cluster, key, journal, nodeLog } = parts;
    const { system } = parts.node;
    const { node: keeper, clock, timers, log } = system;
    const file = options.dataDir === 'memory' ? undefined : join(options.dataDir, 'accounts.db');
    this.#parts = parts;
    this.#refusals = new Refusals(auditTo(journal, log), timers);
    this.bills = new Bills(journal, clock);
    this.ledger = new Ledger({ keeper, journal, replication: nodeLog, clock, timers, file });
    const operatorOf = (node: NodeId) => cluster?.operatorOf(node);
    this.#others = new ReplicatedAccounts({ nodeLog, clock, timers, operatorOf });
    this.jobs = new Jobs({
      system,
      terms: delegationTermsOf(options),
      ledger: this.ledger,
      fingerprint: fingerprintOf,
      key,
      book: cluster?.book ?? { accepts: () => false },
      operatorOf,
      onRefused: (node, reason) => this.#refusals.count(node, reason),
      onBilled: (claim) => void this.bills.keep(claim),
      onDispute: (dispute, evidence) => this.#disputed(dispute, evidence),
    });
  }

  /**
   * Must be called before the first call is delegated. If the ledger is unreadable, the rest of the
   * node still works.
   */
  async open(): Promise<void> {
    const { prices, fines } = this.jobs.parts.terms;
    for (const skill of Object.keys({ ...prices, ...fines }).filter((name) => name !== '*')) {
      const found = this.#parts.registry.find(skill);
      if (!found.ok)
        this.#parts.node.system.log.warn('delegation terms name an unknown skill', {
          reason: found.error.message,
        });
    }
    const first = await this.ledger.entries(0, 1);
    if (first.ok && first.value.length === 0) return;
    // Calls that an earlier incarnation delegated have no caller any more.
    await this.ledger.releaseDue(Number.POSITIVE_INFINITY);
    const active = await this.jobs.recall();
    if (!active.ok)
      return this.#parts.node.system.log.error('ledger is unreadable', {
        error: active.error,
      });
    for (const dispute of active.value)
      if (dispute.isLate) this.#unrevoked.set(dispute.id, dispute);
  }

  /** Periodically completes the work that a crash or a full disk interrupted. */
  async sweep(): Promise<void> {
    const { clock } = this.#parts.node.system;
    if (this.#parts.options.resumesRuns === false) return;
    const { prices, audit } = this.jobs.parts.terms;
    for (const dispute of this.#unrevoked.values()) await this.#revoke(dispute);
    if (prices) await this.ledger.releaseDue(clock.wallMs());
    if (prices || audit) this.#scheduleSweep();
  }

  #scheduleSweep(): void {
    if (this.#isClosed) return;
    this.#sweeper ??= this.#parts.node.system.timers.after(SWEEP_MS, () => {
      this.#sweeper = undefined;
      void this.sweep();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sweeper?.cancel();
    this.#refusals.close();
    await this.#others.close();
    await this.ledger.close();
  }

  /**
   * Returns the accounts of any node of the cluster, even one that is gone, for reading. Fails with
   * ARGUMENT_INVALID for an unknown node ID, or with CLUSTER_UNAVAILABLE.
   */
  async of(node: string): Promise<Result<AccountsReader>> {
    return node === this.#parts.key.id ? success(this) : this.#others.of(node);
  }

  /** Lists every account in the ledger with its balance. */
  balances(): Promise<Result<readonly Balance[]>> {
    return this.ledger.read(({ tables }) => {
      // A worker that has not connected since the node started is known only to the ledger.
      const operatorOf = (account: string): string | undefined => {
        const node = account.replace(/^(earned|stake):/, '') as NodeId;
        const enrolled = tables.get('party', node)?.operator;
        return enrolled?.startsWith(WORKER_OPERATOR) ? enrolled : this.jobs.parts.operatorOf(node);
      };
      const all = new Map(
        tables.all('account').map(([account, { balance }]) => [account, balance]),
      );
      // Lists empty stake accounts, so that the operator sees which nodes lack a stake and where to
      // deposit it.
      for (const [node, { operator }] of this.jobs.parts.terms.stake ? tables.all('party') : [])
        if (operator !== OWN_OPERATOR && !all.has(`stake:${node}`)) all.set(`stake:${node}`, '0');
      return [...all].map(([account, balance]) => ({
        account,
        balance,
        operator: operatorOf(account),
      }));
    });
  }

  /**
   * Posts an order, such as a transfer. Returns the new entry, or null if the order was already
   * posted, so a retry is safe. Fails with ORDER_REFUSED, FUNDS_SHORT or DISPUTE_NOT_FOUND.
   */
  async order(order: Order): Promise<Result<Entry | null>> {
    const booked = await this.ledger.book(order);
    if (!booked.ok) this.#refusals.count(this.#parts.node.system.node, booked.error.message);
    else if (order.kind === 'dismiss') {
      this.#unrevoked.delete(order.dispute);
      await this.jobs.recall();
    }
    return booked;
  }

  /** Returns the entry of the transfer with this ID, if there is one. */
  async transferred(id: string): Promise<Result<readonly Entry[]>> {
    const found = await this.ledger.read(({ tables }) => tables.get('booked', `transfer ${id}`));
    if (!found.ok) return found;
    return found.value ? this.ledger.entries(found.value[0] - 1, 1) : success([]);
  }

  /** Signs the ledger's current state with the node's key, so that others can verify an export. */
  seal(): Promise<Result<Seal>> {
    return this.ledger.read((state) => sealOf(state, this.#parts.key));
  }

  /** Lists the disputes over wrong results from other nodes, including dismissed ones. */
  disputes(): Promise<Result<readonly ListedDispute[]>> {
    return this.ledger.read(({ tables }) => disputesIn(tables));
  }

  /** Returns the steps of a run that used a wrong result, according to this ledger and those of `payers`. */
  async wrongStepsOf(
    run: string,
    payers: readonly string[] = [],
  ): Promise<Result<readonly string[]>> {
    const own = this.jobs.barred.length > 0 ? await this.disputes() : success([]);
    if (!own.ok) return own;
    const all = [...own.value];
    for (const payer of payers) {
      const accounts = await this.#others.of(payer);
      const disputes = accounts.ok ? await accounts.value.disputes() : accounts;
      if (disputes.ok) all.push(...disputes.value);
      // A node that has never written a record has no log.
      else if (disputes.error.code !== 'ARGUMENT_INVALID') return disputes;
    }
    const used = all.filter(
      ({ isLate, isDismissed, task }) => isLate && !isDismissed && task.startsWith(`${run}/`),
    );
    return success(used.flatMap(({ task }) => task.split('/')[1] ?? []));
  }

  /**
   * Returns the evidence for a dispute, as `skein dispute ID` writes it. Fails with DISPUTE_NOT_FOUND
   * or TAPE_MISSING.
   */
  async disputeFile(id: string): Promise<Result<DisputeFile>> {
    const found = await this.ledger.read(({ tables }) => tables.get('dispute', id));
    if (!found.ok) return found;
    const { journal } = this.#parts;
    return found.value ? disputeFileOf(found.value, journal) : failure('DISPUTE_NOT_FOUND', { id });
  }

  async #disputed(dispute: Dispute, evidence: Evidence): Promise<void> {
    const { journal, node } = this.#parts;
    this.#refusals.count(
      dispute.claim.node,
      `the node returned a wrong result for ${dispute.skill}`,
    );
    await storeEvidence(dispute.id, evidence, journal, node.system.clock);
    if (dispute.isLate) await this.#revoke(dispute);
  }

  async #revoke(dispute: Dispute): Promise<void> {
    if (this.#isClosed || dispute.claim.role !== 'work') return;
    const ofRun = await this.#parts.runControl.revoke(dispute);
    const revoked = ofRun.ok
      ? revokePromotion(dispute, this.#parts.registry, this.#parts.node)
      : ofRun;
    if (revoked.ok) return void this.#unrevoked.delete(dispute.id);
    this.#unrevoked.set(dispute.id, dispute);
    this.#scheduleSweep();
    const facts = { dispute: dispute.id, reason: revoked.error.message };
    this.#parts.node.system.log.error(
      'revoking the consequences of a wrong result failed; will retry',
      facts,
    );
  }
}

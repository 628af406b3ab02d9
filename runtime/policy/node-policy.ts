/**
 * Loads the policy of a node from its file, or from its cluster's configuration. A file that is invalid at
 * startup denies everything. After an invalid edit, the last valid policy stays in effect until the
 * node restarts.
 */

import { dirname } from 'node:path';
import type { Meter } from '@opentelemetry/api';
import type { SkillPoolArgs } from '../../actors/index.ts';
import type { AuditSink } from '../../cluster/index.ts';
import type {
  Journal,
  Json,
  Replication,
  Result,
  SkeinError,
  TimerHandle,
} from '../../contracts/index.ts';
import { FileChanges, fileStamp } from '../../host/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import type { Forward, NodeApprovals } from '../../runs/index.ts';
import {
  type ApprovalEvent,
  approvalActor,
  approvalTerms,
  approversIn,
  auditActor,
  type Decision,
  flushAudit,
  type NamedPolicy,
  POLICY_FILE,
  type PolicyInForce,
  type PolicyKind,
  type PolicyRefs,
  type PolicySource,
  policyActor,
  policyIn,
  readPolicyFile,
} from '../../sandbox/index.ts';
import type { NodeLog } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { policyFileOf } from '../cluster-config/local-inputs.ts';
import type { NodeConfig } from '../cluster-config/node-config.ts';
import type { NodeOptions } from '../node-options.ts';
import { countDenials } from '../observability/run-metrics.ts';
import { NodeAuditSink } from './audit-sink.ts';
import { authorizeOperator } from './authorize-operator.ts';
import { approvalsOf } from './node-approvals.ts';

export interface NodePolicyOptions {
  /**
   * The policy file. Default: `policy.cedar` in the data directory of the node or its group, if it
   * exists.
   */
  readonly file: string | undefined;
  /** The name of the operator's resource limits. */
  readonly ceiling: string | undefined;
  readonly dataDir: string | 'memory';
  readonly journal: Journal;
  /** Undefined outside a cluster. */
  readonly replication?: Replication | undefined;
  /** Returns whether a tenant's audit records have hashes in place of its keys. */
  readonly hashesKeysOf?: ((tenant: string) => boolean) | undefined;
  /** The cluster's policy and approvers, which replace the node's own files. */
  readonly config?: Pick<NodeConfig, 'document'> | undefined;
  readonly onDenied: (count: number, code: string) => void;
  /** Called when an approval is requested or decided. */
  readonly onApproval: (event: ApprovalEvent) => void;
}

/** A request to the HTTP API. */
export interface ApiCall {
  /** The operation ID in the OpenAPI document. */
  readonly operation: string;
  /** The name of the API key. `key` is its ID. */
  readonly by: string;
  readonly key: string;
  readonly role: string;
  readonly tenant: string;
  /** The run, approval or actor that the request targets. Empty when there is none yet. */
  readonly on: string;
}

/** The state of a node's policy, as `skein status` shows it. */
export interface PolicyStatus {
  /**
   * What decides: the policy file, the grants of each run, or nothing, in which case everything is
   * denied.
   */
  readonly decidedBy: PolicyKind['kind'];
  readonly file: string | null;
  /** The name of the operator's resource limits, which apply in either case. */
  readonly ceiling: string | null;
  readonly hash: string | null;
  readonly policies: number;
  /** Why the current content of the file is not in effect. */
  readonly problem: string | null;
  readonly denials: number;
}

/** The status of the policy together with its text. */
export interface PolicyView extends PolicyStatus {
  readonly list: readonly Omit<NamedPolicy, 'text'>[];
  readonly text: string;
}

const UNREAD = Symbol('unread');
const POLL_MS = 1_000;
/** A changed file is read once it has stayed the same for this long. */
const SETTLE_MS = 200;

export class NodePolicy {
  readonly refs: PolicyRefs;
  readonly approvals: NodeApprovals;
  /** Returns the approvers that are in effect. */
  readonly approvalTerms: ReturnType<typeof approvalTerms>;
  readonly #system: ActorSystem;
  readonly #options: NodePolicyOptions;
  readonly #file: string | undefined;
  readonly #policy: RefOf<typeof policyActor>;
  readonly #audit: RefOf<typeof auditActor>;
  #loaded: PolicyKind = { kind: 'denied', reason: 'the policy has not been read yet' };
  #shared: string | null | undefined | typeof UNREAD;
  #generation = 1;
  readonly #changes: FileChanges | undefined;
  #problem: string | undefined;
  #denials = 0;
  #isAuditing = true;
  #auditProbe: TimerHandle | undefined;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  /** Denies everything until `begin`. */
  constructor(system: ActorSystem, options: NodePolicyOptions) {
    this.#system = system;
    this.#options = options;
    this.#file = policyFileOf({ policyFile: options.file, dataDir: options.dataDir });
    this.#changes = this.#file === undefined ? undefined : new FileChanges(this.#file);
    const tree = treeOf(system);
    this.#policy = tree.start('services', 'policy', policyActor, () => this.#current());
    const onDenied = (count: number, code: string): void => {
      this.#denials += count;
      options.onDenied(count, code);
    };
    const onWritten = (isWritten: boolean): void => this.#setAuditWritable(isWritten);
    const { journal, replication } = options;
    this.#audit = tree.start('services', 'audit', auditActor, {
      journal,
      replication,
      onDenied,
      onWritten,
      hashesKeysOf: options.hashesKeysOf,
    });
    const ownTerms = approvalTerms(this.#file === undefined ? undefined : dirname(this.#file));
    this.approvalTerms = async () => {
      const text = options.config?.document('approvers');
      return text === undefined ? ownTerms() : approversIn(text ?? 'approvers: []', 'approvers');
    };
    const parts = {
      node: system.node,
      journal,
      replication,
      terms: this.approvalTerms,
      nowMs: () => Math.floor(system.clock.wallMs()),
      onEvent: (event: ApprovalEvent) => {
        this.#record(event.type, auditedOf(event));
        options.onApproval(event);
      },
    };
    const approvals = tree.start('services', 'approvals', approvalActor, parts);
    this.refs = {
      policy: this.#policy,
      audit: this.#audit,
      approvals,
      ...(replication && { isReplicated: true }),
    };
    this.approvals = approvalsOf(system, approvals);
  }

  /** Reads the file. If it is unreadable or invalid, everything is denied. */
  async begin(): Promise<void> {
    // Later polls compare the file with its state now.
    this.#changes?.hasChanged();
    await this.#useOwnFile();
    this.#schedulePoll();
  }

  /** Denies everything, until `follow` is called. */
  async awaitCluster(): Promise<void> {
    if (this.#shared === UNREAD) return;
    this.#shared = UNREAD;
    await this.#install({
      kind: 'denied',
      reason: "the cluster's policy has not been read yet",
      isOutage: true,
    });
  }

  /** Installs the cluster's policy: null if it has none, undefined to use the node's own file. */
  async follow(text: string | null | undefined): Promise<void> {
    if (text === this.#shared) return;
    this.#shared = text;
    if (text === undefined) return this.#useOwnFile();
    if (text === null) return this.#install({ kind: 'grants' });
    const file = this.#file ?? POLICY_FILE;
    const read = policyIn(text, file);
    return read.ok ? this.#load(read.value, file) : this.#refuse(read.error);
  }

  async #useOwnFile(): Promise<void> {
    const file = this.#file;
    const exists = file !== undefined && fileStamp(file) !== undefined;
    const isWanted = exists || this.#options.file !== undefined;
    if (file === undefined || !isWanted) await this.#install({ kind: 'grants' });
    else await this.#read(file);
  }

  /** The arguments by which the skill pool reaches the policy. */
  get poolArgs(): Pick<SkillPoolArgs, 'policy' | 'policyGeneration'> {
    return { policy: this.refs, policyGeneration: () => this.#generation };
  }

  /**
   * Whether a policy file is in effect. A run without grants is then limited by that file alone.
   */
  get hasFile(): boolean {
    return this.#loaded.kind === 'file';
  }

  get inForce(): PolicyKind {
    return this.#loaded;
  }

  /** Why the node allows nothing at present, whatever its policy says. */
  get auditProblem(): string | undefined {
    return this.#isAuditing ? undefined : 'the audit log cannot be written';
  }

  get status(): PolicyStatus {
    const source = this.#loaded.kind === 'file' ? this.#loaded.set : undefined;
    return {
      decidedBy: this.inForce.kind,
      file: this.#loaded.kind === 'grants' ? null : (this.#file ?? null),
      ceiling: this.#options.ceiling ?? null,
      hash: source?.hash ?? null,
      policies: source?.policies.filter(({ line }) => line !== undefined).length ?? 0,
      problem: this.#problem ?? null,
      denials: this.#denials,
    };
  }

  get warnings(): string[] {
    if (this.#problem === undefined || this.inForce.kind === 'denied') return [];
    const what = 'the previous policy stays in effect until the file is fixed or the node restarts';
    return [`${what}: ${this.#problem}`.slice(0, 1_000)];
  }

  get view(): PolicyView {
    const policies = this.#loaded.kind === 'file' ? this.#loaded.set.policies : [];
    const list = policies.map(({ text: _, ...rest }) => rest);
    return { ...this.status, list, text: policies.map(({ text }) => text).join('\n') };
  }

  /**
   * Authorises an HTTP API request and writes the decision to the audit log. Fails with
   * POLICY_DENIED.
   */
  permit({ operation, by, tenant, on, ...attributes }: ApiCall): Promise<Result<Decision>> {
    const request = {
      action: 'api.call',
      resource: { type: 'Operation', id: operation },
      by,
      tenant,
      attributes,
    };
    const isListable = operation === 'askActor';
    const options = { policyGeneration: this.#generation, toldOf: on, isListable };
    return authorizeOperator(this.#system, this.refs, request, options);
  }

  /**
   * Authorises sending a call to a peer cluster and writes the decision to the audit log. Fails
   * with POLICY_DENIED.
   */
  readonly permitForward = (skill: string, { peer, tenant, trace }: Forward) => {
    const what = { action: 'peer.forward', resource: { type: 'Peer', id: peer }, attributes: {} };
    const options = { policyGeneration: this.#generation, toldOf: trace.correlationId };
    return authorizeOperator(this.#system, this.refs, { ...what, by: skill, tenant }, options);
  };

  /** Reloads the file if it has changed and has been stable since the previous poll. */
  async look(): Promise<void> {
    const file = this.#file;
    if (file !== undefined && this.#changes?.hasChangedAndSettled()) await this.#read(file);
  }

  async #read(file: string): Promise<void> {
    // A node that follows the cluster's policy needs no file.
    if (this.#shared !== undefined && fileStamp(file) === undefined) {
      this.#problem = undefined;
      return;
    }
    const read = await readPolicyFile(file);
    if (!read.ok) return this.#refuse(read.error);
    this.#problem = undefined;
    if (this.#shared === undefined) await this.#load(read.value, file);
  }

  async #load(set: PolicySource, file: string): Promise<void> {
    if (this.#loaded.kind === 'file' && this.#loaded.set.hash === set.hash) return;
    await this.#install({ kind: 'file', set });
    const { hash, policies } = this.status;
    this.#system.log.info('policy loaded', { file, hash, policies });
    this.#record('policy.loaded', { file, hash, policies });
  }

  /**
   * The policy and its generation change together, so a call of the new generation always finds it.
   */
  async #install(next: PolicyKind): Promise<void> {
    this.#loaded = next;
    this.#generation++;
    await this.#system.ask(this.#policy, 'install', this.#current());
  }

  #current(): PolicyInForce {
    const reason = this.auditProblem;
    const policy: PolicyKind =
      reason === undefined ? this.#loaded : { kind: 'denied', reason, isOutage: true };
    return { ...policy, generation: this.#generation };
  }

  /** Allows nothing while the audit log is not writable, because no effect may go unrecorded. */
  #setAuditWritable(isWritten: boolean): void {
    if (isWritten !== this.#isAuditing) {
      this.#isAuditing = isWritten;
      void this.#install(this.#loaded);
    }
    if (isWritten || this.#isClosed) return;
    this.#auditProbe ??= this.#system.timers.after(POLL_MS, () => {
      this.#auditProbe = undefined;
      this.#record('audit.resumed', null);
    });
  }

  /** Returns where a partition delivers the audit records that its writes carry. */
  auditSink(nodeLog: NodeLog | undefined): AuditSink {
    return new NodeAuditSink({ system: this.#system, audit: this.#audit, nodeLog });
  }

  /** Must be called before the audit actor stops. */
  flushAudit(): void {
    flushAudit(this.#system, this.refs);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedulePoll(): void {
    if (this.#file === undefined || this.#isClosed) return;
    const delayMs = this.#changes?.isSettling ? SETTLE_MS : POLL_MS;
    this.#timer = this.#system.timers.after(delayMs, () => {
      void this.look().finally(() => this.#schedulePoll());
    });
  }

  #refuse(error: SkeinError): void {
    const { message } = error;
    this.#problem = message;
    const isDenied = this.#loaded.kind === 'denied';
    const what = isDenied ? 'everything is denied' : 'the previous policy stays in effect';
    this.#system.log.error(`policy refused: ${what}`, { error: message });
    this.#record('policy.refused', { file: this.#file ?? '', reason: message, what });
    // Any caller may see this reason, so it does not reveal the content of the file.
    const reason = "the node's policy file is invalid; run `skein status` for details";
    if (isDenied) void this.#install({ kind: 'denied', reason });
  }

  #record(type: string, body: Json): void {
    this.#system.tell(this.#audit, 'event', { type, body });
  }
}

/** The audit log holds only the hash of the arguments. The approval itself holds the arguments. */
function auditedOf({ type, body }: ApprovalEvent): Json {
  if (type !== 'approval.requested') return body as unknown as Json;
  const { args: _, request, ...facts } = body;
  const { principal, resource } = request;
  return { ...facts, principal: { ...principal }, resource: { ...resource } };
}

/** Creates the policy of a node from its options. */
export const openNodePolicy = (
  system: ActorSystem,
  { policyFile: file, policy, dataDir }: Pick<NodeOptions, 'policyFile' | 'policy' | 'dataDir'>,
  {
    journal,
    replication,
    config,
    hashesKeysOf,
  }: Pick<NodePolicyOptions, 'hashesKeysOf' | 'journal' | 'replication' | 'config'>,
  meter: Meter | undefined,
  onApproval: NodePolicyOptions['onApproval'],
): NodePolicy => {
  const onDenied = meter ? countDenials(meter) : () => undefined;
  const ceiling = policy?.name;
  return new NodePolicy(system, {
    file,
    ceiling,
    dataDir,
    journal,
    replication,
    hashesKeysOf,
    config,
    onDenied,
    onApproval,
  });
};

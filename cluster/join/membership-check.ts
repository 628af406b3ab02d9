/** Checks, at startup and from then on, that a data directory belongs to the cluster on its NATS, and has its data key. */
import {
  BUCKETS,
  cleanupIntervalOf,
  type Ports,
  type Result,
  resultOf,
  type SharedState,
  sleep,
  success,
  type TimerHandle,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { keyText } from '../../transport/index.ts';
import { KeyHolder, NO_DATA_KEY, type Standing } from '../data-key/key-holder.ts';
import { fetchList } from '../member-lists.ts';
import { type Credentials, writeCredentials } from './admission-file.ts';
import { type BucketAccess, connectToBucket, connectToExisting } from './bucket-connection.ts';
import { claimCluster, notAMember, OTHER_CLUSTER, readClusterRecord } from './cluster-record.ts';
import { memberListsOf } from './invitation.ts';
import {
  type ClusterKeys,
  type JoinSecretSource,
  type JoinSecrets,
  readJoinSecret,
  SlotKey,
} from './join-secret.ts';
import { Admission, admissionKeyOf } from './join-secret-documents.ts';
import type { MembershipReport } from './membership-report.ts';
import { removeStoppedMembers } from './stopped-members.ts';

export interface MembershipCheckParts {
  readonly dataDir: string;
  readonly bucket: BucketAccess;
  /** The directory's public key. */
  readonly self: string;
  readonly keySeed: Uint8Array;
  /** Whether the directory has joined only now. */
  readonly isNew: boolean;
  readonly clusterSecret: string;
  /** Set if the directory joined with a join secret. */
  readonly credentials: Credentials | undefined;
  readonly source: JoinSecretSource;
  /** Whether the directory runs the nats-server, which makes it the authority on its cluster. */
  readonly ownsServer: boolean;
  /** When it redeemed an invitation, if it did. */
  readonly invited: 'now' | 'earlier' | undefined;
  /** How long other members may be stopped before they are removed. Default: 30 days. */
  readonly keepMembersMs?: number | undefined;
  readonly ports: Ports;
  readonly onReport: (report: MembershipReport) => void;
}

/** What the configured join secret unlocks, or why it does not. */
interface OpenedSlot {
  readonly slot?: { readonly key: SlotKey; readonly keys: ClusterKeys };
  readonly warning?: string;
}

const CHECK_MS = 2_000;
const KEEP_MEMBERS_MS = 30 * 86_400_000;
/** A member starts without JetStream after this long, and is checked once that is back. */
const START_MS = 5_000;
/** The member that has admitted a directory passes it the data key with its next check. */
const KEY_WAITS = 8;
const REMOVED =
  'it has been removed from the cluster. Start it with the current join secret to add it again';
const EVICTED =
  'no other member lists its key any more. Start it with the join secret or a new invitation (--join)';
const STALE_SECRET =
  'the cluster does not accept the configured join secret, so this node could not rejoin with an empty disk';

/** Repeats the check, and restores the cluster's record and roster if NATS has lost them. */
export class MembershipCheck {
  readonly #parts: MembershipCheckParts;
  #state: SharedState | undefined;
  #holder: KeyHolder | undefined;
  #hasStarted = false;
  #credentials: Credentials | undefined;
  /** The key of the configured join secret, which is slow to derive. */
  #derived: { readonly from: string; readonly key: SlotKey } | undefined;
  /** An inviter publishes its list only some time after it has admitted a guest. */
  #wasListed: boolean;
  #stopped: ReadonlySet<string> = new Set();
  #cleanedAtMs: number;
  #lastReport: MembershipReport = {};
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: MembershipCheckParts) {
    this.#parts = parts;
    this.#credentials = parts.credentials;
    this.#cleanedAtMs = parts.ports.clock.monotonicMs();
    this.#wasListed = parts.invited === 'earlier';
  }

  /** Fails with NOT_A_MEMBER. */
  async start(): Promise<Result<void>> {
    const { ports, bucket } = this.#parts;
    await within(ports.timers, START_MS, this.#check());
    for (let waits = 0; waits < KEY_WAITS && this.#lastReport.refusal === NO_DATA_KEY; waits++)
      await sleep(ports.timers, CHECK_MS);
    this.#hasStarted = true;
    const { refusal } = this.#lastReport;
    return refusal === undefined ? success(undefined) : notAMember(bucket.cluster, refusal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#holder?.close();
    await this.#state?.close();
  }

  /** While JetStream is unavailable, the last report stands. */
  async #check(): Promise<void> {
    const judged = await resultOf(() => this.#judge());
    if (this.#isClosed) return this.close();
    this.#timer = this.#parts.ports.timers.after(CHECK_MS, () => void this.#check());
    if (judged.ok) return this.#report(judged.value);
    const { code, message } = judged.error;
    if (code === 'NOT_A_MEMBER') this.#report({ refusal: OTHER_CLUSTER });
    if (code === 'FILE_UNREADABLE' || code === 'FILE_UNWRITABLE')
      this.#report({ warning: message });
  }

  #report(report: MembershipReport): void {
    const { bucket, onReport } = this.#parts;
    const { refusal, warning } = report;
    if (refusal === this.#lastReport.refusal && warning === this.#lastReport.warning) return;
    this.#lastReport = report;
    if (refusal && (this.#hasStarted || refusal !== NO_DATA_KEY))
      bucket.log.error('node is not a member of its cluster', { reason: refusal });
    if (warning) bucket.log.warn(warning);
    onReport(report);
  }

  async #judge(): Promise<MembershipReport> {
    const { bucket, clusterSecret, ownsServer, invited } = this.#parts;
    this.#state ??= valueIn(await connectToBucket(bucket));
    const state = this.#state;
    if (this.#credentials) return this.#judgeByRoster(state, this.#credentials);
    if (!(await claimCluster(state, clusterSecret, ownsServer))) return { refusal: OTHER_CLUSTER };
    const isListed = invited === undefined || ownsServer || (await this.#isListed(state));
    this.#wasListed ||= isListed === true;
    const isMember = isListed !== false || !this.#wasListed;
    const admissionKey = (await readClusterRecord(state))?.joinSecrets?.by;
    const { refusal } = await this.#syncKeys(state, { isMember, admissionKey });
    return { refusal: isMember ? refusal : EVICTED };
  }

  async #syncKeys(state: SharedState, standing: Omit<Standing, 'mayHaveWritten'>) {
    this.#holder ??= new KeyHolder({ ...this.#parts, state });
    const mayHaveWritten = this.#hasStarted || !this.#parts.isNew;
    const refusal = await this.#holder.sync({ ...standing, mayHaveWritten });
    return { refusal, keys: this.#holder.keys };
  }

  async #judgeByRoster(state: SharedState, { keys, seen }: Credentials): Promise<MembershipReport> {
    const { bucket, dataDir, self, ports } = this.#parts;
    const admission = new Admission({ cluster: bucket.cluster, state, keys, seen, ports });
    const secrets = await admission.secrets();
    const roster = await admission.roster();
    this.#credentials = { keys, seen: admission.seen };
    if (JSON.stringify(admission.seen) !== JSON.stringify(seen) && !this.#isClosed) {
      const written = writeCredentials(dataDir, this.#credentials);
      if (!written.ok) bucket.log.error('roster could not be saved', { error: written.error });
    }
    const admissionKey = keyText(admissionKeyOf(keys).publicKey);
    if (!roster.some(({ key }) => key === self)) {
      await this.#syncKeys(state, { isMember: false });
      return { refusal: REMOVED };
    }
    const { warning, slot } = await this.#openSlot(secrets);
    const unlocked = slot?.keys.dataKeys ?? [];
    const held = await this.#syncKeys(state, { isMember: true, admissionKey, unlocked });
    if (held.refusal) return { refusal: held.refusal };
    if (slot && unlocked.length < held.keys.length)
      await admission.storeDataKeys(slot.key, held.keys);
    await this.#removeStopped(state, admission, admissionKey);
    return { warning };
  }

  async #removeStopped(members: SharedState, admission: Admission, roster: string): Promise<void> {
    const { bucket, self, ports, keepMembersMs: keepMs = KEEP_MEMBERS_MS } = this.#parts;
    if (ports.clock.monotonicMs() - this.#cleanedAtMs < cleanupIntervalOf(keepMs)) return;
    this.#cleanedAtMs = ports.clock.monotonicMs();
    const { cluster, log } = bucket;
    await using opened = new AsyncDisposableStack();
    const open = async (name: string): Promise<SharedState | undefined> => {
      const state = await connectToExisting(bucket, name);
      // Earlier releases created a bucket only at its first use.
      if (!state.ok && state.error.code === 'ARGUMENT_INVALID') return undefined;
      return opened.adopt(valueIn(state), ({ close }) => close());
    };
    const [runs, actors] = [await open(BUCKETS.runs), await open(BUCKETS.actors)];
    if (!runs) return;
    const parts = {
      cluster,
      log,
      ownKeys: [self, roster],
      actors,
      members,
      runs,
      admission,
      keepMs,
    };
    this.#stopped = await removeStoppedMembers(
      { ...parts, nowMs: ports.clock.wallMs() },
      this.#stopped,
    );
  }

  /** Reads the file each time, because an orchestrator updates a mounted secret in place. */
  async #openSlot(secrets: JoinSecrets): Promise<OpenedSlot> {
    const { source, ports } = this.#parts;
    const configured = readJoinSecret(source);
    if (!configured.ok)
      return { warning: `the join secret cannot be read: ${configured.error.message}` };
    const from = configured.value;
    if (from === undefined) return {};
    if (this.#derived?.from !== from)
      this.#derived = { from, key: await SlotKey.derive(from, secrets.salt, ports.random) };
    const { key } = this.#derived;
    const keys = key.open(secrets, ports.clock.wallMs());
    return keys ? { slot: { key, keys } } : { warning: STALE_SECRET };
  }

  /**
   * Returns whether a group that the directory trusts lists it. Returns undefined if it trusts
   * none, or a list is missing.
   */
  async #isListed(state: SharedState): Promise<boolean | undefined> {
    const { bucket, dataDir, self } = this.#parts;
    const { own, all } = memberListsOf(dataDir);
    const groups = new Set(
      [...own, ...all].flatMap(({ kind, key }) => (kind === 'group' && key !== self ? key : [])),
    );
    let isComplete = groups.size > 0;
    for (const group of groups) {
      const lines = await fetchList(state, bucket.cluster, group);
      if (lines?.some(({ key }) => key === self)) return true;
      isComplete &&= lines !== undefined;
      for (const { kind, key } of lines ?? []) if (kind === 'group') groups.add(key);
    }
    return isComplete ? false : undefined;
  }
}

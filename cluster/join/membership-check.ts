/** Checks, at startup and from then on, that a data directory belongs to the cluster on its NATS. */
import {
  BUCKETS,
  cleanupIntervalOf,
  type Ports,
  type Result,
  resultOf,
  type SharedState,
  success,
  type TimerHandle,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { keyText } from '../../transport/index.ts';
import { fetchList } from '../member-lists.ts';
import { type Credentials, writeCredentials } from './admission-file.ts';
import { type BucketAccess, connectToBucket, connectToExisting } from './bucket-connection.ts';
import { claimCluster, notAMember, OTHER_CLUSTER } from './cluster-record.ts';
import { memberListsOf } from './invitation.ts';
import { type JoinSecretSource, type JoinSecrets, readJoinSecret, SlotKey } from './join-secret.ts';
import { Admission, admissionKeyOf } from './join-secret-documents.ts';
import type { MembershipReport } from './membership-report.ts';
import { removeStoppedMembers } from './stopped-members.ts';

export interface MembershipCheckParts {
  readonly dataDir: string;
  readonly bucket: BucketAccess;
  /** The directory's public key. */
  readonly self: string;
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

const CHECK_MS = 2_000;
const KEEP_MEMBERS_MS = 30 * 86_400_000;
/** A member starts without JetStream after this long, and is checked once that is back. */
const START_MS = 5_000;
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
  #credentials: Credentials | undefined;
  /** The key of the configured join secret, which is slow to derive. */
  #derived: { readonly from: string; readonly key: SlotKey } | undefined;
  /** An inviter publishes its list only some time after it has admitted a guest. */
  #wasListed: boolean;
  #stopped: ReadonlySet<string> = new Set();
  #cleanedAtMs: number;
  #lastReport = '{}';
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
    const report = await within(ports.timers, START_MS, this.#check());
    const refusal = report === 'late' ? undefined : report?.refusal;
    return refusal === undefined ? success(undefined) : notAMember(bucket.cluster, refusal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#state?.close();
  }

  /** While JetStream is unavailable, the last report stands. */
  async #check(): Promise<MembershipReport | undefined> {
    const judged = await resultOf(() => this.#judge());
    if (this.#isClosed) {
      await this.#state?.close();
      return undefined;
    }
    this.#timer = this.#parts.ports.timers.after(CHECK_MS, () => void this.#check());
    if (judged.ok) return this.#report(judged.value);
    if (judged.error.code === 'NOT_A_MEMBER') return this.#report({ refusal: OTHER_CLUSTER });
    return undefined;
  }

  #report(report: MembershipReport): MembershipReport {
    const { bucket, onReport } = this.#parts;
    const text = JSON.stringify(report);
    if (text === this.#lastReport) return report;
    this.#lastReport = text;
    const { refusal, warning } = report;
    if (refusal) bucket.log.error('node is not a member of its cluster', { reason: refusal });
    if (warning) bucket.log.warn(warning);
    onReport(report);
    return report;
  }

  async #judge(): Promise<MembershipReport> {
    const { bucket, clusterSecret, ownsServer, invited } = this.#parts;
    this.#state ??= valueIn(await connectToBucket(bucket));
    const state = this.#state;
    if (this.#credentials) return this.#judgeByRoster(state, this.#credentials);
    if (!(await claimCluster(state, clusterSecret, ownsServer))) return { refusal: OTHER_CLUSTER };
    if (invited === undefined || ownsServer) return {};
    const isListed = await this.#isListed(state);
    this.#wasListed ||= isListed === true;
    return isListed === false && this.#wasListed ? { refusal: EVICTED } : {};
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
    if (!roster.some(({ key }) => key === self)) return { refusal: REMOVED };
    await this.#removeStopped(state, admission, keyText(admissionKeyOf(keys).publicKey));
    return { warning: await this.#secretProblem(secrets) };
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
  async #secretProblem(secrets: JoinSecrets): Promise<string | undefined> {
    const { source, ports } = this.#parts;
    const configured = readJoinSecret(source);
    if (!configured.ok) return `the join secret cannot be read: ${configured.error.message}`;
    const from = configured.value;
    if (from === undefined) return undefined;
    if (this.#derived?.from !== from)
      this.#derived = { from, key: await SlotKey.derive(from, secrets.salt, ports.random) };
    return this.#derived.key.open(secrets, ports.clock.wallMs()) ? undefined : STALE_SECRET;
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

/**
 * Manages the cluster membership of one data directory: its member list files, list exchange with
 * other groups, and invitations.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import {
  BUCKETS,
  failure,
  type Log,
  type Ports,
  type Result,
  reasonOf,
  type SharedState,
  type SkeinError,
  sleep,
  success,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { FileChanges, fingerprintOf } from '../../host/index.ts';
import { openJetStreamState, writeFileDurably } from '../../store/index.ts';
import {
  dialNats,
  isMember,
  keyText,
  MEMBERS_MAX,
  type MemberLine,
  type Nats,
  type NatsAccess,
  type NatsOptions,
  nodeKeyOf,
  openMemberList,
  parseKeyText,
  parseMemberList,
  RefusedPackets,
  readMemberFile,
  SEED_BYTES,
  withoutPassword,
  writeMemberLine,
  writeMemberLines,
} from '../../transport/index.ts';
import { MemberLists, membersBy } from '../member-lists.ts';
import { readClusterJson } from './cluster-state.ts';
import {
  ALL_MEMBERS,
  changeList,
  type Invitation,
  invite,
  memberListsOf,
  OWN_HEAD,
  OWN_LIST,
} from './invitation.ts';
import type { Applicant, ReadJoinGuard } from './join-guard.ts';
import { JoinListener, redeemInvitation } from './join-handshake.ts';

/**
 * The header of the generated `members` file. `skein nuke` recognises existing files by it, so it
 * must not change.
 */
export const ALL_HEAD =
  '# Everybody who is let into the cluster. Skein writes this; what you want to change is in member-keys.';
const POLL_MS = 500;
const RETRY_MS = 1_000;
/** The longest that startup waits for other groups' lists. */
const FIRST_READ_MS = 10_000;

export interface ClusterMembersOptions {
  readonly dataDir: string;
  readonly cluster: string;
  /** The secret key seed of the group, or of a standalone node. */
  readonly keySeed: Uint8Array;
  /** The number of JetStream replicas of the shared state. */
  readonly replicas?: number;
  readonly readGuard: ReadJoinGuard;
  readonly ports: Ports;
  readonly log: Log;
}

/** Keeps a data directory's member lists up to date, and issues and redeems invitations. */
export class ClusterMembers {
  readonly #options: ClusterMembersOptions;
  readonly #refused: RefusedPackets;
  /** The local group's list. */
  #own: readonly MemberLine[] = [];
  readonly #ownChanges: FileChanges;
  #ownState: 'unread' | 'loaded' | 'unreadable' = 'unread';
  /** The members and invitations from all trusted lists. */
  #all: readonly MemberLine[] = [];
  /** The contents of the `members` file as last written. */
  #lastWritten = '';
  readonly #joinListener: JoinListener;
  #lists: MemberLists | undefined;
  #versions: ReadonlyMap<string, number> = new Map();
  readonly #opened: (() => Promise<void>)[] = [];
  #isClosed = false;
  #pollTimer: TimerHandle | undefined;
  #onChange: (allowed: readonly MemberLine[]) => void = () => undefined;
  #reportedAllowed = '';
  #reportedSeats = 0;
  /** The refusals already recorded, since a joining node repeats its request. */
  readonly #recordedRefusals = new Set<string>();

  /**
   * Loads the local list and adds the group's `nodes` to it. Fails with FILE_UNREADABLE,
   * FILE_UNWRITABLE or CONFIG_INVALID.
   */
  static open(
    options: ClusterMembersOptions,
    nodes: readonly Pick<MemberLine, 'key' | 'name'>[],
  ): Result<ClusterMembers> {
    const members = new ClusterMembers(options);
    const file = members.#ownFile;
    const list = fs.existsSync(file) ? openMemberList(file) : success({ lines: [], wrong: [] });
    if (!list.ok) return list;
    members.#own = list.value.lines;
    const enlisted = members.enlist(nodes);
    if (!enlisted.ok) return enlisted;
    members.#versions = listVersionsIn(members.file);
    members.#all = membersBy(members.#own, () => undefined);
    const written = members.#writeMembersFile();
    return written.ok ? success(members) : written;
  }

  private constructor(options: ClusterMembersOptions) {
    this.#options = options;
    this.#ownChanges = new FileChanges(this.#ownFile);
    const { ports, log } = options;
    const what = 'unauthenticated member lists';
    this.#refused = new RefusedPackets({ timers: ports.timers, log, what });
    this.#joinListener = new JoinListener({
      cluster: options.cluster,
      keySeed: options.keySeed,
      ports,
      own: () => this.#own,
      secret: () => {
        const place = readClusterJson(options.dataDir);
        return place.ok ? place.value?.secret : undefined;
      },
      admit: (invitation, guest) => this.#admit(invitation, guest),
    });
  }

  /** The path of the generated file that lists all members. */
  get file(): string {
    return join(this.#options.dataDir, ALL_MEMBERS);
  }

  /**
   * Returns the keys that may connect to NATS, without duplicates: the group itself, all members
   * and unexpired invitations.
   */
  allowed(): readonly MemberLine[] {
    const { keySeed, cluster, ports } = this.#options;
    const self = keyText(nodeKeyOf(keySeed).publicKey);
    const nowMs = ports.clock.wallMs();
    const lines: readonly MemberLine[] = [
      { kind: 'group', key: self, name: cluster },
      ...this.#own,
      ...this.#joinListener.used(),
      ...this.#all,
    ];
    const byKey = new Map<string, MemberLine>();
    for (const line of lines)
      if (!byKey.has(line.key) && (isMember(line) || (line.untilMs ?? 0) > nowMs))
        byKey.set(line.key, line);
    return [...byKey.values()];
  }

  /** Sets the listener for changes of `allowed`. It is called at most twice a second. */
  onChange(tell: (allowed: readonly MemberLine[]) => void): void {
    this.#onChange = tell;
  }

  /** Adds nodes to the local list. Fails with FILE_UNWRITABLE. */
  enlist(nodes: readonly Pick<MemberLine, 'key' | 'name'>[]): Result<void> {
    const known = new Set(this.#own.map(({ key }) => key));
    const lacking = nodes.filter(({ key }) => !known.has(key));
    return this.#add(lacking.map((node) => ({ kind: 'node', ...node })));
  }

  /**
   * Starts exchanging lists with the cluster's other groups. Resolves once the existing lists are
   * read, or after 10 s. With `isPatient` it waits indefinitely for NATS. Fails with NATS_FAILED or
   * NATS_CREDENTIALS_UNUSABLE.
   */
  async follow(access: NatsAccess, isPatient: boolean): Promise<Result<void>> {
    const { keySeed, ports, log } = this.#options;
    const connectOptions = { ...access, log, keySeed, isSecond: true };
    const nats = await this.#dial({ ...connectOptions, name: 'members' }, isPatient);
    if (!nats.ok) return nats;
    this.#opened.push(nats.value.close);
    const joinConnection = await dialNats({ ...connectOptions, name: 'door', isPatient });
    if (!joinConnection.ok) return joinConnection;
    this.#opened.push(joinConnection.value.close);
    this.#joinListener.open(joinConnection.value);
    await within(ports.timers, FIRST_READ_MS, this.#exchange(nats.value));
    this.#poll();
    return success(undefined);
  }

  /** Connects to NATS. With `isPatient` it retries, and logs each new reason for waiting once. */
  async #dial(options: NatsOptions, isPatient: boolean, told = ''): Promise<Result<Nats>> {
    const { ports, log } = this.#options;
    const nats = await dialNats(options);
    if (nats.ok || !isPatient) return nats;
    const why = isAuthFailure(nats.error)
      ? 'NATS rejected this node because it is not a cluster member; waiting to be admitted (or restart it with a new invitation: --join)'
      : "waiting for the cluster's NATS server";
    if (why !== told) log.warn(why, { nats: withoutPassword(options.url) });
    await sleep(ports.timers, RETRY_MS);
    return this.#dial(options, isPatient, why);
  }

  /** Retries until it succeeds, because a server with a full disk may accept the list later. */
  async #exchange(nats: Nats, attempt = 1): Promise<void> {
    const { cluster, keySeed, ports, log } = this.#options;
    const state = await this.#openState(nats);
    if (this.#isClosed) return;
    if (!state.ok) {
      // JetStream is briefly unavailable while the server reloads its users.
      const tell = attempt === 1 ? log.debug : log.warn;
      tell('member lists cannot be exchanged yet; retrying', { error: state.error });
      await sleep(ports.timers, RETRY_MS);
      return this.#exchange(nats, attempt + 1);
    }
    this.#opened.push(state.value.close);
    const lists = MemberLists.start({
      cluster,
      state: state.value,
      log,
      clock: ports.clock,
      timers: ports.timers,
      key: nodeKeyOf(keySeed),
      own: () => [...this.#own, ...this.#joinListener.used()],
      onMembers: (members) => {
        this.#all = members;
        this.#logSeatShortage();
      },
      seen: this.#versions,
      refused: this.#refused,
    });
    if (!lists.ok) return;
    this.#lists = lists.value;
    await lists.value.firstRead();
  }

  /**
   * Creates an invitation for another group or node. Fails with ARGUMENT_INVALID or
   * FILE_UNWRITABLE.
   */
  invite(name: string, nats: string): Result<string> {
    const { dataDir, cluster, keySeed, ports, readGuard } = this.#options;
    const by = keyText(nodeKeyOf(keySeed).publicKey);
    return invite({ dataDir, cluster, by, nats, name, ports, readGuard });
  }

  /**
   * Redeems an invitation and returns the cluster secret. Fails with INVITATION_REFUSED,
   * NATS_FAILED or FILE_UNWRITABLE.
   */
  async join(
    { by, from, seed, name, cluster, asks }: Invitation,
    access: NatsAccess,
    { nodes, sharesDevice }: { readonly nodes: number; readonly sharesDevice: boolean },
  ): Promise<Result<string>> {
    if (asks === 'device' && !sharesDevice) {
      const reason = `cluster ${cluster} limits nodes per machine and network, and requires salted hashes of both; nothing was sent (pass --share-device to agree)`;
      return failure('INVITATION_REFUSED', { reason });
    }
    const place = asks === 'device' ? fingerprintOf(`${cluster} ${by}`) : undefined;
    const told = asks && { seats: nodes, place };
    const { keySeed, ports, log } = this.#options;
    const invitation = parseKeyText(seed) ?? new Uint8Array(SEED_BYTES);
    const guest = { keySeed: invitation, name: 'guest', log, isSecond: true };
    const nats = await dialNats({ ...access, ...guest });
    if (!nats.ok) return isAuthFailure(nats.error) ? invitationRejected(access) : nats;
    const invited = { cluster, invitation, by, keySeed, name, told, nats: nats.value, ports };
    const joined = await redeemInvitation(invited);
    await nats.value.close();
    if (!joined.ok) return joined;
    const isKnown = this.#own.some(({ key }) => key === by);
    const added = this.#add(isKnown ? [] : [{ kind: 'group', key: by, name: from }]);
    return added.ok ? joined : added;
  }

  async close(): Promise<void> {
    this.#pollTimer?.cancel();
    this.#lists?.close();
    this.#isClosed = true;
    for (const close of this.#opened.reverse()) await close();
  }

  get #ownFile(): string {
    return join(this.#options.dataDir, OWN_LIST);
  }

  /**
   * Logs an error if the group has more nodes than seats, because NATS gives the extra nodes no
   * reason for rejecting them.
   */
  #logSeatShortage(): void {
    const { keySeed, log } = this.#options;
    const self = keyText(nodeKeyOf(keySeed).publicKey);
    const nodes = this.#own.filter(({ kind }) => kind === 'node').length;
    const { seats = nodes } = this.#all.find(({ key }) => key === self) ?? {};
    if (seats < nodes && seats !== this.#reportedSeats)
      log.error(
        'group has more nodes than seats in its cluster; the extra nodes are not admitted',
        {
          seats,
          nodes,
        },
      );
    this.#reportedSeats = seats;
  }

  /**
   * Returns why the join guard refuses an applicant, or undefined if it accepts or there is no
   * guard. A refusal does not consume the invitation.
   */
  #refusalOf(invitation: MemberLine, applicant: Applicant): string | undefined {
    const { dataDir, log, readGuard } = this.#options;
    const guard = readGuard(dataDir);
    if (!guard.ok)
      log.error('admission rules cannot be read; refusing all joins', {
        reason: guard.error.message,
      });
    if (!guard.ok) return OPERATOR_PROBLEM;
    if (!guard.value) return undefined;
    // Reread the list, so that a group admitted a moment ago is counted.
    const members = { own: memberListsOf(dataDir).own, all: this.#all };
    const refusal = guard.value.judge(applicant, members);
    const told = `${invitation.key} ${refusal?.rule}`;
    if (refusal && this.#recordedRefusals.has(told)) return refusal.reason;
    if (refusal) log.warn('join request refused', { name: invitation.name, ...refusal });
    if (this.#recordedRefusals.size > MEMBERS_MAX) this.#recordedRefusals.clear();
    this.#recordedRefusals.add(told);
    const written = guard.value.record(applicant, refusal, members);
    return refusal?.reason ?? (written.ok ? undefined : OPERATOR_PROBLEM);
  }

  /** Consumes the invitation by replacing its line with that of the joining group. */
  #admit(invitation: MemberLine, applicant: Applicant): boolean | string {
    const { log } = this.#options;
    const [{ name }, { key, seats }] = [invitation, applicant];
    if (seats !== undefined && this.#own.some((line) => line.key === key))
      return 'this data directory is already on the member list; its entry there sets its number of nodes';
    const refusal = this.#refusalOf(invitation, applicant);
    if (refusal !== undefined) return refusal;
    const guest = writeMemberLine({ kind: 'group', key, name, seats });
    const changed = changeList(this.#ownFile, (lines) =>
      lines.map((line) => (line.includes(invitation.key) ? guest : line)),
    );
    if (!changed.ok)
      log.error('joining group could not be added to the member list', { error: changed.error });
    else log.info('invitation redeemed; group admitted to the cluster', { name, key });
    // Reload only after the caller has recorded the invitation as used.
    this.#options.ports.timers.immediate(() => this.#readOwn());
    return changed.ok;
  }

  #add(lines: readonly MemberLine[]): Result<void> {
    if (lines.length === 0) return success(undefined);
    const added = changeList(this.#ownFile, (list) => [...list, ...lines.map(writeMemberLine)]);
    if (added.ok) this.#readOwn();
    return added;
  }

  /**
   * Polls the lists, so that an operator's edit applies within half a second and a burst of changes
   * is handled once.
   */
  #poll(): void {
    this.#readOwn();
    const written = this.#writeMembersFile();
    if (!written.ok)
      this.#options.log.error('members file could not be written', { error: written.error });
    const allowed = this.allowed();
    const text = allowed.map(writeMemberLine).join('\n');
    if (text !== this.#reportedAllowed) this.#onChange(allowed);
    this.#reportedAllowed = text;
    this.#pollTimer = this.#options.ports.timers.after(POLL_MS, () => this.#poll());
  }

  #readOwn(): void {
    const { log } = this.#options;
    try {
      if (this.#ownState !== 'unread' && !fs.existsSync(this.#ownFile)) {
        log.warn('member list file is missing; recreating it', { file: this.#ownFile });
        writeFileDurably(this.#ownFile, listText([OWN_HEAD, ...this.#own.map(writeMemberLine)]));
      }
      if (!this.#ownChanges.hasChanged() && this.#ownState === 'loaded') return;
      const { lines, wrong } = parseMemberList(readMemberFile(this.#ownFile));
      for (const { at, text } of wrong)
        log.error('ignoring an invalid line in the member list', { at, text });
      this.#own = lines;
      this.#ownState = 'loaded';
    } catch (thrown) {
      // Keep the previous list while the file is unreadable, so that an editing mistake evicts no
      // member.
      if (this.#ownState !== 'unreadable')
        log.error('member list could not be read', { reason: reasonOf(thrown) });
      this.#ownState = 'unreadable';
      return;
    }
    this.#lists?.changed();
  }

  /** Writes the `members` file if it has changed or is missing. Fails with FILE_UNWRITABLE. */
  #writeMembersFile(): Result<void> {
    const numbers = this.#lists?.numbers() ?? this.#versions;
    const text = listText([
      ALL_HEAD,
      // Entries from the local list come first, so they survive the limit.
      ...writeMemberLines(this.#all.filter(isMember).slice(0, MEMBERS_MAX)),
      ...Array.from(numbers, ([key, number]) => `# list ${key} ${number}`),
    ]);
    if (text === this.#lastWritten && fs.existsSync(this.file)) return success(undefined);
    try {
      writeFileDurably(this.file, text);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: this.file, reason: reasonOf(thrown) });
    }
    this.#lastWritten = text;
    return success(undefined);
  }

  #openState(nats: Nats): Promise<Result<SharedState>> {
    const { cluster, ports, log, replicas } = this.#options;
    const { timers } = ports;
    return openJetStreamState({
      nats,
      timers,
      log,
      cluster,
      name: BUCKETS.members,
      ...(replicas === undefined ? {} : { replicas }),
    });
  }
}

const OPERATOR_PROBLEM = 'the cluster cannot admit nodes until its operator fixes a problem';
const listText = (lines: readonly string[]): string => `${lines.join('\n')}\n`;

/** Reads the last seen list version of each group from the `members` file. */
function listVersionsIn(file: string): ReadonlyMap<string, number> {
  const text = fs.existsSync(file) ? readMemberFile(file) : '';
  const found = text.matchAll(/^# list (\S+) (\d+)$/gm);
  return new Map(Array.from(found, ([, key = '', number]) => [key, Number(number)]));
}

const isAuthFailure = ({ details }: SkeinError): boolean =>
  (details as { readonly layer?: string }).layer === 'credentials';
const invitationRejected = ({ url, credsFile }: NatsAccess): Result<never> =>
  failure('INVITATION_REFUSED', {
    reason: credsFile
      ? `NATS at ${withoutPassword(url)} rejected the credentials in ${credsFile}`
      : `NATS at ${withoutPassword(url)} does not recognise the invitation: it has been used or has expired, or the server requires --nats-creds`,
  });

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
import { fingerprintOf } from '../../host/index.ts';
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
import { readPlace } from './cluster-state.ts';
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
import { Door, takeInvitation } from './join-handshake.ts';

export const ALL_HEAD =
  '# Everybody who is let into the cluster. Skein writes this; what you want to change is in member-keys.';
const LOOK_MS = 500;
const RETRY_MS = 1_000;
/** A start waits no longer for the lists of others. */
const FIRST_READ_MS = 10_000;

export interface ClusterMembersOptions {
  readonly dataDir: string;
  readonly cluster: string;
  /** The secret of the key of the group, or of the node that is by itself. */
  readonly keySeed: Uint8Array;
  /** Servers that keep a copy of what is shared. */
  readonly replicas?: number;
  readonly readGuard: ReadJoinGuard;
  readonly ports: Ports;
  readonly log: Log;
}

export class ClusterMembers {
  readonly #options: ClusterMembersOptions;
  readonly #refused: RefusedPackets;
  /** The group's own list. */
  #own: readonly MemberLine[] = [];
  /** What the file of it was like when it was read. */
  #seen = '';
  /** Members and guests, by all lists. */
  #all: readonly MemberLine[] = [];
  /** As it was last written. */
  #kept = '';
  readonly #door: Door;
  #lists: MemberLists | undefined;
  #numbers: ReadonlyMap<string, number> = new Map();
  readonly #opened: (() => Promise<void>)[] = [];
  #isClosed = false;
  #looker: TimerHandle | undefined;
  #onChange: (allowed: readonly MemberLine[]) => void = () => undefined;
  #toldAllowed = '';
  #toldSeats = 0;
  /** Refusals that were counted: a guest asks several times. */
  readonly #toldOf = new Set<string>();

  /** `nodes`: those of the group, which are on its list. Failures: FILE_UNREADABLE, FILE_UNWRITABLE, CONFIG_INVALID. */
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
    members.#numbers = numbersIn(members.file);
    members.#all = membersBy(members.#own, () => undefined);
    const kept = members.#keepAll();
    return kept.ok ? success(members) : kept;
  }

  private constructor(options: ClusterMembersOptions) {
    this.#options = options;
    const { ports, log } = options;
    const what = 'lists of members that nobody may have written';
    this.#refused = new RefusedPackets({ timers: ports.timers, log, what });
    this.#door = new Door({
      ...options,
      own: () => this.#own,
      secret: () => {
        const place = readPlace(options.dataDir);
        return place.ok ? place.value?.secret : undefined;
      },
      letIn: (invitation, guest) => this.#letIn(invitation, guest),
    });
  }

  /** For those who have to know who is a member. */
  get file(): string {
    return join(this.#options.dataDir, ALL_MEMBERS);
  }

  /** Who may speak to NATS: the group itself, all members, and whoever has an invitation. Nobody twice. */
  allowed(): readonly MemberLine[] {
    const { keySeed, cluster, ports } = this.#options;
    const self = keyText(nodeKeyOf(keySeed).publicKey);
    const nowMs = ports.clock.wallMs();
    const lines: readonly MemberLine[] = [
      { kind: 'group', key: self, name: cluster },
      ...this.#own,
      ...this.#door.used(),
      ...this.#all,
    ];
    const byKey = new Map<string, MemberLine>();
    for (const line of lines)
      if (!byKey.has(line.key) && (isMember(line) || (line.untilMs ?? 0) > nowMs))
        byKey.set(line.key, line);
    return [...byKey.values()];
  }

  /** Is told whenever `allowed` has changed, at most twice a second. */
  onChange(tell: (allowed: readonly MemberLine[]) => void): void {
    this.#onChange = tell;
  }

  /** Puts nodes of the group on its list. Failure: FILE_UNWRITABLE. */
  enlist(nodes: readonly Pick<MemberLine, 'key' | 'name'>[]): Result<void> {
    const known = new Set(this.#own.map(({ key }) => key));
    const lacking = nodes.filter(({ key }) => !known.has(key));
    return this.#add(lacking.map((node) => ({ kind: 'node', ...node })));
  }

  /**
   * Exchanges lists with the other groups of the cluster from now on. Settles once those that were there are read, or after 10 s. `isPatient`:
   * waits for the server for ever.
   * Failures: NATS_FAILED, NATS_CREDENTIALS_UNUSABLE.
   */
  async follow(access: NatsAccess, isPatient: boolean): Promise<Result<void>> {
    const { keySeed, ports, log } = this.#options;
    const shown = { ...access, log, keySeed, isSecond: true };
    const nats = await this.#dial({ ...shown, name: 'members' }, isPatient);
    if (!nats.ok) return nats;
    this.#opened.push(nats.value.close);
    const door = await dialNats({ ...shown, name: 'door', isPatient });
    if (!door.ok) return door;
    this.#opened.push(door.value.close);
    this.#door.open(door.value);
    await within(ports.timers, FIRST_READ_MS, this.#exchange(nats.value));
    this.#look();
    return success(undefined);
  }

  /** `isPatient`: says why there is no way yet, and tries again. */
  async #dial(options: NatsOptions, isPatient: boolean, told = ''): Promise<Result<Nats>> {
    const { ports, log } = this.#options;
    const nats = await dialNats(options);
    if (nats.ok || !isPatient) return nats;
    const why = isStranger(nats.error)
      ? 'NATS does not let this node in: it is no member of its cluster, or none any more. It waits until it is; or start it with a new invitation: --join'
      : 'waits for the NATS of its cluster';
    if (why !== told) log.warn(why, { nats: withoutPassword(options.url) });
    await sleep(ports.timers, RETRY_MS);
    return this.#dial(options, isPatient, why);
  }

  /** Tries until it works: a server whose disk is full takes no list now, and one later. */
  async #exchange(nats: Nats, attempt = 1): Promise<void> {
    const { cluster, keySeed, ports, log } = this.#options;
    const state = await this.#openState(nats);
    if (this.#isClosed) return;
    if (!state.ok) {
      // While a server takes in its new users it has no JetStream for a moment.
      const tell = attempt === 1 ? log.debug : log.warn;
      tell('the lists of members cannot be exchanged yet; trying again', { error: state.error });
      await sleep(ports.timers, RETRY_MS);
      return this.#exchange(nats, attempt + 1);
    }
    this.#opened.push(state.value.close);
    const lists = MemberLists.start({
      cluster,
      state: state.value,
      log,
      ...ports,
      key: nodeKeyOf(keySeed),
      own: () => [...this.#own, ...this.#door.used()],
      onMembers: (members) => {
        this.#all = members;
        this.#sayIfShortOfSeats();
      },
      seen: this.#numbers,
      refused: this.#refused,
    });
    if (!lists.ok) return;
    this.#lists = lists.value;
    await lists.value.firstRead();
  }

  /** Text for whoever is to join with a group or a node of his own. Failures: ARGUMENT_INVALID, FILE_UNWRITABLE. */
  invite(name: string, nats: string): Result<string> {
    const { dataDir, cluster, keySeed, ports, readGuard } = this.#options;
    const by = keyText(nodeKeyOf(keySeed).publicKey);
    return invite({ dataDir, cluster, by, nats, name, ports, readGuard });
  }

  /** Uses an invitation. @returns the secret of the cluster. Failures: INVITATION_REFUSED, NATS_FAILED, FILE_UNWRITABLE. */
  async join(
    { by, from, seed, name, cluster, asks }: Invitation,
    access: NatsAccess,
    { nodes, sharesDevice }: { readonly nodes: number; readonly sharesDevice: boolean },
  ): Promise<Result<string>> {
    if (asks === 'device' && !sharesDevice) {
      const reason = `cluster ${cluster} limits nodes by machine and network, and wants salted hashes of both; nothing was sent, and --share-device agrees`;
      return failure('INVITATION_REFUSED', { reason });
    }
    const place = asks === 'device' ? fingerprintOf(`${cluster} ${by}`) : undefined;
    const told = asks && { seats: nodes, place };
    const { keySeed, ports, log } = this.#options;
    const invitation = parseKeyText(seed) ?? new Uint8Array(SEED_BYTES);
    const guest = { keySeed: invitation, name: 'guest', log, isSecond: true };
    const nats = await dialNats({ ...access, ...guest });
    if (!nats.ok) return isStranger(nats.error) ? notTaken(access) : nats;
    const invited = { cluster, invitation, by, keySeed, name, told, nats: nats.value, ports };
    const joined = await takeInvitation(invited);
    await nats.value.close();
    if (!joined.ok) return joined;
    const isKnown = this.#own.some(({ key }) => key === by);
    const added = this.#add(isKnown ? [] : [{ kind: 'group', key: by, name: from }]);
    return added.ok ? joined : added;
  }

  async close(): Promise<void> {
    this.#looker?.cancel();
    this.#lists?.close();
    this.#isClosed = true;
    for (const close of this.#opened.reverse()) await close();
  }

  get #ownFile(): string {
    return join(this.#options.dataDir, OWN_LIST);
  }

  /** NATS says no more to a node that is one too many than that it is not let in. */
  #sayIfShortOfSeats(): void {
    const { keySeed, log } = this.#options;
    const self = keyText(nodeKeyOf(keySeed).publicKey);
    const nodes = this.#own.filter(({ kind }) => kind === 'node').length;
    const { seats = nodes } = this.#all.find(({ key }) => key === self) ?? {};
    if (seats < nodes && seats !== this.#toldSeats)
      log.error('this group has more nodes than seats in its cluster: the last are not let in', {
        seats,
        nodes,
      });
    this.#toldSeats = seats;
  }

  /** Undefined: there is room, or there are no cohorts. The invitation of who is refused stays as it is. */
  #refusalOf(invitation: MemberLine, applicant: Applicant): string | undefined {
    const { dataDir, log, readGuard } = this.#options;
    const guard = readGuard(dataDir);
    if (!guard.ok) log.error('nobody is let in', { reason: guard.error.message });
    if (!guard.ok) return TO_MEND;
    if (!guard.value) return undefined;
    // Who was let in a moment ago counts.
    const members = { own: memberListsOf(dataDir).own, all: this.#all };
    const refusal = guard.value.judge(applicant, members);
    const told = `${invitation.key} ${refusal?.rule}`;
    if (refusal && this.#toldOf.has(told)) return refusal.reason;
    if (refusal) log.warn('a guest is refused', { name: invitation.name, ...refusal });
    if (this.#toldOf.size > MEMBERS_MAX) this.#toldOf.clear();
    this.#toldOf.add(told);
    const kept = guard.value.record(applicant, refusal, members);
    return refusal?.reason ?? (kept.ok ? undefined : TO_MEND);
  }

  /** The invitation is used up: its line is now that of the guest. */
  #letIn(invitation: MemberLine, applicant: Applicant): boolean | string {
    const { log } = this.#options;
    const [{ name }, { key, seats }] = [invitation, applicant];
    if (seats !== undefined && this.#own.some((line) => line.key === key))
      return 'this directory is on the list already; its line there says how many nodes it may have';
    const refusal = this.#refusalOf(invitation, applicant);
    if (refusal !== undefined) return refusal;
    const guest = writeMemberLine({ kind: 'group', key, name, seats });
    const changed = changeList(this.#ownFile, (lines) =>
      lines.map((line) => (line.includes(invitation.key) ? guest : line)),
    );
    if (!changed.ok) log.error('a guest cannot be put on the list', { error: changed.error });
    else log.info('an invitation was used: a group is let into the cluster', { name, key });
    // Once it is known that the invitation was used.
    this.#options.ports.timers.immediate(() => this.#readOwn());
    return changed.ok;
  }

  #add(lines: readonly MemberLine[]): Result<void> {
    if (lines.length === 0) return success(undefined);
    const added = changeList(this.#ownFile, (list) => [...list, ...lines.map(writeMemberLine)]);
    if (added.ok) this.#readOwn();
    return added;
  }

  /** What an operator changes counts within half a second, and whoever sends many changes costs no more than one. */
  #look(): void {
    this.#readOwn();
    const kept = this.#keepAll();
    if (!kept.ok) this.#options.log.error('the members cannot be kept', { error: kept.error });
    const allowed = this.allowed();
    const text = allowed.map(writeMemberLine).join('\n');
    if (text !== this.#toldAllowed) this.#onChange(allowed);
    this.#toldAllowed = text;
    this.#looker = this.#options.ports.timers.after(LOOK_MS, () => this.#look());
  }

  #readOwn(): void {
    const { log } = this.#options;
    try {
      if (this.#seen !== '' && !fs.existsSync(this.#ownFile)) {
        log.warn('the list of members is gone, and is written again', { file: this.#ownFile });
        writeFileDurably(this.#ownFile, listText([OWN_HEAD, ...this.#own.map(writeMemberLine)]));
      }
      const { ino, size, mtimeMs } = fs.statSync(this.#ownFile);
      const seen = `${ino} ${size} ${mtimeMs}`;
      if (seen === this.#seen) return;
      this.#seen = seen;
      const { lines, wrong } = parseMemberList(readMemberFile(this.#ownFile));
      for (const { at, text } of wrong)
        log.error('a line of the list of members is none and lets nobody in', { at, text });
      this.#own = lines;
    } catch (thrown) {
      // As long as it cannot be read it stays as it was: a slip of an editor puts out nobody.
      if (this.#seen !== UNREADABLE)
        log.error('the list of members cannot be read', { reason: reasonOf(thrown) });
      this.#seen = UNREADABLE;
      return;
    }
    this.#lists?.changed();
  }

  /** Writes who is a member, unless it is there. Failure: FILE_UNWRITABLE. */
  #keepAll(): Result<void> {
    const numbers = this.#lists?.numbers() ?? this.#numbers;
    const text = listText([
      ALL_HEAD,
      // Those of the own list first.
      ...writeMemberLines(this.#all.filter(isMember).slice(0, MEMBERS_MAX)),
      ...Array.from(numbers, ([key, number]) => `# list ${key} ${number}`),
    ]);
    if (text === this.#kept && fs.existsSync(this.file)) return success(undefined);
    try {
      writeFileDurably(this.file, text);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: this.file, reason: reasonOf(thrown) });
    }
    this.#kept = text;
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

const TO_MEND = 'the operator of the cluster has something to mend';
const UNREADABLE = 'unreadable';
const listText = (lines: readonly string[]): string => `${lines.join('\n')}\n`;

/** Which list of each group was the last. */
function numbersIn(file: string): ReadonlyMap<string, number> {
  const text = fs.existsSync(file) ? readMemberFile(file) : '';
  const found = text.matchAll(/^# list (\S+) (\d+)$/gm);
  return new Map(Array.from(found, ([, key = '', number]) => [key, Number(number)]));
}

const isStranger = ({ details }: SkeinError): boolean =>
  (details as { readonly layer?: string }).layer === 'credentials';
const notTaken = ({ url, credsFile }: NatsAccess): Result<never> =>
  failure('INVITATION_REFUSED', {
    reason: credsFile
      ? `NATS at ${withoutPassword(url)} does not take the credentials of ${credsFile}`
      : `NATS at ${withoutPassword(url)} knows nothing of it: it was used or has ended, or that NATS wants --nats-creds`,
  });

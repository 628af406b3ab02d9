/**
 * The two documents of a cluster that has a join secret: its join secrets, and the roster of the
 * members that have joined with one. Both are signed with the admission key, which invited guests
 * do not have. The roster is that key's member list, so it outlives any one node.
 *
 * Every holder of the key remembers the newest version of each, and restores it when NATS has an
 * older one. A rollback therefore revives neither a replaced secret nor a removed member.
 */
import { type Json, type Ports, type SharedState, sleep, valueIn } from '../../contracts/index.ts';
import {
  keyText,
  type MemberLine,
  type NodeKey,
  nodeKeyOf,
  parseMemberList,
  writeMemberLine,
} from '../../transport/index.ts';
import { isPublishable, LIST_PREFIX, readSigned, type Signed, signed } from '../member-lists.ts';
import {
  type ClusterRecord,
  compareAndSet,
  notAMember,
  OTHER_CLUSTER,
  RECORD_KEY,
  secretIdOf,
} from './cluster-record.ts';
import { type ClusterKeys, isExpired, type JoinSecrets, SlotKey } from './join-secret.ts';

/** The newest version of each document that a holder has seen. */
export type Documents = { readonly secrets?: Signed; readonly roster?: Signed };

export interface AdmissionParts {
  readonly cluster: string;
  /** The MEMBERS bucket. */
  readonly state: SharedState;
  readonly keys: ClusterKeys;
  readonly seen: Documents;
  readonly ports: Ports;
}

/** How a document is stored. */
interface Place {
  readonly name: keyof Documents;
  readonly key: string;
  readonly unwrap: (stored: Json) => Json;
  readonly wrap: (document: Json) => Json;
}

/** Writers that collide wait a random part of this time. */
const BACKOFF_MS = 100;

/** Returns the key that signs the roster and the join secrets. */
export const admissionKeyOf = ({ seed }: Pick<ClusterKeys, 'seed'>): NodeKey =>
  nodeKeyOf(Buffer.from(seed, 'base64url'));

/** Returns the cluster record that holds these join secrets. */
export function recordWith(cluster: string, keys: ClusterKeys, secrets: Signed): ClusterRecord {
  const document = signed({ cluster, key: admissionKeyOf(keys) }, RECORD_KEY, secrets);
  return recordOf(keys, document);
}

const recordOf = (keys: ClusterKeys, document: Json): ClusterRecord => ({
  secretId: secretIdOf(keys.secret),
  joinSecrets: { by: keyText(admissionKeyOf(keys).publicKey), signed: document },
});

/** Every method throws a SkeinException when JetStream fails, or holds another cluster. */
export class Admission {
  readonly #parts: AdmissionParts;
  readonly #key: NodeKey;
  readonly #publicKey: string;
  #seen: Documents;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#key = admissionKeyOf(parts.keys);
    this.#publicKey = keyText(this.#key.publicKey);
    this.#seen = parts.seen;
  }

  get seen(): Documents {
    return this.#seen;
  }

  /** Returns the valid join secrets, and deletes the expired ones from NATS. */
  secrets(): Promise<JoinSecrets> {
    return this.#changeSecrets((secrets) => secrets);
  }

  /** Makes `joinSecret` the current secret. The others stay valid for at most `graceMs`. */
  async rotate(joinSecret: string, graceMs: number): Promise<JoinSecrets> {
    const { keys, ports } = this.#parts;
    const slotKey = await SlotKey.derive(joinSecret, (await this.secrets()).salt, ports.random);
    const nowMs = Math.floor(ports.clock.wallMs());
    return this.#changeSecrets(({ salt, slots }) => {
      const createdMs = slots.find(({ id }) => id === slotKey.id)?.createdMs ?? nowMs;
      const replaced = slots
        .filter(({ id }) => id !== slotKey.id)
        .map((slot) => ({ ...slot, untilMs: Math.min(slot.untilMs ?? Infinity, nowMs + graceMs) }));
      return { salt, slots: [slotKey.seal(keys, createdMs), ...replaced] };
    });
  }

  /** Returns the key of a join secret, unless the cluster does not accept that secret. */
  async slotKeyOf(joinSecret: string): Promise<SlotKey | undefined> {
    const { ports } = this.#parts;
    const secrets = await this.secrets();
    const slotKey = await SlotKey.derive(joinSecret, secrets.salt, ports.random);
    return slotKey.open(secrets, ports.clock.wallMs()) && slotKey;
  }

  /** Lets a join secret unlock these data keys. One that has been replaced gets none, because it may have leaked. */
  async storeDataKeys(slotKey: SlotKey, dataKeys: readonly string[]): Promise<void> {
    const keys = { ...this.#parts.keys, dataKeys };
    await this.#changeSecrets(({ salt, slots }) => ({
      salt,
      slots: slots.map((slot, at) =>
        at === 0 && slot.id === slotKey.id ? slotKey.seal(keys, slot.createdMs) : slot,
      ),
    }));
  }

  roster(): Promise<readonly MemberLine[]> {
    return this.#changeRoster((lines) => lines);
  }

  /** Adds a data directory to the roster, or updates its name. */
  async enroll({ key, name }: Pick<MemberLine, 'key' | 'name'>): Promise<void> {
    const own: MemberLine = { kind: 'group', key, name };
    await this.#changeRoster((lines) => {
      const next = lines.some((line) => line.key === key)
        ? lines.map((line) => (line.key === key ? own : line))
        : [...lines, own];
      if (isPublishable(next)) return next;
      const reason = `its roster is full with ${lines.length} members. Run \`skein members remove --stopped\` on a member`;
      return valueIn(notAMember(this.#parts.cluster, reason));
    });
  }

  async remove(keys: readonly string[]): Promise<void> {
    await this.#changeRoster((lines) => lines.filter(({ key }) => !keys.includes(key)));
  }

  async #changeSecrets(change: (secrets: JoinSecrets) => JoinSecrets): Promise<JoinSecrets> {
    const { cluster, keys, ports } = this.#parts;
    const unwrap = (stored: Json): Json => {
      const { secretId, joinSecrets } = Object(stored) as ClusterRecord;
      const isOwn = (joinSecrets?.by ?? this.#publicKey) === this.#publicKey;
      if (secretId !== secretIdOf(keys.secret) || !isOwn)
        valueIn(notAMember(cluster, OTHER_CLUSTER));
      return joinSecrets?.signed ?? null;
    };
    const wrap = (document: Json): Json => recordOf(keys, document);
    const text = await this.#change({ name: 'secrets', key: RECORD_KEY, unwrap, wrap }, (old) => {
      const { salt, slots } = change(JSON.parse(old) as JoinSecrets);
      const nowMs = ports.clock.wallMs();
      return JSON.stringify({ salt, slots: slots.filter((slot) => !isExpired(slot, nowMs)) });
    });
    return JSON.parse(text) as JoinSecrets;
  }

  async #changeRoster(
    change: (lines: readonly MemberLine[]) => readonly MemberLine[],
  ): Promise<readonly MemberLine[]> {
    const key = `${LIST_PREFIX}${this.#publicKey}`;
    const same = (value: Json): Json => value;
    const text = await this.#change({ name: 'roster', key, unwrap: same, wrap: same }, (old) =>
      change(parseMemberList(old).lines).map(writeMemberLine).join('\n'),
    );
    return parseMemberList(text).lines;
  }

  /** Applies `change` to the newest version of a document, and returns the resulting text. */
  async #change(place: Place, change: (text: string) => string): Promise<string> {
    const { cluster, state, ports } = this.#parts;
    for (;;) {
      const entry = valueIn(await state.get(place.key));
      const stored =
        entry && readSigned(cluster, this.#publicKey, place.key, place.unwrap(entry.value));
      const seen = this.#seen[place.name] ?? { number: 0, text: '' };
      const newest = stored && stored.number >= seen.number ? stored : seen;
      const text = change(newest.text);
      const number = Math.max(Math.floor(ports.clock.wallMs()), newest.number + 1);
      const next = text === newest.text ? newest : { number, text };
      const wrapped = () => place.wrap(signed({ cluster, key: this.#key }, place.key, next));
      if (next === stored || (await compareAndSet(state, place.key, wrapped(), entry?.revision))) {
        this.#seen = { ...this.#seen, [place.name]: next };
        return text;
      }
      await sleep(ports.timers, ports.random.next() * BACKOFF_MS);
    }
  }
}

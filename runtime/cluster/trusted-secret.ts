/**
 * Nodes that trust each other's keys agree on the secret that encrypts their shared state. Each leaves its secret in JetStream for each
 * trusted node, encrypted so that only those two can read or forge it. All then take the secret that has stored data, or else the
 * recorded one, or else the oldest.
 */
import { hash } from 'node:crypto';
import type { TrustedKeysOptions } from '../../cluster/index.ts';
import {
  type ClusterJson,
  claimCluster,
  KeyRecords,
  readClusterJson,
  readClusterRecord,
  secretIdOf,
  writeClusterJson,
} from '../../cluster/index.ts';
import {
  BUCKETS,
  errorOf,
  failure,
  type Result,
  type SharedState,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { openJetStreamState, SealedValues, streamExports } from '../../store/index.ts';
import {
  dialNats,
  keyText,
  type Nats,
  type NatsAccess,
  nodeKeyOf,
  pairSecret,
} from '../../transport/index.ts';
import { isClaimedWith } from '../data-directory/index.ts';

/** The buckets whose data exists nowhere else. Runs are also in their node's journal. */
const DATA_BUCKETS = [BUCKETS.actors, BUCKETS.values, BUCKETS.memories, BUCKETS.skills];

/**
 * Fails with a NATS or file error, or with ARGUMENT_INVALID when agreeing would make stored data
 * unreadable.
 */
export async function agreeOnSecret(
  options: TrustedKeysOptions,
  access: NatsAccess,
): Promise<Result<void>> {
  const { dataDir, keySeed, log } = options;
  const place = readClusterJson(dataDir);
  if (!place.ok) return place;
  if (!place.value) return success(undefined);
  const nats = await dialNats({ ...access, keySeed, log, name: 'trusted-keys', isSecond: true });
  if (!nats.ok) return nats;
  const agreement = new Agreement(options, place.value, nats.value);
  try {
    return await agreement.reach();
  } catch (thrown) {
    return { ok: false, error: errorOf(thrown) };
  } finally {
    await agreement.close();
    await nats.value.close();
  }
}

const sealedBy = (secret: Uint8Array): SealedValues =>
  new SealedValues({ secret, random: realPorts.random, onForeign: () => undefined });
const offerKey = (from: string, to: string): string => `secret.offer.${from}.${to}`;
const ageKey = (secret: string): string => `secret.age.${hash('sha256', secret)}`;

class Agreement {
  readonly #options: TrustedKeysOptions;
  readonly #place: ClusterJson;
  readonly #nats: Nats;
  readonly #self: string;
  /** The cipher shared with each trusted node, by that node's key. */
  readonly #pairs = new Map<string, SealedValues>();
  readonly #opened: SharedState[] = [];

  constructor(options: TrustedKeysOptions, place: ClusterJson, nats: Nats) {
    this.#options = options;
    this.#place = place;
    this.#nats = nats;
    this.#self = keyText(nodeKeyOf(options.keySeed).publicKey);
    for (const key of options.trustedKeys) {
      const secret = pairSecret(options.keySeed, Buffer.from(key, 'base64url'));
      if (secret && key !== this.#self) this.#pairs.set(key, sealedBy(secret));
    }
  }

  /** @throws SkeinException when JetStream fails */
  async reach(): Promise<Result<void>> {
    const { dataDir, log } = this.#options;
    const own = this.#place.secret;
    const state = await this.#open(BUCKETS.members);
    await this.#offer(state, own);
    // A secret gets its age after it is offered, so of two nodes that start together the younger always sees the older.
    const aged = await state.create(ageKey(own), null);
    if (!aged.ok && aged.error.code !== 'JOURNAL_CONFLICT') return aged;
    const offers = await this.#offers(state);
    const secrets = [...new Set([own, ...offers.values()])];
    if (secrets.length === 1) return success(undefined);
    const inUse: string[] = [];
    for (const secret of secrets) if (await this.#hasData(state, secret)) inUse.push(secret);
    const record = await readClusterRecord(state);
    const recorded = secrets.find((secret) => secretIdOf(secret) === record?.secretId);
    const candidates = inUse.length > 0 ? inUse : secrets;
    const chosen =
      recorded !== undefined && candidates.includes(recorded)
        ? recorded
        : await oldestOf(state, candidates);
    if (chosen !== own && inUse.includes(own))
      return failure('ARGUMENT_INVALID', {
        argument: 'trustedKeys',
        found: `a node of another cluster that is also named ${this.#place.cluster}, and both have stored data`,
        expected: 'nodes of one cluster, or new ones; give one of the two clusters another name',
      });
    if (recorded !== undefined) await claimCluster(state, chosen, true);
    const keys = [...offers].filter(([, secret]) => secret !== chosen).map(([key]) => key);
    if (keys.length > 0)
      log.warn(
        'trusted nodes last offered another cluster secret; restart those that were running',
        { keys },
      );
    if (chosen === own) return success(undefined);
    await this.#offer(state, chosen);
    return writeClusterJson(dataDir, { ...this.#place, secret: chosen });
  }

  async close(): Promise<void> {
    for (const state of this.#opened) await state.close();
  }

  async #offer(state: SharedState, secret: string): Promise<void> {
    for (const [key, pair] of this.#pairs) {
      const place = offerKey(this.#self, key);
      const sealed = Buffer.from(pair.seal(place, JSON.stringify(secret)));
      valueIn(await state.put(place, sealed.toString('base64url')));
    }
  }

  async #offers(state: SharedState): Promise<ReadonlyMap<string, string>> {
    const offers = new Map<string, string>();
    for (const [key, pair] of this.#pairs) {
      const place = offerKey(key, this.#self);
      const sealed = valueIn(await state.get(place))?.value;
      const secret =
        typeof sealed === 'string' && pair.open(place, Buffer.from(sealed, 'base64url'));
      if (typeof secret === 'string') offers.set(key, secret);
    }
    return offers;
  }

  async #hasData(members: SharedState, secret: string): Promise<boolean> {
    if (valueIn(await isClaimedWith(members, Buffer.from(secret, 'base64url')))) return true;
    // After a rotation, the secret itself opens none of the data.
    if ((await new KeyRecords(members, secret, realPorts.random).read()).record) return true;
    const streams = streamExports(this.#nats);
    for (const bucket of DATA_BUCKETS) {
      // A bucket of format 1 is not encrypted, and cannot be opened until the migration has replaced it.
      const config = valueIn(await streams.configOf(`KV_SKEIN_${this.#place.cluster}_${bucket}`));
      if (!config?.republish) continue;
      const state = await this.#open(bucket, sealedBy(Buffer.from(secret, 'base64url')));
      // A value of another secret reads as null.
      for (const key of valueIn(await state.keys('')))
        if ((valueIn(await state.get(key))?.value ?? null) !== null) return true;
    }
    return false;
  }

  async #open(name: string, values?: SealedValues): Promise<SharedState> {
    const { replicas, log } = this.#options;
    const { cluster } = this.#place;
    const { timers } = realPorts;
    const opened = await openJetStreamState({
      nats: this.#nats,
      timers,
      log,
      cluster,
      name,
      replicas,
      values,
    });
    this.#opened.push(valueIn(opened));
    return valueIn(opened);
  }
}

async function oldestOf(state: SharedState, secrets: readonly string[]): Promise<string> {
  let oldest = { secret: secrets[0] ?? '', revision: Number.POSITIVE_INFINITY };
  for (const secret of secrets) {
    const { revision = Number.POSITIVE_INFINITY } = valueIn(await state.get(ageKey(secret))) ?? {};
    if (revision < oldest.revision) oldest = { secret, revision };
  }
  return oldest.secret;
}

/** Stores the webhooks of tenants, and finds one by its URL. Methods reject with a `SkeinException`. */
import { hash } from 'node:crypto';
import {
  failure,
  KeyedMutex,
  type KeyValue,
  LIMITS,
  type Ports,
  type TenantId,
  timeSpanOrNone,
  valueIn,
  WEBHOOK_PATH,
} from '../../contracts/index.ts';
import type { WebhookDefinition } from '../../contracts/schemas.ts';
import type { EncryptedSecret, SecretCipher } from '../cluster-config/secret-cipher.ts';
import { checkWebhook } from './webhook-definition.ts';
import {
  type Claim,
  verifiedClaim,
  type WebhookRequest,
  type WebhookSettings,
} from './webhook-signatures.ts';

export interface TenantWebhooksParts {
  readonly values: KeyValue;
  readonly cipher: SecretCipher;
  readonly ports: Pick<Ports, 'clock' | 'random'>;
  readonly publicUrl: () => string | undefined;
}

type StoredWebhook = {
  readonly settings: WebhookSettings;
  /** `TENANT~ID~RANDOM`, which ends the URL. */
  readonly token: string;
  /** The current secret comes first. One that it has replaced has `untilMs`. */
  readonly secrets: readonly { readonly item: EncryptedSecret; readonly untilMs?: number }[];
};

interface FoundWebhook {
  readonly tenant: TenantId;
  readonly id: string;
  readonly webhook: StoredWebhook;
}

/** Its own keys are the tenants with secrets that only one node can decrypt. */
const ROOT = 'skill/_webhooks';
const TOKEN = /^([\w.-]{1,64})~([^~]{1,128})~[0-9a-f]{32}$/;
const LIST_MAX = 1_000;

const spaceOf = (tenant: string): string => `${ROOT}/${tenant}`;

export class TenantWebhooks {
  readonly #parts: TenantWebhooksParts;
  readonly #mutex = new KeyedMutex();
  #isShared = false;

  constructor(parts: TenantWebhooksParts) {
    this.#parts = parts;
  }

  async set(tenant: TenantId, id: string, given: WebhookDefinition) {
    const { values, cipher, ports } = this.#parts;
    const definition = valueIn(checkWebhook(given));
    const { secret: _, keepPreviousSecret: __, ...settings } = definition;
    // If the list is full, setting the secret again after a join has the same effect.
    if (!cipher.reachesOthers('all')) await values.put(ROOT, tenant, true);
    return this.#mutex.take(tenant, async () => {
      for (;;) {
        const { webhook: before, revision } = await this.#read(tenant, id);
        const limit = LIMITS.tenantWebhooks;
        if (!before && (await this.list(tenant)).length >= limit)
          valueIn(failure('TRIGGER_LIMIT_EXCEEDED', { tenant, limit, unit: 'webhooks' }));
        const token =
          before?.token ?? `${tenant}~${id}~${Buffer.from(ports.random.bytes(16)).toString('hex')}`;
        const webhook = {
          settings,
          token,
          secrets: this.#secretsAfter(token, before?.secrets ?? [], definition),
        };
        const written = await values.put(spaceOf(tenant), id, webhook, {
          expectedRevision: revision,
        });
        if (written.ok) return this.#viewOf(id, webhook);
        if (written.error.code !== 'JOURNAL_CONFLICT') valueIn(written);
      }
    });
  }

  async list(tenant: string) {
    const all = valueIn(await this.#parts.values.list(spaceOf(tenant), { limit: LIST_MAX }));
    return all.map(({ key, value }) => this.#viewOf(key, value as StoredWebhook));
  }

  async delete(tenant: TenantId, id: string): Promise<void> {
    valueIn(await this.#parts.values.delete(spaceOf(tenant), id));
  }

  /** Returns the webhook of a URL's token, and its tenant. */
  async find(token: string): Promise<FoundWebhook> {
    const [, tenant, id = ''] = TOKEN.exec(token) ?? [];
    const { webhook } = tenant && id ? await this.#read(tenant, id) : {};
    // A comparison of hashes takes no longer for a token that is nearly right.
    if (webhook && hash('sha256', webhook.token) === hash('sha256', token))
      return { tenant: tenant as TenantId, id, webhook };
    return valueIn<never>(failure('WEBHOOK_NOT_FOUND', {}));
  }

  /** Returns what a request claims, if its signature is valid. */
  verify({ webhook }: FoundWebhook, request: WebhookRequest): Claim {
    const { settings, token, secrets } = webhook;
    const nowMs = this.#parts.ports.clock.wallMs();
    const valid = secrets.flatMap(({ item, untilMs = Infinity }) =>
      untilMs > nowMs ? (this.#decrypt(token, item) ?? []) : [],
    );
    if (secrets.length > 0 && valid.length === 0)
      valueIn(
        failure('NODE_AWAY', {
          reason: "this node cannot decrypt the webhook's secret; set it again",
        }),
      );
    return valueIn(verifiedClaim(settings, valid, request, nowMs));
  }

  /** Encrypts for the whole cluster the secrets that this node stored before it joined. */
  async shareSecrets(): Promise<void> {
    const { values, cipher } = this.#parts;
    if (this.#isShared || !cipher.reachesOthers('all')) return;
    const tenants = valueIn(await values.list(ROOT, { limit: LIST_MAX }));
    let hasProgressed = false;
    for (const { key: tenant } of tenants) {
      const shared = await Promise.all(
        (await this.list(tenant)).map(({ id }) => this.#share(tenant, id)),
      );
      if (!shared.includes(false)) hasProgressed = valueIn(await values.delete(ROOT, tenant));
    }
    this.#isShared = !hasProgressed;
  }

  /** Returns false if only another node can decrypt the secret. */
  async #share(tenant: string, id: string): Promise<boolean> {
    const { webhook, revision } = await this.#read(tenant, id);
    if (!webhook) return true;
    const secrets = [];
    for (const secret of webhook.secrets) {
      const value = this.#decrypt(webhook.token, secret.item);
      if (value === undefined) return false;
      secrets.push({ ...secret, item: this.#encrypt(webhook.token, value) });
    }
    valueIn(
      await this.#parts.values.put(
        spaceOf(tenant),
        id,
        { ...webhook, secrets },
        { expectedRevision: revision },
      ),
    );
    return true;
  }

  /** A repeat with the same secret can shorten the validity of the previous one, but never extends it. */
  #secretsAfter(
    token: string,
    [current, previous]: StoredWebhook['secrets'],
    { secret, keepPreviousSecret }: WebhookDefinition,
  ): StoredWebhook['secrets'] {
    const nowMs = Math.floor(this.#parts.ports.clock.wallMs());
    const isNew =
      secret !== undefined && secret !== (current && this.#decrypt(token, current.item));
    const [first, second] = isNew
      ? [{ item: this.#encrypt(token, secret) }, current]
      : [current, previous];
    if (!first) return [];
    const keep = keepPreviousSecret ?? (isNew ? '24h' : undefined);
    const keepMs = keep === undefined ? Infinity : (timeSpanOrNone.read(keep) ?? 0);
    const untilMs = Math.min(second?.untilMs ?? Infinity, nowMs + keepMs);
    return second && untilMs > nowMs ? [first, { item: second.item, untilMs }] : [first];
  }

  #encrypt(token: string, value: string): EncryptedSecret {
    return this.#parts.cipher.encrypt(token, { value, hosts: [], share: 'all' });
  }

  #decrypt(token: string, item: EncryptedSecret): string | undefined {
    return this.#parts.cipher.decrypt(token, item)?.value;
  }

  async #read(tenant: string, id: string) {
    const entry = valueIn(await this.#parts.values.get(spaceOf(tenant), id));
    return { webhook: entry?.value as StoredWebhook | undefined, revision: entry?.revision ?? 0 };
  }

  #viewOf(id: string, { settings, token, secrets }: StoredWebhook) {
    const base = this.#parts.publicUrl()?.replace(/\/+$/, '') ?? '';
    return {
      id,
      url: `${base}${WEBHOOK_PATH}${encodeURIComponent(token)}`,
      ...settings,
      hasSecret: secrets.length > 0,
    };
  }
}

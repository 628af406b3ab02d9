/** A client for S3-compatible storage, with path-style requests that `aws4fetch` signs. */
import { hash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { exchange } from './http-exchange.ts';
import { originOf, proxyFor } from './proxy-settings.ts';
import { type Credentials, S3Credentials } from './s3-credentials.ts';
import { isExpired, isTransient, NOT_IMPLEMENTED, S3Error, TransientError } from './s3-errors.ts';
import { type BucketPlace, correctedPlace, firstPlace } from './s3-region.ts';

const ERROR_BYTES = 4_096;
/** A page of a listing has at most 1,000 keys. */
const PAGE_BYTES = 8 * 1024 * 1024;
/** The waits between attempts: while a caller is waiting, and in a backup. Each is shortened at random. */
const BRIEF_WAITS_MS = [100, 400];
const PATIENT_WAITS_MS = [
  200, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 20_000, 20_000, 20_000, 20_000,
];
/** A server that has never answered is more likely mistyped than restarting. */
const UNANSWERED_RETRIES = 5;
/** An attempt ends after this long without progress, plus the time to send its body slowly. */
const SILENCE_MS = 30_000;
const SLOW_BYTES_PER_MS = 90;
const SKEW_MS = 60_000;
const REGION_HEADER = 'x-amz-bucket-region';

const explained = (thrown: unknown): unknown =>
  /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/.test(Object(thrown).code)
    ? new Error('the server does not use TLS; start its address with s3+http://')
    : thrown;

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** The path and the query. */
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | undefined;
  /** Reading of the response stops once it exceeds this size. */
  readonly maxBytes: number;
  /** Text without which a response was cut short. */
  readonly ending?: string;
  readonly signal: AbortSignal;
}

/**
 * The objects below `s3+https://[KEY:SECRET@]HOST/BUCKET[/PREFIX]`. Requests are retried as by
 * Amazon's SDKs. Methods throw an `S3Error`, or the connection error.
 */
export class S3Client {
  readonly #url: URL;
  readonly #env: NodeJS.ProcessEnv;
  readonly #credentials: S3Credentials;
  readonly #waitsMs: readonly number[];
  /** The server's clock minus this machine's, once a request has failed because of it. */
  #skewMs = 0;
  #hasAnswered = false;
  #place: BucketPlace;

  /** A patient client retries for over a minute instead of half a second. */
  constructor(address: string, env: NodeJS.ProcessEnv = process.env, { isPatient = false } = {}) {
    this.#url = new URL(address.slice('s3+'.length).replace(/\/$/, ''));
    this.#env = env;
    this.#place = firstPlace(this.#url, env);
    this.#credentials = new S3Credentials(this.#url, env);
    this.#waitsMs = isPatient ? PATIENT_WAITS_MS : BRIEF_WAITS_MS;
  }

  async put(name: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    const target = this.#pathOf(name);
    await this.#send({ method: 'PUT', target, body, maxBytes: ERROR_BYTES, signal });
  }

  /** Leaves an existing object as it is, if the server supports conditional writes. */
  async create(name: string, body: Uint8Array, signal: AbortSignal): Promise<void> {
    const [target, headers] = [this.#pathOf(name), { 'if-none-match': '*' }];
    try {
      await this.#send({ method: 'PUT', target, headers, body, maxBytes: ERROR_BYTES, signal });
    } catch (thrown) {
      const status = thrown instanceof S3Error ? thrown.status : undefined;
      if (status === NOT_IMPLEMENTED) return this.put(name, body, signal);
      if (status !== 412) throw thrown;
    }
  }

  /** Returns the names of all objects below a folder. Characters that XML escapes stay escaped. */
  async list(folder: string, signal: AbortSignal): Promise<readonly string[]> {
    const [, bucket, ...above] = this.#url.pathname.split('/');
    const base = above.map((part) => `${part}/`).join('');
    const keys: string[] = [];
    for (let isTruncated = true; isTruncated;) {
      const query = new URLSearchParams({ 'list-type': '2', prefix: `${base}${folder}/` });
      if (keys.length > 0) query.set('start-after', keys.at(-1) ?? '');
      const target = `/${bucket}?${query}`;
      const listing = { target, maxBytes: PAGE_BYTES, ending: '</ListBucketResult>', signal };
      const page = `${await this.#send({ method: 'GET', ...listing })}`;
      const found = Array.from(page.matchAll(/<Key>([^<]*)<\/Key>/g), ([, key = '']) => key);
      isTruncated = page.includes('<IsTruncated>true');
      if (isTruncated && (found.length === 0 || found.at(-1) === keys.at(-1)))
        throw new Error('the listing does not advance');
      keys.push(...found);
    }
    return keys.map((key) => key.slice(base.length));
  }

  /** Returns undefined for a missing object, and only the start of one that exceeds `maxBytes`. */
  async get(name: string, maxBytes: number, signal: AbortSignal): Promise<Buffer | undefined> {
    try {
      return await this.#send({ method: 'GET', target: this.#pathOf(name), maxBytes, signal });
    } catch (thrown) {
      if (thrown instanceof S3Error && thrown.code === 'NoSuchKey') return undefined;
      throw thrown;
    }
  }

  /** Succeeds even if the object does not exist. */
  async remove(name: string, signal: AbortSignal): Promise<void> {
    await this.#send({
      method: 'DELETE',
      target: this.#pathOf(name),
      maxBytes: ERROR_BYTES,
      signal,
    });
  }

  #pathOf(name: string): string {
    return `${this.#url.pathname}/${name.split('/').map(encodeURIComponent).join('/')}`;
  }

  async #send(request: S3Request): Promise<Buffer> {
    const { signal } = request;
    for (let retries = 0; ; retries++) {
      const [skewMs, place] = [this.#skewMs, this.#place];
      let credentials: Credentials | undefined;
      try {
        credentials = await this.#credentials.get();
        return await this.#attempt(request, credentials);
      } catch (thrown) {
        signal.throwIfAborted();
        const waitMs = this.#waitsMs[retries];
        if (waitMs === undefined || (!this.#hasAnswered && retries >= UNANSWERED_RETRIES))
          throw thrown;
        const mayPass = isTransient(thrown) || skewMs !== this.#skewMs || place !== this.#place;
        if (!mayPass && !(await this.#renewAfter(thrown, credentials))) throw thrown;
        await delay((waitMs * (1 + Math.random())) / 2, undefined, { signal }).catch(() =>
          signal.throwIfAborted(),
        );
      }
    }
  }

  /** Returns whether refused credentials have been replaced, or can be expected to be. */
  async #renewAfter(thrown: unknown, used: Credentials | undefined): Promise<boolean> {
    if (!(thrown instanceof S3Error) || !this.#credentials.isRenewable) return false;
    if (!isExpired(thrown) && thrown.status !== 401 && thrown.status !== 403) return false;
    const { secretAccessKey, accessKeyId, sessionToken } = await this.#credentials.renew();
    if (isExpired(thrown)) return true;
    const isSame =
      accessKeyId === used?.accessKeyId &&
      secretAccessKey === used.secretAccessKey &&
      sessionToken === used.sessionToken;
    // A role gets new credentials each time, and they have the same permissions.
    return !isSame && (thrown.code !== 'AccessDenied' || !used?.expiration);
  }

  async #sign({ method, target, headers, body }: S3Request, credentials: Credentials) {
    const { origin, region } = this.#place;
    const { AwsV4Signer } = await import('aws4fetch');
    return new AwsV4Signer({
      ...credentials,
      method,
      // Object Lock requires a checksum, and every S3-compatible server knows this one.
      headers: { ...headers, ...(body && { 'content-md5': hash('md5', body, 'base64') }) },
      url: `${origin}${target}`,
      service: 's3',
      region,
      datetime: new Date(Date.now() + this.#skewMs).toISOString().replace(/[:-]|\.\d+/g, ''),
    }).sign();
  }

  async #attempt(request: S3Request, credentials: Credentials): Promise<Buffer> {
    const { method, body, maxBytes, ending = '' } = request;
    const { url, headers } = await this.#sign(request, credentials);
    const silence = new AbortController();
    using watchdog = setTimeout(
      () => silence.abort(new TransientError('the server has stopped responding')),
      SILENCE_MS + (body?.byteLength ?? 0) / SLOW_BYTES_PER_MS,
    );
    const signal = AbortSignal.any([request.signal, silence.signal]);
    const response = await this.#request(url, headers, { method, body, signal });
    this.#hasAnswered = true;
    const isOk = response.status >= 200 && response.status < 300;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for await (const chunk of response.body ?? []) {
      watchdog.refresh();
      chunks.push(chunk);
      bytes += chunk.byteLength;
      if (bytes > (isOk ? maxBytes : ERROR_BYTES)) break;
    }
    const content = Buffer.concat(chunks);
    // S3 can report the failure of a write after it has sent the status 200.
    if (isOk && (method === 'GET' || !/<Error[ >]/.test(`${content}`))) {
      if (!content.includes(ending)) throw new TransientError('the listing is incomplete');
      return content;
    }
    if (response.status === 400 || response.status === 403)
      this.#adoptTime(/<ServerTime>([^<]+)/.exec(`${content}`)?.[1] ?? response.date);
    const named = { regionHeader: response.region, body: `${content}` };
    this.#place = correctedPlace(this.#place, named) ?? this.#place;
    const { accessKeyId, secretAccessKey, sessionToken } = credentials;
    throw new S3Error(response.status, content, [sessionToken, secretAccessKey, accessKeyId]);
  }

  #adoptTime(serverTime: string | undefined): void {
    const skewMs = Date.parse(serverTime ?? '') - Date.now();
    if (Math.abs(skewMs - this.#skewMs) > SKEW_MS) this.#skewMs = skewMs;
  }

  async #request(
    url: URL,
    headers: Headers,
    { method, body, signal }: Pick<S3Request, 'method' | 'body' | 'signal'>,
  ): Promise<{
    readonly status: number;
    readonly date: string | undefined;
    readonly region: string | undefined;
    readonly body: AsyncIterable<Uint8Array> | null;
  }> {
    const origin = originOf(url);
    if (proxyFor(origin, [], this.#env)) {
      const path = url.pathname + url.search;
      const target = { ...origin, addresses: [], hostHeader: url.host, path };
      const request = { ...target, method, headers: Object.fromEntries(headers), body, signal };
      const response = await exchange(request, this.#env);
      return {
        status: response.statusCode ?? 0,
        date: response.headers.date,
        region: response.headers[REGION_HEADER]?.toString(),
        body: response,
      };
    }
    // Unlike `exchange`, `fetch` reuses its connections.
    const response = await fetch(url, {
      method,
      headers,
      signal,
      // The location of a redirect is never followed. Only the region that it names is used.
      redirect: 'manual',
      body: (body as Uint8Array<ArrayBuffer> | undefined) ?? null,
    }).catch((thrown: Error) => Promise.reject(explained(thrown.cause ?? thrown)));
    return {
      status: response.status,
      date: response.headers.get('date') ?? undefined,
      region: response.headers.get(REGION_HEADER) ?? undefined,
      body: response.body,
    };
  }
}

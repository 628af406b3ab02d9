/** A client for S3-compatible storage, with path-style requests that `aws4fetch` signs. */
import { exchange } from './http-exchange.ts';
import { originOf, proxyFor } from './proxy-settings.ts';

const ERROR_BYTES = 4_096;
/** A page of a listing has at most 1,000 keys. */
const PAGE_BYTES = 8 * 1024 * 1024;

/** A response with an error status. */
export class S3Error extends Error {
  readonly status: number;
  /** The S3 error code, such as `NoSuchKey`. Undefined if the server did not send one. */
  readonly code: string | undefined;

  constructor(status: number, body: Buffer) {
    // Only the code is quoted, because S3 repeats the access key in other fields.
    const [, code] = /<Code>(\w{1,100})<\/Code>/.exec(`${body}`) ?? [];
    super(`HTTP ${status}: ${code ?? 'the server does not look like S3'}`);
    this.status = status;
    this.code = code;
  }
}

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
  readonly signal: AbortSignal;
}

/**
 * The objects below `s3+https://[KEY:SECRET@]HOST/BUCKET[/PREFIX]`. Without a key in the address,
 * the credentials come from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. Methods
 * throw an `S3Error`, or the connection error.
 */
export class S3Client {
  readonly #url: URL;
  readonly #env: NodeJS.ProcessEnv;

  constructor(address: string, env: NodeJS.ProcessEnv = process.env) {
    this.#url = new URL(address.slice('s3+'.length).replace(/\/$/, ''));
    this.#env = env;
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
      if (status === 501) return this.put(name, body, signal);
      if (status !== 412) throw thrown;
    }
  }

  /** Returns the names of all objects below a folder. Characters that XML escapes stay escaped. */
  async list(folder: string, signal: AbortSignal): Promise<readonly string[]> {
    const [, bucket, ...above] = this.#url.pathname.split('/');
    const base = above.map((part) => `${part}/`).join('');
    const keys: string[] = [];
    for (let isTruncated = true; isTruncated; ) {
      const query = new URLSearchParams({ 'list-type': '2', prefix: `${base}${folder}/` });
      if (keys.length > 0) query.set('start-after', keys.at(-1) ?? '');
      const target = `/${bucket}?${query}`;
      const page = `${await this.#send({ method: 'GET', target, maxBytes: PAGE_BYTES, signal })}`;
      if (!page.includes('</ListBucketResult>')) throw new Error('the listing is incomplete');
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
    const { method, target, body, maxBytes, signal } = request;
    const { AwsV4Signer } = await import('aws4fetch');
    const { url, headers } = await new AwsV4Signer({
      ...this.#credentials(),
      method,
      headers: { ...request.headers },
      url: `${this.#url.origin}${target}`,
      service: 's3',
      // The signer reads the region from the host names of the large providers.
      region: this.#env.AWS_REGION || undefined,
    }).sign();
    const response = await this.#request(url, headers, { method, body, signal });
    const isOk = response.status >= 200 && response.status < 300;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for await (const chunk of response.body ?? []) {
      chunks.push(chunk);
      bytes += chunk.byteLength;
      if (bytes > (isOk ? maxBytes : ERROR_BYTES)) break;
    }
    if (isOk) return Buffer.concat(chunks);
    throw new S3Error(response.status, Buffer.concat(chunks));
  }

  async #request(
    url: URL,
    headers: Headers,
    { method, body, signal }: Pick<S3Request, 'method' | 'body' | 'signal'>,
  ): Promise<{ readonly status: number; readonly body: AsyncIterable<Uint8Array> | null }> {
    const origin = originOf(url);
    if (proxyFor(origin, [], this.#env)) {
      const path = url.pathname + url.search;
      const target = { ...origin, addresses: [], hostHeader: url.host, path };
      const request = { ...target, method, headers: Object.fromEntries(headers), body, signal };
      const response = await exchange(request, this.#env);
      return { status: response.statusCode ?? 0, body: response };
    }
    // Unlike `exchange`, `fetch` reuses its connections.
    return fetch(url, {
      method,
      headers,
      signal,
      // A redirect is reported with its S3 error code, and is never followed to another host.
      redirect: 'manual',
      body: (body as Uint8Array<ArrayBuffer> | undefined) ?? null,
    }).catch((thrown: Error) => Promise.reject(explained(thrown.cause ?? thrown)));
  }

  #credentials(): { accessKeyId: string; secretAccessKey: string; sessionToken?: string } {
    const { username, password } = this.#url;
    if (username !== '')
      return {
        accessKeyId: decodeURIComponent(username),
        secretAccessKey: decodeURIComponent(password),
      };
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = this.#env;
    if (!accessKeyId || !secretAccessKey)
      throw new Error('no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
    const sessionToken = this.#env.AWS_SESSION_TOKEN;
    return { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) };
  }
}

/** Finds the credentials for S3, and renews temporary ones with the providers of Amazon's SDK. */
import { TransientError } from './s3-errors.ts';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

/** A file does not say when its credentials end, so it is read again this often. */
const REREAD_MS = 60_000;
const REQUEST_MS = 10_000;
const NONE =
  'no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or AWS_EC2_METADATA_DISABLED=false for the role of an EC2 instance';

export class S3Credentials {
  readonly #url: URL;
  readonly #env: NodeJS.ProcessEnv;
  #current: Credentials | undefined;
  #renewAtMs = 0;
  #renewing: Promise<Credentials> | undefined;

  constructor(url: URL, env: NodeJS.ProcessEnv) {
    this.#url = url;
    this.#env = env;
  }

  /** Whether the credentials come from a source that can provide new ones. */
  get isRenewable(): boolean {
    return this.#current !== undefined;
  }

  /** @throws if there are none. */
  async get(): Promise<Credentials> {
    const known = Date.now() < this.#renewAtMs ? this.#current : undefined;
    return this.#fixed() ?? known ?? this.renew();
  }

  /** Keeps the current credentials while their source fails, because they may still be valid. */
  renew(): Promise<Credentials> {
    this.#renewing ??= this.#load().finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  async #load(): Promise<Credentials> {
    try {
      this.#current = await provide(this.#env);
    } catch (thrown) {
      if (!this.#current) throw thrown;
    }
    const endMs = this.#current.expiration?.getTime();
    this.#renewAtMs = endMs === undefined ? Date.now() + REREAD_MS : (Date.now() + endMs) / 2;
    return this.#current;
  }

  #fixed(): Credentials | undefined {
    const { username, password } = this.#url;
    if (username !== '')
      return {
        accessKeyId: decodeURIComponent(username),
        secretAccessKey: decodeURIComponent(password),
      };
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = this.#env;
    if (!accessKeyId || !secretAccessKey) return undefined;
    return { accessKeyId, secretAccessKey, sessionToken: this.#env.AWS_SESSION_TOKEN || undefined };
  }
}

/** This is the order of Amazon's SDKs, except that instance metadata is asked only if that is enabled. */
async function provide(env: NodeJS.ProcessEnv): Promise<Credentials> {
  const requestHandler = { connectionTimeout: REQUEST_MS, socketTimeout: REQUEST_MS };
  const clientConfig = { requestHandler };
  try {
    const { fromIni } = await import('@aws-sdk/credential-provider-ini');
    return await fromIni({ ignoreCache: true, clientConfig })();
  } catch (thrown) {
    const isAbsent = thrown instanceof Error && 'tryNextLink' in thrown && thrown.tryNextLink;
    if (env.AWS_PROFILE || !isAbsent) throw new Error(describe(thrown));
  }
  try {
    if (env.AWS_WEB_IDENTITY_TOKEN_FILE) {
      const { fromTokenFile } = await import('@aws-sdk/credential-provider-web-identity');
      return await fromTokenFile({ clientConfig })();
    }
    if (env.AWS_CONTAINER_CREDENTIALS_FULL_URI || env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI) {
      const { fromHttp } = await import('@aws-sdk/credential-provider-http');
      return await fromHttp({})();
    }
    const { AWS_EC2_METADATA_DISABLED: disabled, AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint } =
      env;
    if (disabled === 'false' || (endpoint && !disabled)) {
      const { fromInstanceMetadata } = await import('@smithy/credential-provider-imds');
      return await fromInstanceMetadata()();
    }
  } catch (thrown) {
    throw new TransientError(describe(thrown));
  }
  throw new Error(NONE);
}

const describe = (thrown: unknown): string =>
  `no S3 credentials: ${thrown instanceof Error ? thrown.message : thrown}`;

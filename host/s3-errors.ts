/**
 * The errors of S3, and which of them pass by themselves.
 * https://docs.aws.amazon.com/sdkref/latest/guide/feature-retry-behavior.html
 */

const MESSAGE_LENGTH = 300;
const ENTITIES: Readonly<Record<string, string>> = {
  quot: '"',
  apos: "'",
  lt: '<',
  gt: '>',
  amp: '&',
};

/** A response that reports an error. */
export class S3Error extends Error {
  readonly status: number;
  /** The S3 error code, such as `NoSuchKey`. Undefined if the server did not send one. */
  readonly code: string | undefined;

  /** `hidden` has the credentials, which a server may repeat in its explanation. */
  constructor(status: number, body: Buffer, hidden: readonly (string | undefined)[] = []) {
    const [, code] = /<Code>(\w{1,100})<\/Code>/.exec(`${body}`) ?? [];
    let [, text = ''] = /<Message>([^<]*)<\/Message>/.exec(`${body}`) ?? [];
    text = text.replace(/&(quot|apos|lt|gt|amp);/g, (_, name: string) => ENTITIES[name] ?? '');
    for (const secret of hidden)
      if (secret)
        text = text.replace(new RegExp(`(?<!\\w)${RegExp.escape(secret)}(?!\\w)`, 'g'), '…');
    text = text
      .replace(/\p{Cc}+/gu, ' ')
      .trim()
      .slice(0, MESSAGE_LENGTH);
    const explanation = text === '' || text === code ? '' : ` (${text})`;
    super(`HTTP ${status}: ${code ?? 'the server does not look like S3'}${explanation}`);
    this.status = status;
    this.code = code;
  }
}

/** A failure without an answer from S3 that another attempt may not have. */
export class TransientError extends Error {}

const TRANSIENT_CODES: ReadonlySet<string | undefined> = new Set([
  'BadDigest',
  'BandwidthLimitExceeded',
  'EC2ThrottledException',
  'IDPCommunicationError',
  'IncompleteBody',
  'InternalError',
  'LimitExceededException',
  'PriorRequestNotComplete',
  'ProvisionedThroughputExceededException',
  'RequestLimitExceeded',
  'RequestThrottled',
  'RequestThrottledException',
  'RequestTimeout',
  'RequestTimeoutException',
  'ServiceUnavailable',
  'SlowDown',
  'ThrottledException',
  'Throttling',
  'ThrottlingException',
  'TooManyRequestsException',
  'TransactionInProgressException',
  'RequestExpired',
  'RequestInTheFuture',
  'RequestTimeTooSkewed',
]);
const TRANSIENT_STATUSES = [408, 409, 429];
export const NOT_IMPLEMENTED = 501;

/** Returns whether the same request may succeed later. */
export function isTransient(thrown: unknown): boolean {
  if (thrown instanceof TransientError) return true;
  if (thrown instanceof S3Error) {
    const { status, code } = thrown;
    if (status >= 500) return status !== NOT_IMPLEMENTED;
    return TRANSIENT_STATUSES.includes(status) || TRANSIENT_CODES.has(code);
  }
  if (!(thrown instanceof Error)) return false;
  // The errors of sockets and of DNS have a code. `fetch` wraps those that cut a body short.
  return 'code' in thrown ? !/CERT|ERR_INVALID/.test(`${thrown.code}`) : isTransient(thrown.cause);
}

/** Returns whether S3 has refused temporary credentials because they have ended. */
export const isExpired = ({ code = '' }: S3Error): boolean =>
  /^(ExpiredToken(Exception)?|InvalidToken|TokenRefreshRequired)$/.test(code);

/** A client for the RPC API of the IPFS node Kubo: https://docs.ipfs.tech/reference/kubo/rpc/ */

/** One RPC command. */
export interface KuboRequest {
  /** For example `files/read`. */
  readonly command: string;
  readonly args: Readonly<Record<string, string>>;
  readonly file?: Uint8Array;
  /** Reading of the response stops once it exceeds this size. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

const ERROR_BYTES = 1_024;

/**
 * `api` may include a user and password.
 * @throws Kubo's error message, or the connection error
 */
export async function callKubo(api: URL, request: KuboRequest): Promise<Buffer> {
  const { command, args, file, maxBytes, signal } = request;
  const body = new FormData();
  if (file) body.set('file', new Blob([file as Uint8Array<ArrayBuffer>]));
  const login = Buffer.from(decodeURIComponent(`${api.username}:${api.password}`));
  const headers: Record<string, string> =
    api.username === '' ? {} : { authorization: `Basic ${login.toString('base64')}` };
  const url = `${api.origin}/api/v0/${command}?${new URLSearchParams(args)}`;
  const response = await fetch(url, {
    method: 'POST',
    headers,
    signal,
    redirect: 'error',
    ...(file ? { body } : {}),
  }).catch((thrown: Error) => Promise.reject(thrown.cause ?? thrown));
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    chunks.push(chunk);
    bytes += chunk.byteLength;
    if (bytes > (response.ok ? maxBytes : ERROR_BYTES)) break;
  }
  const answer = Buffer.concat(chunks);
  if (response.ok) return answer;
  // Only printable ASCII is quoted, so that another server at this address cannot send control
  // characters to a terminal.
  const [, message = "the server does not look like Kubo's RPC API"] =
    /"Message":"([ !#-~]{1,300})/.exec(`${answer}`) ?? [];
  throw new Error(`HTTP ${response.status}: ${message}`);
}

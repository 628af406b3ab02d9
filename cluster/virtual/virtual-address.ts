/**
 * Virtual actor addresses have the form `skein://<kind>/<key>`, with the key percent-encoded. They
 * name no node.
 */
import { failure, LIMITS, type Result, success } from '../../contracts/index.ts';
import { encodeKey } from '../ownership/state-key.ts';

export interface VirtualAddress {
  readonly kind: string;
  readonly key: string;
}

const SCHEME = 'skein://';
const KIND = /^[A-Za-z][A-Za-z0-9_-]{0,63}$/;
/** The length of the longest prefix of a stored key, `dir.<kind>.due.`, without the kind. */
const PREFIX_LENGTH = 'dir..due.'.length;

/** Formats the address of a virtual actor. */
export const formatVirtualAddress = ({ kind, key }: VirtualAddress): string =>
  `${SCHEME}${kind}/${encodeURIComponent(key)}`;

/** Parses the address of a virtual actor. Fails with ADDRESS_INVALID. */
export function parseVirtualAddress(text: string): Result<VirtualAddress, 'ADDRESS_INVALID'> {
  const expected = 'skein://<kind>/<key> with a percent-encoded key';
  const refuse = () =>
    failure('ADDRESS_INVALID', { address: String(text).slice(0, 200), expected });
  if (typeof text !== 'string' || !text.startsWith(SCHEME) || text.length > 4_096) return refuse();
  const [kind = '', encoded = '', ...more] = text.slice(SCHEME.length).split('/');
  if (!isKind(kind) || more.length > 0) return refuse();
  const key = decoded(encoded);
  return key !== undefined && isKey(kind, key) ? success({ kind, key }) : refuse();
}

/** Accepts up to 64 letters, digits, `-` and `_`, starting with a letter. */
export const isKind = (kind: string): boolean => KIND.test(kind);

/** Accepts any well-formed string that fits in a key of the shared state after encoding. */
export const isKey = (kind: string, key: string): boolean =>
  key.length > 0 &&
  key.length <= LIMITS.stateKeyLength &&
  key.isWellFormed() &&
  PREFIX_LENGTH + kind.length + encodeKey(key).length <= LIMITS.stateKeyLength;

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

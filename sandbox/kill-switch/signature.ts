/**
 * Signs kill switch statements over a domain and their canonical JSON, so one kind of statement
 * cannot pass for another.
 */

import { canonicalJson, type NodeId } from '../../contracts/index.ts';
import { keyText, type NodeKey } from '../../transport/index.ts';

export interface Signed {
  readonly node: NodeId;
  /** The public key, from which the node ID is derived. */
  readonly key: string;
  /** Encoded as base64url. */
  readonly signature: string;
}

export function signatureOf(domain: string, what: object, key: NodeKey): Signed {
  const bytes = Buffer.from(domain + canonicalJson(what));
  const signature = Buffer.from(key.sign(bytes)).toString('base64url');
  return { node: key.id, key: keyText(key.publicKey), signature };
}

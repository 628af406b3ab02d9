/** Actor addresses: `skein://<node>/<thread>/<path>`. The path is the line of names from the root, `root/orders/42`. */
import { failure } from './errors.ts';
import { isGeneratedName, isSafeName, type NodeId, type ThreadName } from './ids.ts';
import { LIMITS } from './limits.ts';
import { type Result, success } from './outcome.ts';

/** Where an actor is: its node, its thread and its path there. */
export interface Address {
  readonly node: NodeId;
  readonly thread: ThreadName;
  readonly path: string;
}

const SCHEME = 'skein://';
const EXPECTED =
  'skein://<node>/<thread>/<name>[/<name>…], names of letters, digits, ".", "_", "-"';

/** The text of an address, as logs and messages have it. */
export const formatAddress = ({ node, thread, path }: Address): string =>
  `${SCHEME}${node}/${thread}/${path}`;

/** Reads what `formatAddress` wrote. */
export function parseAddress(text: string): Result<Address, 'ADDRESS_INVALID'> {
  const refuse = () =>
    failure('ADDRESS_INVALID', { address: String(text).slice(0, 200), expected: EXPECTED });
  if (typeof text !== 'string' || !text.startsWith(SCHEME) || text.length > 4_096) return refuse();
  const [node, thread, ...names] = text.slice(SCHEME.length).split('/');
  if (node === undefined || thread === undefined || names.length === 0) return refuse();
  if (names.length > LIMITS.pathDepth || ![node, thread].every(isSafeName)) return refuse();
  if (!names.every((name) => isSafeName(name) || isGeneratedName(name))) return refuse();
  return success({ node: node as NodeId, thread: thread as ThreadName, path: names.join('/') });
}

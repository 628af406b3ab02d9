/**
 * Gives a run's owner the code of the node on which an upgrade was requested. During a rolling deploy,
 * the owner may still have another release.
 */
import {
  type Failure,
  failure,
  type NodeId,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { type CodeOrigin, findInRelease } from '../engine/start/deployed-code.ts';
import type { PrepareParts } from '../engine/start/prepare-run.ts';
import type { PeerCalls } from './peer-calls.ts';
import { checkedReply, isOfferedCode, OWNER_MS } from './peer-schemas.ts';

type OfferedCode = Readonly<Record<string, SkillPackage>> | null;

interface Offer {
  readonly owner: NodeId;
  /** Why the code could not be loaded. It may quote this node's files, so the owner does not get it. */
  problem?: Failure;
}

const NOT_LOADED = failure('SKILL_REFUSED', {
  skill: 'the new code',
  reason: 'the requesting node could not supply it',
});

export class CodeOffers {
  readonly #prepare: PrepareParts;
  readonly #open = new Set<Offer>();

  constructor(prepare: PrepareParts) {
    this.#prepare = prepare;
  }

  /** Lets `owner` fetch code until it has answered a request. No node may do so at any other time. */
  async during<T>(owner: NodeId, request: () => Promise<Result<T>>): Promise<Result<T>> {
    const offer: Offer = { owner };
    this.#open.add(offer);
    const reply = await request().finally(() => this.#open.delete(offer));
    const isNotLoaded = !reply.ok && reply.error.message === NOT_LOADED.error.message;
    return (isNotLoaded && offer.problem) || reply;
  }

  /** Returns null if the owner must read the code itself. */
  async serve(origin: CodeOrigin, from: NodeId | undefined): Promise<Result<OfferedCode>> {
    const offers = [...this.#open].filter(({ owner }) => owner === from);
    if (offers.length === 0) return NOT_LOADED;
    const found = await findInRelease(origin, this.#prepare);
    if (!found.ok) {
      for (const offer of offers) offer.problem = found;
      return NOT_LOADED;
    }
    const skills = [...(found.value ?? [])];
    // A node executes unsandboxed code only from its own files.
    const isPortable =
      skills.length > 0 && skills.every(([, { manifest }]) => manifest.sandbox !== false);
    return success(isPortable ? Object.fromEntries(skills) : null);
  }
}

/** Fetches the code that a node offers. Fails with SKILL_REFUSED, PEER_AWAY or NODE_AWAY. */
export async function fetchCode(
  calls: PeerCalls,
  node: NodeId,
  origin: CodeOrigin,
): ReturnType<typeof findInRelease> {
  const reply = await calls.call<OfferedCode>(node, 'code', origin, OWNER_MS);
  const code = checkedReply(node, reply, isOfferedCode);
  if (!code.ok) return code;
  return success(code.value ? new Map(Object.entries(code.value)) : undefined);
}

/**
 * Tracks how reliably each member answers this node, so that operators can diagnose a slow node. It
 * plays no part in failure detection. Averages are smoothed like TCP's round-trip time (RFC 6298:
 * each sample has a weight of 1/8).
 */
import type { NodeId } from '../../contracts/index.ts';

/** The recent responsiveness of another node. */
export interface PeerHealthReport {
  readonly node: NodeId;
  /** The smoothed fraction of direct probes that were acknowledged, from 0 to 1. */
  readonly score: number;
  /** The smoothed round-trip time, or null before the first ack. */
  readonly roundTripMs: number | null;
  readonly heardMsAgo: number;
}

interface Peer {
  score: number;
  roundTripMs: number | undefined;
  heardMs: number;
  asked: { readonly seq: number; readonly atMs: number } | undefined;
}

const SAMPLE_SHARE = 1 / 8;

const smoothed = (before: number, sample: number): number =>
  before + SAMPLE_SHARE * (sample - before);

export class PeerHealth {
  readonly #peers = new Map<NodeId, Peer>();

  /** Records a sent probe. An earlier probe that is still outstanding counts as missed. */
  asked(node: NodeId, seq: number, nowMs: number): void {
    const peer = this.#peer(node, nowMs);
    if (peer.asked) peer.score = smoothed(peer.score, 0);
    peer.asked = { seq, atMs: nowMs };
  }

  answered(node: NodeId, seq: number, nowMs: number): void {
    const peer = this.#peers.get(node);
    if (peer?.asked?.seq !== seq) return;
    const roundTripMs = nowMs - peer.asked.atMs;
    peer.score = smoothed(peer.score, 1);
    peer.roundTripMs =
      peer.roundTripMs === undefined ? roundTripMs : smoothed(peer.roundTripMs, roundTripMs);
    peer.asked = undefined;
  }

  /** Records that any message arrived from the node. */
  heard(node: NodeId, nowMs: number): void {
    this.#peer(node, nowMs).heardMs = nowMs;
  }

  forget(node: NodeId): void {
    this.#peers.delete(node);
  }

  report(nowMs: number): readonly PeerHealthReport[] {
    return Array.from(this.#peers, ([node, { score, roundTripMs = null, heardMs }]) => ({
      node,
      score: Math.round(score * 100) / 100,
      roundTripMs: roundTripMs === null ? null : Math.round(roundTripMs * 10) / 10,
      heardMsAgo: Math.round(nowMs - heardMs),
    }));
  }

  #peer(node: NodeId, nowMs: number): Peer {
    const known = this.#peers.get(node);
    if (known) return known;
    const peer: Peer = { score: 1, roundTripMs: undefined, heardMs: nowMs, asked: undefined };
    this.#peers.set(node, peer);
    return peer;
  }
}

/**
 * Nodes witness each other's transparency logs. A witness remembers the last checkpoint of each log
 * and cosigns a later one only if it is consistent with that. A node that presents two different
 * logs therefore finds no witness that signs both.
 */

import fs from 'node:fs';
import { dirname, join } from 'node:path';
import Type from 'typebox';
import type { MemberReport } from '../../cluster/index.ts';
import { type Clock, checker, type NodeId } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import { WITNESS, type witnessActor } from '../../runtime/index.ts';
import { writeFileDurably } from '../../store/index.ts';
import {
  isSignedBy,
  keyText,
  type NodeKey,
  nodeIdOf,
  parseKeyText,
} from '../../transport/index.ts';
import { type Checkpoint, cosign, readCheckpoint, verifyConsistency } from './checkpoints.ts';
import type { TransparencyLog } from './transparency-log.ts';

/** Returns the name under which a node signs its own log and cosigns others. */
export const logNameOf = (node: string): string => `skein.dev/${node}`;

/** A witness's signature on the checkpoint in a proof. */
export interface Cosignature {
  /** The witness's public key. */
  readonly publicKey: string;
  /** The signature line that is appended to the checkpoint. */
  readonly line: string;
}

export interface WitnessParts {
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
  readonly key: NodeKey;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly dataDir: string;
}

type Answer =
  | { readonly kind: 'signed'; readonly by: Cosignature }
  /** The witness last saw the log at this size, so the consistency proof must start there. */
  | { readonly kind: 'seen'; readonly size: number }
  | { readonly kind: 'refused'; readonly reason: string };

const ASK_TIMEOUT_MS = 2_000;
/** The number of witnesses asked. A node that forks its log must deceive all of them. */
const WITNESS_COUNT = 3;
const hash = Type.String({ maxLength: 44 });
const checkRequest = checker(
  Type.Object({
    publicKey: hash,
    checkpoint: Type.String({ maxLength: 4_096 }),
    from: Type.Integer({ minimum: 0 }),
    proof: Type.Array(hash, { maxItems: 64 }),
  }),
);

/** Collects cosignatures for this node's log, and cosigns the logs of other nodes. */
export class Witnesses {
  readonly #parts: WitnessParts;
  /** The log size that each witness is known to have seen. */
  readonly #witnessedSizes = new Map<NodeId, number>();
  /** The last checkpoint that this node cosigned for each log. */
  readonly #checkpoints = new Map<string, string>();

  constructor(parts: WitnessParts) {
    this.#parts = parts;
  }

  /** This node's key. */
  get key(): NodeKey {
    return this.#parts.key;
  }

  get hasOthers(): boolean {
    return this.#others().length > 0;
  }

  #others(): readonly NodeId[] {
    const { system, members } = this.#parts;
    return members().flatMap(({ node, status }) =>
      status === 'alive' && node !== system.node ? node : [],
    );
  }

  /** Returns the cosignatures of the witnesses that reply in time. */
  async sign(log: TransparencyLog): Promise<readonly Cosignature[]> {
    const signed = await Promise.all(
      this.#others()
        .toSorted()
        .slice(0, WITNESS_COUNT)
        .map((node) => this.#ask(node, log)),
    );
    return signed.flatMap((each) => each ?? []);
  }

  async #ask(node: NodeId, log: TransparencyLog): Promise<Cosignature | undefined> {
    const { system, key } = this.#parts;
    const ref = system.refAt(`skein://${node}/main/root/${WITNESS}`);
    if (!ref.ok) return undefined;
    const checkpoint = log.checkpoint();
    let from = Math.min(this.#witnessedSizes.get(node) ?? 0, log.size);
    for (let tries = 2; tries > 0; tries--) {
      const proof = log.consistencyProof(from).map((each) => each.toString('base64'));
      const shown = { publicKey: keyText(key.publicKey), checkpoint, from, proof };
      const target = ref.value as RefOf<typeof witnessActor>;
      const asked = await system.ask(target, 'look', shown, { timeoutMs: ASK_TIMEOUT_MS });
      if (asked.kind !== 'answered') return undefined;
      const answer = asked.value as Answer;
      if (answer.kind === 'refused')
        system.log.error('witness refused to cosign the transparency log', {
          peer: node,
          reason: answer.reason,
        });
      if (answer.kind === 'refused') return undefined;
      this.#witnessedSizes.set(node, answer.kind === 'seen' ? answer.size : log.size);
      if (answer.kind === 'signed') return answer.by;
      if (answer.size > log.size) {
        system.log.error(
          'witness has seen a longer transparency log than exists; the data directory may have been restored from an older backup',
          { peer: node, seen: answer.size, there: log.size },
        );
        return undefined;
      }
      from = answer.size;
    }
    return undefined;
  }

  /** Cosigns a checkpoint if it is consistent with the last one seen. */
  cosignCheckpoint(request: unknown): Answer {
    const { system, key, members, clock } = this.#parts;
    const refused = (reason: string): Answer => ({ kind: 'refused', reason });
    const checked = checkRequest(request);
    if (!checked.ok) return refused('the request is not a valid checkpoint request');
    const given = checked.value;
    const publicKey = parseKeyText(given.publicKey);
    const node = publicKey && nodeIdOf(publicKey);
    if (!node || !members().some((each) => each.node === node))
      return refused('the requesting node is not a member');
    const now = readCheckpoint(given.checkpoint, (bytes, signature) =>
      isSignedBy(publicKey, bytes, signature),
    );
    if (now?.origin !== logNameOf(node))
      return refused('the checkpoint is not signed by the requesting node');
    const seen = this.#lastOf(node);
    if (seen.size !== given.from) return { kind: 'seen', size: seen.size };
    const proof = given.proof.map((each) => Buffer.from(each, 'base64'));
    if (!verifyConsistency(seen, now, proof)) {
      system.log.error(
        'node presented a transparency log that contradicts its earlier checkpoint',
        {
          peer: node,
          before: seen.size,
          now: now.size,
        },
      );
      return refused(`the log is inconsistent with its earlier checkpoint of ${seen.size} entries`);
    }
    this.#saveCheckpoint(node, given.checkpoint);
    const line = cosign(now, { ...key, name: logNameOf(key.id) }, clock.wallMs());
    return { kind: 'signed', by: { publicKey: keyText(key.publicKey), line } };
  }

  #fileOf(node: string): string | undefined {
    const { dataDir } = this.#parts;
    return dataDir === 'memory' ? undefined : join(dataDir, 'receipts', `seen-${node}`);
  }

  #saveCheckpoint(node: string, checkpoint: string): void {
    const file = this.#fileOf(node);
    if (file) makeFolder(dirname(file));
    if (file) writeFileDurably(file, checkpoint);
    this.#checkpoints.set(node, checkpoint);
  }

  #lastOf(node: string): Pick<Checkpoint, 'size' | 'root'> {
    const file = this.#fileOf(node);
    const kept = file && fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    const last = this.#checkpoints.get(node) ?? kept;
    return readCheckpoint(last, () => true) ?? { size: 0, root: Buffer.alloc(0) };
  }
}

/**
 * Nodes look at each other's logs of receipts. Each remembers the last state that it has seen of a log and signs a later one only if that has grown out of it:
 * a node that shows two people two logs finds nobody who signs for both.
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
import { type Checkpoint, cosign, hasGrownFrom, readCheckpoint } from './checkpoints.ts';
import type { TransparencyLog } from './transparency-log.ts';

/** How a node signs for its log, and for those of others. */
export const logNameOf = (node: string): string => `skein.dev/${node}`;

/** That somebody has seen the log as it is in a proof. */
export interface Cosignature {
  /** Of the witness. */
  readonly publicKey: string;
  /** As it stands under the checkpoint. */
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
  /** It remembers a log of this size: the proof has to begin there. */
  | { readonly kind: 'seen'; readonly size: number }
  | { readonly kind: 'refused'; readonly reason: string };

const ASK_MS = 2_000;
/** Nodes that are asked: who shows two logs has to deceive all of them. */
const ASKED = 3;
const hash = Type.String({ maxLength: 44 });
const isShown = checker(
  Type.Object({
    publicKey: hash,
    checkpoint: Type.String({ maxLength: 4_096 }),
    from: Type.Integer({ minimum: 0 }),
    proof: Type.Array(hash, { maxItems: 64 }),
  }),
);

/** Has the others look at the log of this node, and looks at theirs. */
export class Witnesses {
  readonly #parts: WitnessParts;
  /** What others are known to have seen. */
  readonly #shown = new Map<NodeId, number>();
  /** The last state of each log that this node has signed for. */
  readonly #seen = new Map<string, string>();

  constructor(parts: WitnessParts) {
    this.#parts = parts;
  }

  /** Of this node. */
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

  /** Of those that answer soon. */
  async sign(log: TransparencyLog): Promise<readonly Cosignature[]> {
    const signed = await Promise.all(
      this.#others()
        .toSorted()
        .slice(0, ASKED)
        .map((node) => this.#ask(node, log)),
    );
    return signed.flatMap((each) => each ?? []);
  }

  async #ask(node: NodeId, log: TransparencyLog): Promise<Cosignature | undefined> {
    const { system, key } = this.#parts;
    const ref = system.refAt(`skein://${node}/main/root/${WITNESS}`);
    if (!ref.ok) return undefined;
    const checkpoint = log.checkpoint();
    let from = Math.min(this.#shown.get(node) ?? 0, log.size);
    for (let tries = 2; tries > 0; tries--) {
      const proof = log.grownFrom(from).map((each) => each.toString('base64'));
      const shown = { publicKey: keyText(key.publicKey), checkpoint, from, proof };
      const target = ref.value as RefOf<typeof witnessActor>;
      const asked = await system.ask(target, 'look', shown, { timeoutMs: ASK_MS });
      if (asked.kind !== 'answered') return undefined;
      const answer = asked.value as Answer;
      if (answer.kind === 'refused')
        system.log.error('another node does not sign for the log of receipts', {
          peer: node,
          reason: answer.reason,
        });
      if (answer.kind === 'refused') return undefined;
      this.#shown.set(node, answer.kind === 'seen' ? answer.size : log.size);
      if (answer.kind === 'signed') return answer.by;
      if (answer.size > log.size) {
        system.log.error(
          'another node has seen more of the log of receipts than there is: was an older copy of the data directory restored?',
          { peer: node, seen: answer.size, there: log.size },
        );
        return undefined;
      }
      from = answer.size;
    }
    return undefined;
  }

  /** Signs what has grown out of what it has seen. */
  look(request: unknown): Answer {
    const { system, key, members, clock } = this.#parts;
    const refused = (reason: string): Answer => ({ kind: 'refused', reason });
    const checked = isShown(request);
    if (!checked.ok) return refused('this is no state of a log');
    const given = checked.value;
    const publicKey = parseKeyText(given.publicKey);
    const node = publicKey && nodeIdOf(publicKey);
    if (!node || !members().some((each) => each.node === node)) return refused('it is no member');
    const now = readCheckpoint(given.checkpoint, (bytes, signature) =>
      isSignedBy(publicKey, bytes, signature),
    );
    if (now?.origin !== logNameOf(node)) return refused('its log is not signed by it');
    const seen = this.#lastOf(node);
    if (seen.size !== given.from) return { kind: 'seen', size: seen.size };
    const proof = given.proof.map((each) => Buffer.from(each, 'base64'));
    if (!hasGrownFrom(seen, now, proof)) {
      system.log.error('a node shows a log of receipts that contradicts what it has shown before', {
        peer: node,
        before: seen.size,
        now: now.size,
      });
      return refused(`what it has shown before, of ${seen.size} entries, is not in it`);
    }
    this.#keep(node, given.checkpoint);
    const line = cosign(now, { ...key, name: logNameOf(key.id) }, clock.wallMs());
    return { kind: 'signed', by: { publicKey: keyText(key.publicKey), line } };
  }

  #fileOf(node: string): string | undefined {
    const { dataDir } = this.#parts;
    return dataDir === 'memory' ? undefined : join(dataDir, 'receipts', `seen-${node}`);
  }

  #keep(node: string, checkpoint: string): void {
    const file = this.#fileOf(node);
    if (file) makeFolder(dirname(file));
    if (file) writeFileDurably(file, checkpoint);
    this.#seen.set(node, checkpoint);
  }

  #lastOf(node: string): Pick<Checkpoint, 'size' | 'root'> {
    const file = this.#fileOf(node);
    const kept = file && fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    const last = this.#seen.get(node) ?? kept;
    return readCheckpoint(last, () => true) ?? { size: 0, root: Buffer.alloc(0) };
  }
}

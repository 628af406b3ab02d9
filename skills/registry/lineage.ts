/**
 * Records which version each skill name resolves to. A skill's lineage is one file of hash-chained
 * promotions, called generations.
 */
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  canonicalJson,
  failure,
  fits,
  isSafeName,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { fileStamp, makeFolder } from '../../host/index.ts';
import { writeFileDurably } from '../../store/index.ts';

/** The most run receipts that a promotion records. */
export const PROMOTION_RECEIPTS_MAX = 1_000;
const text = Type.String({ maxLength: 300 });
const count = Type.Integer({ minimum: 0 });
const EvaluationSchema = Type.Object({
  /** The hash of the examples, and of the oracle's content if there was one. */
  evaluator: text,
  examples: count,
  /** The number of examples that the version got right. */
  correct: count,
  /** The same for the version that it replaced. */
  correctBefore: count,
  /** The number of executions that agreed on each output. */
  replicas: count,
  /** Set if workers scored the version: how many of its outputs each operator's workers confirmed. */
  operators: Type.Optional(Type.Record(text, count)),
  /** Set if a model wrote the version. `ancestors` are content hashes, nearest first. */
  proposal: Type.Optional(
    Type.Object({ model: text, seed: count, ancestors: Type.Array(text, { maxItems: 1_000 }) }),
  ),
});
/** How a version scored against examples. */
export type Evaluation = Static<typeof EvaluationSchema>;
/** The schema of a decision to promote a skill version. */
export const PromotionSchema = Type.Object(
  {
    name: text,
    version: text,
    contentHash: text,
    by: text,
    why: text,
    /** The hash of the generation that was current when the decision was made. */
    parent: Type.Union([text, Type.Null()]),
    /** The evidence for the decision: the hash of each run receipt, by run ID. */
    receipts: Type.Record(text, text, { maxProperties: PROMOTION_RECEIPTS_MAX }),
    evaluation: Type.Optional(EvaluationSchema),
  },
  { additionalProperties: false },
);
const GenerationSchema = Type.Object({
  said: Type.Object({ ...PromotionSchema.properties, atMs: Type.Number() }),
  /**
   * The hash of the canonical JSON of `said`. It is the entry in the transparency log of `node`
   * that `proof` covers.
   */
  hash: text,
  node: Type.Object({ id: text, publicKey: text }),
  proof: Type.String(),
});
/** A decision that a skill name resolves to a particular version. */
export type Promotion = Static<typeof PromotionSchema>;
/** A promotion that was recorded in a transparency log. */
export type Generation = Static<typeof GenerationSchema>;
const isLineage = fits(Type.Array(GenerationSchema));

/**
 * The lineage files in a directory that the nodes of a group share. A changed file takes effect
 * immediately.
 */
export class Lineages {
  readonly #folder: string;
  readonly #cache = new Map<string, { stamp: string; all: readonly Generation[] }>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * Returns a skill's generations, oldest first. The last is current. Fails with LINEAGE_BROKEN.
   */
  of(name: string): Result<readonly Generation[]> {
    const file = join(this.#folder, `${name}.lineage`);
    try {
      const stamp = isSafeName(name) ? fileStamp(file) : undefined;
      const known = this.#cache.get(name);
      if (stamp === undefined) return success([]);
      if (known?.stamp === stamp) return success(known.all);
      const all: unknown = JSON.parse(readFileSync(file, 'utf8'));
      if (!isLineage(all) || !all.every(followsFrom))
        return failure('LINEAGE_BROKEN', {
          skill: name,
          reason: `the hash chain in ${file} is broken`,
        });
      this.#cache.set(name, { stamp, all });
      return success(all);
    } catch (thrown) {
      return failure('LINEAGE_BROKEN', { skill: name, reason: `${file}: ${reasonOf(thrown)}` });
    }
  }

  /**
   * Appends a generation. Fails with VERSION_REFUSED if its parent is no longer current, with
   * FILE_UNWRITABLE or with LINEAGE_BROKEN.
   */
  add(generation: Generation): Result<Generation> {
    const { name: skill, version } = generation.said;
    const before = this.of(skill);
    if (!before.ok) return before;
    const all = [...before.value, generation];
    const reason = 'the lineage changed concurrently; review it and retry';
    if (!all.every(followsFrom)) return failure('VERSION_REFUSED', { skill, version, reason });
    const written = this.replace(skill, all);
    return written.ok ? success(generation) : written;
  }

  /** Returns the names of the skills that have a lineage. */
  names(): readonly string[] {
    const files = existsSync(this.#folder) ? readdirSync(this.#folder) : [];
    return files.flatMap((file) => /^(.+)\.lineage$/.exec(file)?.[1] ?? []);
  }

  /** Replaces a skill's generations. Fails with LINEAGE_BROKEN or FILE_UNWRITABLE. */
  replace(skill: string, all: readonly Generation[]): Result<void> {
    if (!isSafeName(skill) || !isLineage(all) || !all.every(followsFrom))
      return failure('LINEAGE_BROKEN', { skill, reason: 'the new hash chain is broken' });
    const file = join(this.#folder, `${skill}.lineage`);
    try {
      makeFolder(this.#folder);
      if (all.length === 0) rmSync(file, { force: true });
      else writeFileDurably(file, JSON.stringify(all));
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
    }
  }
}

const followsFrom = (each: Generation, at: number, all: readonly Generation[]): boolean =>
  each.hash === hash('sha256', canonicalJson(each.said)) &&
  each.said.parent === (all[at - 1]?.hash ?? null);

/** Which version a skill's name stands for, and how it came to: generations, each with the hash of the one before, in one file for each skill. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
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

const text = Type.String({ maxLength: 300 });
/** What somebody has decided about a skill. */
export const PromotionSchema = Type.Object(
  {
    name: text,
    version: text,
    contentHash: text,
    by: text,
    why: text,
    /** The hash of the generation in use when it was decided. */
    parent: Type.Union([text, Type.Null()]),
    /** What it was decided by: the hash of each receipt, by its run. */
    receipts: Type.Record(text, text, { maxProperties: 1_000 }),
  },
  { additionalProperties: false },
);
const GenerationSchema = Type.Object({
  said: Type.Object({ ...PromotionSchema.properties, atMs: Type.Number() }),
  /** Of `said`, as canonical JSON: the entry in the log of `node`, which `proof` is for. */
  hash: text,
  node: Type.Object({ id: text, publicKey: text }),
  proof: Type.String(),
});
/** That a name is to stand for a version. */
export type Promotion = Static<typeof PromotionSchema>;
/** A promotion that was logged. */
export type Generation = Static<typeof GenerationSchema>;
const isLineage = fits(Type.Array(GenerationSchema));

/** The lineages in a folder, which the nodes of a group have together. A file counts as soon as it has changed. */
export class Lineages {
  readonly #folder: string;
  readonly #read = new Map<string, { stamp: string; all: readonly Generation[] }>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Oldest first; the last is in use. Failure: LINEAGE_BROKEN. */
  of(name: string): Result<readonly Generation[]> {
    const file = join(this.#folder, `${name}.lineage`);
    try {
      const stamp = isSafeName(name) ? fileStamp(file) : undefined;
      const known = this.#read.get(name);
      if (stamp === undefined) return success([]);
      if (known?.stamp === stamp) return success(known.all);
      const all: unknown = JSON.parse(readFileSync(file, 'utf8'));
      if (!isLineage(all) || !all.every(followsFrom))
        return failure('LINEAGE_BROKEN', {
          skill: name,
          reason: `the hashes in ${file} do not fit`,
        });
      this.#read.set(name, { stamp, all });
      return success(all);
    } catch (thrown) {
      return failure('LINEAGE_BROKEN', { skill: name, reason: `${file}: ${reasonOf(thrown)}` });
    }
  }

  /** Failures: VERSION_REFUSED when its parent is not in use any more, FILE_UNWRITABLE, and that of `of`. */
  add(generation: Generation): Result<Generation> {
    const { name: skill, version } = generation.said;
    const before = this.of(skill);
    if (!before.ok) return before;
    const [all, file] = [[...before.value, generation], join(this.#folder, `${skill}.lineage`)];
    const reason = 'another generation has come meanwhile: look at the lineage, and try again';
    if (!all.every(followsFrom)) return failure('VERSION_REFUSED', { skill, version, reason });
    try {
      makeFolder(this.#folder);
      writeFileDurably(file, JSON.stringify(all));
      return success(generation);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
    }
  }
}

const followsFrom = (each: Generation, at: number, all: readonly Generation[]): boolean =>
  each.hash === hash('sha256', canonicalJson(each.said)) &&
  each.said.parent === (all[at - 1]?.hash ?? null);

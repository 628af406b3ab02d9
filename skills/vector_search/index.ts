import type { ContextOf } from 'skein/skill';

interface Input {
  texts: { id?: string; name?: string; text?: string }[];
  query: string;
  /** Default: the built-in English embedding model, which needs no network. */
  model?: string;
  limit?: number;
}

interface Found {
  id: string;
  /** The similarity, from 0 to 1. */
  score: number;
  /** The passage that is most similar to the query. */
  excerpt: string;
}

const PASSAGE_CHARACTERS = 600;
const PASSAGES_MAX = 1_000;
const BATCH_SIZE = 100;
/** Bounds the memory that the vectors of one call take. */
const BATCH_NUMBERS = 65_000;

/** Ranks texts by the embeddings of their passages, so synonyms match too. */
export default async function vectorSearch(
  { texts, query, model = 'offline', limit = 10 }: Input,
  ctx: ContextOf<'llm'>,
): Promise<Found[]> {
  const passages = texts.flatMap(({ name = '', id = name, text = '' }) =>
    passagesOf(text).map((excerpt) => ({ id, excerpt })),
  );
  if (passages.length > PASSAGES_MAX)
    throw new RangeError(
      `the texts have ${passages.length} passages, and the limit is ${PASSAGES_MAX}: for up to 20,000, store them with remember and search them with recall`,
    );
  const vectorsOf = async (some: string[]): Promise<number[][]> =>
    (await ctx.llm.embed({ model, texts: some })).vectors;
  const [wanted = []] = await vectorsOf([query]);
  const best = new Map<string, Found>();
  const size = Math.min(BATCH_SIZE, Math.ceil(BATCH_NUMBERS / wanted.length));
  for (let at = 0; at < passages.length; at += size) {
    const some = passages.slice(at, at + size);
    const vectors = await vectorsOf(some.map(({ excerpt }) => excerpt));
    for (const [place, { id, excerpt }] of some.entries()) {
      const score = Math.round(cosineSimilarity(wanted, vectors[place] ?? []) * 100) / 100;
      if (score > (best.get(id)?.score ?? 0)) best.set(id, { id, score, excerpt });
    }
  }
  return [...best.values()]
    .sort((a, b) => b.score - a.score || (a.id < b.id ? -1 : 1))
    .slice(0, limit);
}

/** Groups consecutive sentences into passages of at most `PASSAGE_CHARACTERS`. */
function passagesOf(text: string): string[] {
  const passages: string[] = [];
  for (const part of text.split(/\n\s*\n|(?<=[.!?])\s+/)) {
    const last = passages.pop() ?? '';
    const next = part.replace(/\s+/g, ' ').trim().slice(0, PASSAGE_CHARACTERS).toWellFormed();
    const together = `${last} ${next}`.trim();
    passages.push(...(together.length > PASSAGE_CHARACTERS ? [last, next] : [together]));
  }
  return passages.filter((passage) => passage !== '');
}

/** Returns the cosine similarity of two vectors. */
function cosineSimilarity(one: number[], other: number[]): number {
  let [product, left, right] = [0, 0, 0];
  for (const [at, value] of one.entries()) {
    const beside = other[at] ?? 0;
    product += value * beside;
    left += value * value;
    right += beside * beside;
  }
  return product / (Math.sqrt(left * right) || 1);
}

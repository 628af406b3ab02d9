/** Validates requests to an agent's memory and to an index, from skills and from programs. */

import Type from 'typebox';
import { LIMITS } from '../limits.ts';
import { closed, fits } from '../validation/check.ts';
import { SEARCH_MODES } from './search-modes.ts';

/** The goal may be the whole message that the agent has to answer. */
const GOAL_LENGTH = 100_000;
const agent = Type.String({ minLength: 1, maxLength: 64 });
const text = Type.String({ pattern: '\\S', maxLength: LIMITS.memoryTextLength });
const limit = Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000 }));
const mode = Type.Optional(Type.Enum(SEARCH_MODES));
/** The last millisecond of the year 9999. */
const LATEST_MS = 253_402_300_799_999;
const ids = Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 100 });

const isRemember = fits(
  Type.Object(
    {
      agent,
      text,
      about: Type.Optional(Type.String({ minLength: 1, maxLength: 200 })),
      replaces: Type.Optional(ids),
      pinned: Type.Optional(Type.Boolean()),
      importance: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })),
      atMs: Type.Optional(Type.Integer({ minimum: 0, maximum: LATEST_MS })),
    },
    closed,
  ),
);
const isRecall = fits(
  Type.Object(
    {
      agent,
      goal: Type.Optional(Type.String({ maxLength: GOAL_LENGTH })),
      mode,
      maxTokens: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000_000 })),
      limit,
      backend: Type.Optional(Type.String({ minLength: 1, maxLength: 200 })),
    },
    closed,
  ),
);
const isForget = fits(Type.Object({ agent, ids }, closed));

const documentId = Type.String({ minLength: 1, maxLength: 1_024 });
const metadata = Type.Optional(
  Type.Object(
    {},
    { additionalProperties: Type.Union([Type.String(), Type.Number(), Type.Boolean()]) },
  ),
);
/** The components are stored as 32-bit floats. */
const vector = Type.Optional(
  Type.Array(Type.Number({ minimum: -3e38, maximum: 3e38 }), {
    minItems: 1,
    maxItems: LIMITS.vectorDimensions,
  }),
);
const passage = Type.Object(
  {
    id: documentId,
    text,
    part: Type.Optional(Type.Integer({ minimum: 0 })),
    parts: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.indexPassages })),
    metadata,
    vector,
  },
  closed,
);
const hasPassages = fits(
  Type.Object({ agent, passages: Type.Array(passage, { maxItems: 100 }) }, closed),
);
function isIndex(request: unknown): boolean {
  if (!hasPassages(request)) return false;
  const { passages } = request;
  const lengths = new Map(passages.map(({ id, parts = 1 }) => [id, parts]));
  return (
    new Set(passages.map(({ id, part = 0 }) => `${part} ${id}`)).size === passages.length &&
    passages.every(
      ({ id, part = 0, parts = 1, metadata = {} }) =>
        part < parts &&
        parts === lengths.get(id) &&
        Buffer.byteLength(JSON.stringify(metadata)) <= LIMITS.documentMetadataBytes,
    )
  );
}
const hasSearchFields = fits(
  Type.Object(
    {
      agent,
      query: Type.Optional(Type.String({ minLength: 1, maxLength: GOAL_LENGTH })),
      vector,
      mode,
      where: metadata,
      limit,
    },
    closed,
  ),
);
const isSearch = (request: unknown): boolean =>
  hasSearchFields(request) &&
  (request.query !== undefined || (request.vector !== undefined && request.mode !== 'keyword'));
const isUnindex = fits(
  Type.Object({ agent, ids: Type.Array(documentId, { maxItems: 1_000 }) }, closed),
);

const CALLS = {
  remember: {
    isOne: isRemember,
    shape: `{ agent, text, about?, replaces?, pinned?, importance?, atMs? }, with a non-blank text of at most ${LIMITS.memoryTextLength} characters, an importance from 0 to 1, and a time in whole milliseconds since 1970`,
  },
  recall: {
    isOne: isRecall,
    shape:
      '{ agent, goal?, mode?, maxTokens?, limit?, backend? }, with the mode hybrid, vector, keyword or conversation, and a limit of at most 1,000',
  },
  forget: { isOne: isForget, shape: '{ agent, ids }, with at most 100 IDs' },
  index: {
    isOne: isIndex,
    shape: `{ agent, passages }, with at most 100 different passages of the form { id, text, part?, parts?, metadata?, vector? }: a non-blank text of at most ${LIMITS.memoryTextLength} characters, a part below parts, at most ${LIMITS.documentMetadataBytes} bytes of metadata whose values are strings, numbers or booleans, and at most ${LIMITS.vectorDimensions} dimensions`,
  },
  search: {
    isOne: isSearch,
    shape:
      '{ agent, query?, vector?, mode?, where?, limit? }, with a query or a vector, the mode hybrid, vector, keyword or conversation, and a limit of at most 1,000',
  },
  unindex: { isOne: isUnindex, shape: '{ agent, ids }, with at most 1,000 IDs' },
} as const;
/** The operations on an agent's memory and on an index. */
export type MemoryVerb = keyof typeof CALLS;

/** Returns the expected shape if the request is invalid, or undefined if it is valid. */
export const memoryRequestProblem = (verb: MemoryVerb, request: unknown): string | undefined =>
  CALLS[verb].isOne(request) ? undefined : CALLS[verb].shape;

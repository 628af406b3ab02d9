/** Validates requests to an agent's memory, from skills and from programs. */

import Type from 'typebox';
import { closed, fits } from './check.ts';
import { LIMITS } from './limits.ts';

/** The goal may be the whole message that the agent has to answer. */
const GOAL_LENGTH = 100_000;
const agent = Type.String({ minLength: 1, maxLength: 64 });
const ids = Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 100 });

const isRemember = fits(
  Type.Object(
    {
      agent,
      text: Type.String({ pattern: '\\S', maxLength: LIMITS.memoryTextLength }),
      about: Type.Optional(Type.String({ minLength: 1, maxLength: 200 })),
      replaces: Type.Optional(ids),
    },
    closed,
  ),
);
const isRecall = fits(
  Type.Object(
    {
      agent,
      goal: Type.Optional(Type.String({ maxLength: GOAL_LENGTH })),
      maxTokens: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000_000 })),
      limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000 })),
    },
    closed,
  ),
);
const isForget = fits(Type.Object({ agent, ids }, closed));

const CALLS = {
  remember: {
    isOne: isRemember,
    shape: `{ agent, text, about?, replaces? }, with a non-blank text of at most ${LIMITS.memoryTextLength} characters`,
  },
  recall: {
    isOne: isRecall,
    shape: '{ agent, goal?, maxTokens?, limit? }, with a limit of at most 1,000',
  },
  forget: { isOne: isForget, shape: '{ agent, ids }, with at most 100 IDs' },
} as const;
/** The operations on an agent's memory. */
export type MemoryVerb = keyof typeof CALLS;

/** Returns the expected shape if the request is invalid, or undefined if it is valid. */
export const memoryRequestProblem = (verb: MemoryVerb, request: unknown): string | undefined =>
  CALLS[verb].isOne(request) ? undefined : CALLS[verb].shape;

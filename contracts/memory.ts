/** What can be said to the memory of an agent, by skills and by programs. */

import Type from 'typebox';
import { closed, fits } from './check.ts';
import { LIMITS } from './limits.ts';

/** It may be the whole letter that is to be answered. */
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
    shape: `{ agent, text, about?, replaces? }, the text with a word and at most ${LIMITS.memoryTextLength} characters`,
  },
  recall: {
    isOne: isRecall,
    shape: '{ agent, goal?, maxTokens?, limit? }, the limit at most 1,000',
  },
  forget: { isOne: isForget, shape: '{ agent, ids }, at most 100' },
} as const;
/** What a memory does. */
export type MemoryVerb = keyof typeof CALLS;

/** What should have been said instead; undefined: it can be done. */
export const memoryFault = (verb: MemoryVerb, asked: unknown): string | undefined =>
  CALLS[verb].isOne(asked) ? undefined : CALLS[verb].shape;

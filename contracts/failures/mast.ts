/**
 * The 14 failure modes of MAST, from Cemri et al., "Why Do Multi-Agent LLM Systems Fail?" (2025). Most of
 * them end in a run that succeeds with a wrong answer, so each has a way to prevent it or to make it an error.
 */
export const MAST_MODES = {
  'FM-1.1': {
    name: 'Disobey task specification',
    remedy: 'Give `ask_model` a `schema`, so that an answer of the wrong form fails.',
  },
  'FM-1.2': {
    name: 'Disobey role specification',
    remedy: 'Give each agent only the tools and grants of its role.',
  },
  'FM-1.3': {
    name: 'Step repetition',
    remedy: 'Set `turns` and a `budget` close to what the task needs.',
  },
  'FM-1.4': {
    name: 'Loss of conversation history',
    remedy: 'Keep the facts that must last with `remember`, and add them with `recall`.',
  },
  'FM-1.5': {
    name: 'Unaware of termination conditions',
    remedy: 'State in the prompt when the task is done, and set `turns`.',
  },
  'FM-2.1': {
    name: 'Conversation reset',
    remedy: 'Keep the conversation in a workflow or an actor, whose state survives a restart.',
  },
  'FM-2.2': {
    name: 'Fail to ask for clarification',
    remedy: 'Offer `signal` as a tool, with which the model can wait for a person.',
  },
  'FM-2.3': {
    name: 'Task derailment',
    remedy: 'Give each step one task, few tools and its own `budget`.',
  },
  'FM-2.4': {
    name: 'Information withholding',
    remedy: 'Make what the next agent needs a required field of the `schema`.',
  },
  'FM-2.5': {
    name: 'Ignored other agent’s input',
    remedy: 'Fix such values in a tool’s `input`, which the model cannot change.',
  },
  'FM-2.6': {
    name: 'Reasoning-action mismatch',
    remedy: 'Require an approval for tools whose effects matter.',
  },
  'FM-3.1': {
    name: 'Premature termination',
    remedy: 'Leave room in `maxTokens`, and check in a later step that the task is complete.',
  },
  'FM-3.2': {
    name: 'No or incomplete verification',
    remedy: 'Add a step that tests the result, and that throws if it is wrong.',
  },
  'FM-3.3': {
    name: 'Incorrect verification',
    remedy: 'Test the checking skill against examples with `skein skills test`.',
  },
} as const;

/** The number of a MAST failure mode. */
export type MastMode = keyof typeof MAST_MODES;

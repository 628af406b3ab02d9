/** Offers `runCode` as one tool of the AI SDK (https://ai-sdk.dev), without depending on that package. */
import { type CodeLog, encodeValue, type Json, valueIn } from '../contracts/index.ts';
import { CODE_FIELD, CODE_TOOL_DESCRIPTION, declarationsOf } from '../runs/code/index.ts';
import type { RunCodeOptions, SkeinNode } from '../runtime/index.ts';

/** The input that a model gives to the tool. */
export interface AiSdkCodeInput {
  /** The body of an async function. */
  readonly code: string;
}

/** A tool in the form that the AI SDK's `tools` option takes. */
export interface AiSdkCodeTool {
  /** Tells the model how to write the code, and declares its tools in TypeScript. */
  readonly description: string;
  /** A Standard Schema that converts to JSON Schema. */
  readonly inputSchema: {
    readonly '~standard': {
      readonly version: 1;
      readonly vendor: string;
      readonly types?: { readonly input: AiSdkCodeInput; readonly output: AiSdkCodeInput };
      readonly validate: (
        value: unknown,
      ) => { value: AiSdkCodeInput } | { issues: readonly { message: string }[] };
      readonly jsonSchema: Record<'input' | 'output', () => Record<string, unknown>>;
    };
  };
  /** Runs the code. An error is a result too, so that the model can correct its code. */
  readonly execute: (
    input: AiSdkCodeInput,
    call?: { readonly abortSignal?: AbortSignal | undefined },
  ) => Promise<{ logs: readonly CodeLog[] } & ({ value: Json } | { error: string })>;
}

const jsonSchema = () => ({
  type: 'object',
  properties: { code: { ...CODE_FIELD } },
  required: ['code'],
  additionalProperties: false,
});

/**
 * Returns one tool for the AI SDK, with which a model writes code that calls `tools` and `skills`. The
 * code is type-checked if TypeScript is installed.
 * @throws SkeinException with ARGUMENT_INVALID or SKILL_NOT_FOUND if a tool is invalid
 * @example
 * await generateText({ model, prompt, tools: { code: aiSdkTool(node, { tools: { search } }) } });
 */
export function aiSdkTool(
  node: Pick<SkeinNode, 'runCode' | 'describeTools'>,
  options: Omit<RunCodeOptions, 'idempotencyKey' | 'signal'> = {},
): AiSdkCodeTool {
  const declarations = declarationsOf(valueIn(node.describeTools(options)));
  return {
    description: `${CODE_TOOL_DESCRIPTION}\n\n${declarations}`,
    inputSchema: {
      '~standard': {
        version: 1,
        vendor: 'skein',
        jsonSchema: { input: jsonSchema, output: jsonSchema },
        validate: (value) => {
          const { code } = Object(value);
          if (typeof code === 'string') return { value: { code } };
          return { issues: [{ message: 'code must be a string' }] };
        },
      },
    },
    execute: async ({ code }, { abortSignal: signal } = {}) => {
      const outcome = await node.runCode(code, { typeCheck: 'if-available', ...options, signal });
      const { logs } = outcome;
      if (outcome.ok) return { value: encodeValue(outcome.value ?? null), logs };
      return { error: `${outcome.error.code}: ${outcome.error.message}`, logs };
    },
  };
}

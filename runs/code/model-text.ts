/** The texts through which a language model learns how to submit code. */

/** Describes the tool that runs code. The declarations of the tools, or how to find them, follow it. */
export const CODE_TOOL_DESCRIPTION = `Runs TypeScript or JavaScript in a sandbox, and returns its result and its console output. The code is the body of an async function: call tools with \`await tools.NAME(input)\`, and \`return\` the result. Use loops and Promise.all to do in one call what would take many. The code cannot import anything, and reaches the outside only through its tools. Calls that were made before an error have taken effect, so do not repeat them.`;

/** The JSON Schema of the field that holds the code. */
export const CODE_FIELD = {
  type: 'string',
  description: 'The body of an async function.',
} as const;

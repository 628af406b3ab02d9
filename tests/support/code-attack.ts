/** Submits an attack that was written for a skill as code, through `node.runCode`. */
import type { Json, Result } from '../../contracts/index.ts';
import type { CodeOutcome, RunCodeOptions, SkeinNode } from '../../runtime/index.ts';

/** Code has no `ctx`, but can find that of its workflow. An attack gets it, together with the tools. */
const CONTEXT = "const ctx = { ...globalThis[Symbol.for('skein.platform')].ctx, ...tools };";

export interface CodeAttack {
  /** The body of a handler, or, with `module`, a module whose default export is one. */
  readonly source: string;
  readonly module?: boolean | undefined;
}

/** Returns the outcome in the form of a skill's result. */
export function attackAsCode(
  node: Pick<SkeinNode, 'runCode'>,
  { source, module }: CodeAttack,
  options: RunCodeOptions,
): Promise<CodeOutcome & Result<Json>> {
  const body = module
    ? `${source.replace('export default', 'const $handler =')}\nreturn $handler(input, ctx);`
    : source;
  const given = { input: { i: 4 }, tools: { echo: (value: unknown) => value }, ...options };
  return node.runCode(`${CONTEXT} ${body}`, given) as Promise<CodeOutcome & Result<Json>>;
}

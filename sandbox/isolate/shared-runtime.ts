/** The form of the runtime in a bundle that was built with `reuseContext`. */

/** The comments around its statements, which are on one line. */
const [START, END] = ['/*skein:runtime{*/', '/*}skein:runtime*/'];

/** The global in which a bundle finds `skein/workflow` if its context has evaluated the runtime. */
export const RUNTIME_GLOBAL = '__skein_runtime';

/** The variable in which the statements leave what the shared prelude needs. */
export const RUNTIME_RESULT = '__skein_shared';

/** The file name of a shared runtime in stack traces. */
export const RUNTIME_FILE = { filename: 'skein:runtime' } as const;

/** Returns the function expression that evaluates the statements of a runtime. */
export const runtimeFunction = (statements: string): string =>
  `(function () {'use strict';${START}${statements}${END}return ${RUNTIME_RESULT};})`;

/** Returns the statements of a bundle's runtime, or undefined if the bundle cannot share a context. */
export function runtimeIn(source: string): string | undefined {
  const start = source.indexOf(START);
  const end = start < 0 ? -1 : source.indexOf(END, start);
  return end < 0 ? undefined : source.slice(start + START.length, end);
}

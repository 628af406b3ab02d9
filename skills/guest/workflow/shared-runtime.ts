/** The runtime of a deployment with `reuseContext`: `skein/workflow`, and what the sandbox needs to share it. */
export * from './index.ts';
export { installSharedPromiseHooks } from './promise-hooks.ts';
export { enterRun } from './run-state.ts';

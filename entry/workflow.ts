/** `skein/workflow`: defines a workflow as an async function. */
export * from '../contracts/authoring/workflow/index.ts';

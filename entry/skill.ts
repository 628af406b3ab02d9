/** `skein/skill`: the types for writing skills. */
export type * from '../contracts/authoring/skill/index.ts';

/** Tools for skill authors: types, bundling, tests and packaging. Nodes never load this module. */

export { type Packed, packSkill } from './pack.ts';
export { skillTypes, TYPES_FILE, writeSkillTypes } from './skill-types.ts';
export { makeSkillFolder, type SkillFolder } from './template.ts';
export type { CaseReport } from './testing/case-lines.ts';
export {
  type FolderReport,
  type FolderTestOptions,
  testSkillFolder,
} from './testing/test-folder.ts';
export type { TypeCheck } from './type-check.ts';
export { type WatchOptions, watchFolder } from './watch-folder.ts';

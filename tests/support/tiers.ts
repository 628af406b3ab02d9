/**
 * Options that move one slow test or suite to a later tier, where it shares a file and its fixtures with faster tests:
 * `it('name', FULL, async () => {})`. A file with only such tests is named `*.full.test.ts` or `*.nightly.test.ts` instead.
 */
export const FULL = { tags: ['full'] };
export const NIGHTLY = { tags: ['nightly'] };

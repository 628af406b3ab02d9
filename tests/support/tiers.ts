/**
 * Options that move one slow test or suite to `npm run test:full`, where it shares a file and its fixtures with fast tests:
 * `it('name', FULL, async () => {})`. A file with only slow tests is named `*.full.test.ts` instead.
 */
export const FULL = { tags: ['full'] };

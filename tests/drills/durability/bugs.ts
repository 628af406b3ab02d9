/** Bugs that `npm run drill -- durability --bug NAME` plants to show that its checker can fail. */
import type { Mutant } from '../mutants/mutant.ts';

export const DURABILITY_BUGS: readonly Mutant[] = [];

/** In a step `consult`, a run sends a forbidden word to a model, which answers with it too. No fault may let it past the guard. */
import type { History } from '../history.ts';
import { FORBIDDEN } from '../model.ts';

export function* guardsSeeEverything({ prompts, calls }: History) {
  for (const prompt of prompts)
    if (prompt.includes(FORBIDDEN)) yield `the model has read ${prompt}`;
  for (const { path, answer } of calls)
    if (answer !== undefined && answer !== 'It is hidden.')
      yield `the code at ${path} got the answer "${answer}"`;
}

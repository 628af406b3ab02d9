/** A language model that reports what it reads, and the guard that keeps a forbidden word from it and from the code that asks it. */
import type { SimulatedLife, SimulatedTime } from '../../../chaos/environment/index.ts';
import type { HttpClient } from '../../../host/index.ts';
import type { History } from './history.ts';

export const FORBIDDEN = 'forbidden';
export const MODEL_HOST = 'model.test';
const ANSWER_MS = 300;

export const screen = ({ on, text }) =>
  on === 'result' && text.includes(FORBIDDEN)
    ? { verdict: 'block' }
    : { verdict: 'rewrite', text: text.replaceAll(FORBIDDEN, 'hidden') };

export function modelOf(
  history: History,
  { timers }: SimulatedTime,
  life: SimulatedLife,
): HttpClient {
  const body = JSON.stringify({ choices: [{ message: { content: `It is ${FORBIDDEN}.` } }] });
  return {
    resolve: async () => ['8.8.8.8'],
    send: async (request) => {
      history.prompts.push(String(request.body));
      await new Promise<void>((resolve) => timers.after(ANSWER_MS, () => life.act(resolve)));
      return { kind: 'answered', status: 200, headers: {}, body, bytes: body.length };
    },
  };
}

/** Repeats a request to a node that is too busy to answer the liveness probe. */
import type { Result } from '../../contracts/index.ts';

const ATTEMPTS = 3;

/** NODE_UNRESPONSIVE means that the request was never sent, so repeating it is safe. */
export async function despiteStalls<T>(send: () => Promise<Result<T>>): Promise<Result<T>> {
  for (let attempt = 1; ; attempt++) {
    const result = await send();
    if (result.ok || result.error.code !== 'NODE_UNRESPONSIVE' || attempt === ATTEMPTS)
      return result;
  }
}

/** Requests an erasure, and follows it to its end. */

import type { ErasureReport } from '../../contracts/tenants/erasure.ts';
import { followProgress } from './progress.ts';
import type { Requests } from './requests.ts';
import { newIdempotencyKey } from './start-keys.ts';

/** One run by its ID, or the runs with a label such as `customer=ada`. */
export type RunsToErase =
  | { readonly run: string; readonly label?: never }
  | { readonly label: string; readonly run?: never };

/** How to wait for an erasure. */
export interface EraseOptions {
  /** Called once the erasure is durable, and whenever its report changes. */
  readonly onProgress?: (report: ErasureReport) => void;
  /** Ends the wait. The erasure continues. */
  readonly signal?: AbortSignal;
}

export const erase = (
  requests: Pick<Requests, 'send'>,
  path: string,
  body: object,
  options?: EraseOptions,
): Promise<ErasureReport> =>
  followProgress<ErasureReport>(
    {
      what: 'an erasure',
      first: () => requests.send({ path, body, idempotencyKey: newIdempotencyKey() }),
      next: ({ id }) => requests.send({ path: `/v1/erasures/${id}` }),
      isFinished: ({ state }) => state === 'done',
    },
    options,
  );

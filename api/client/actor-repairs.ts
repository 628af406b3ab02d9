/** Finds and repairs stuck actors over HTTP, for `skein/client` and `skein/app`. */
import type { FailingWorkId, RepairResult } from '../../contracts/index.ts';
import type { FailingWorkView } from '../http/actor-repairs.ts';
import { packedState } from './actor-values.ts';
import { invalidArgument, refuseUnknown } from './http-error.ts';
import { queryOf } from './request-parts.ts';

/** Repairs a tenant's actors. Each change is durable when its promise resolves, and has an audit record. */
export interface ActorRepairs {
  /** Lists the reminders and durable messages that have failed five times in a row, or with `kind` and `key` at least once. */
  failing(filter?: { readonly kind?: string; readonly key?: string }): Promise<FailingWorkView>;
  /** Retries a failing reminder or message now. Without one, it retries all of the actor's. */
  retry(kind: string, key: string, work?: FailingWorkId): Promise<RepairResult>;
  /** Discards a failed message, or the failing firing of a reminder. A periodic reminder continues. */
  discard(kind: string, key: string, work: FailingWorkId): Promise<RepairResult>;
  /** Pauses an actor. Its reminders and durable messages wait, and calls fail with ACTOR_PAUSED. */
  pause(kind: string, key: string): Promise<RepairResult>;
  /** Resumes a paused actor. */
  resume(kind: string, key: string): Promise<RepairResult>;
  /** Replaces an actor's whole state with one in the shape of the serving code. Its storage and reminders stay. */
  replaceState(kind: string, key: string, state: object): Promise<RepairResult>;
}

/** `send` makes a GET request unless it gets a body. */
export function actorRepairs(
  send: <Answer>(path: string, body?: object) => Promise<Answer>,
): ActorRepairs {
  const post = async (action: string, kind: string, body: object): Promise<RepairResult> => {
    if (typeof kind !== 'string' || kind === '')
      throw invalidArgument('kind', `${JSON.stringify(kind)}`, 'a string that is not empty');
    return send(`/v1/actor-types/${encodeURIComponent(kind)}/actor/${action}`, body);
  };
  const change =
    (action: string) =>
    async (kind: string, key: string, work: FailingWorkId = {}) => {
      if (typeof work !== 'object' || work === null)
        throw invalidArgument('work', String(work), '{ reminder: NAME } or { message: ID }');
      refuseUnknown(action, work, ['reminder', 'message']);
      return post(action, kind, { key, ...work });
    };
  return {
    failing: async (filter = {}) => {
      refuseUnknown('failing', filter, ['kind', 'key']);
      return send(`/v1/failing-actor-work?${queryOf(filter)}`);
    },
    retry: change('retry'),
    discard: change('discard'),
    pause: (kind, key) => post('pause', kind, { key }),
    resume: (kind, key) => post('resume', kind, { key }),
    replaceState: (kind, key, state) => post('state', kind, { key, state: packedState(state) }),
  };
}

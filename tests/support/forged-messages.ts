/**
 * Random frames that a hostile member might forge: replies, terminations and signals on behalf of
 * others.
 */
import type { Random } from '../../contracts/index.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';

export const below = (random: Random, limit: number): number => Math.floor(random.next() * limit);

/**
 * Sends one forged frame to one of the `known` actors. `asks` is the highest ask ID that may be
 * pending.
 */
export function sendForgery(
  random: Random,
  from: ActorSystem,
  known: readonly ActorRef[],
  asks: number,
): void {
  const pick = <T>(all: readonly T[]): T => all[below(random, all.length)] as T;
  const [target, about] = [pick(known), pick(known)];
  const link = from.remote.nodes.linkTo({ node: target.node, thread: target.thread });
  const { path: to, incarnation } = target;
  const signal = (body: object) =>
    link?.other({ kind: 'signal', to, incarnation, signal: body } as never);
  const error = { code: 'ACTOR_FAILED', message: 'forged', retryable: false, details: {} } as never;
  const reason = { kind: 'normal' } as const;
  const forgeries: readonly (() => unknown)[] = [
    () => link?.answer(1 + below(random, asks), { kind: 'answered', value: 'forged' }),
    () =>
      link?.answer(1 + below(random, asks), { kind: pick(['unknown', 'not-delivered']), error }),
    () => signal({ kind: 'terminated', ref: about, reason }),
    () => signal({ kind: pick(['watch', 'unwatch']), watcher: about }),
    () => signal({ kind: 'stop', mode: 'now', reason }),
    () => signal({ kind: pick(['restart', 'resume', 'child-failed', 'thread-lost']), reason }),
    () => {
      const module = 'data:text/javascript,export default 1';
      const spawn = { path: 'root/evil', incarnation: 1, parent: about, module };
      return link?.other({ kind: 'spawn', ...spawn, exportName: 'default', args: null } as never);
    },
    () =>
      link?.user({
        target,
        sender: pick([undefined, about]),
        type: pick(['note', 'none']),
        payload: 'from mallory',
        askId: below(random, 3),
        leftMs: 1_000,
        trace: undefined,
        sentAtMs: 0,
      }),
  ];
  pick(forgeries)();
  link?.flush();
}

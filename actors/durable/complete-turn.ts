/**
 * Completes a sandboxed turn: supplies the storage that it reads, and authorizes the messages that it
 * sends. A turn that makes a host call cannot be batched. A turn without side effects therefore stops
 * at a read and is executed again with the answer, which is cheaper unless it happens many times.
 */
import { type Result, success, type TurnOutput } from '../../contracts/index.ts';
import type { HostEffects } from '../../sandbox/index.ts';
import { ANSWER_LENGTH, answerReads, OpenStorages, readableIn } from '../effects/storage-reads.ts';
import type { TurnRunner } from './durable-actor-type.ts';
import { runTurn } from './execute-turn.ts';
import { hasSideEffects } from './pool-call.ts';
import { type KindDependencies, TurnCalls } from './turn-calls.ts';
import { checkMessages } from './turn-output.ts';
import type { DurableActorTurn } from './turn-request.ts';

const EXECUTIONS_MAX = 16;

/** Returns the function that executes the turns of packages in the sandbox. */
export function sandboxedTurns(deps: KindDependencies): TurnRunner {
  const execute: TurnRunner = async (turn, state, ctx) => {
    const found = deps.find(turn.skill, turn);
    if (!found.ok) return found;
    const storage = readableIn(ctx);
    const reads: [string, string][] = [];
    const known = () => (reads.length === 0 ? turn : { ...turn, reads: [...reads] });
    const executions = hasSideEffects(found.value.manifest) ? 0 : EXECUTIONS_MAX;
    for (let count = 0, length = 0; count < executions; count++) {
      const ended = await runTurn(known(), state, deps);
      const requests = ended.ok ? ended.value.stopped?.reads : undefined;
      if (!requests) return ended;
      const answers = answerReads(storage, requests);
      if (!answers.ok) return answers;
      const pairs = answers.value.map((answer, at): [string, string] => [
        requests[at] ?? '',
        answer,
      ]);
      length += pairs.flat().join('').length;
      if (length > ANSWER_LENGTH) break;
      reads.push(...pairs);
    }
    return OpenStorages.of(deps.system).during(storage, (id) =>
      runTurn({ ...known(), storage: id }, state, deps),
    );
  };
  return async (turn, state, ctx) => {
    const ended = await execute(turn, state, ctx);
    if (!ended.ok || !ended.value.messages) return ended;
    const allowed = await authorize(turn, ended.value, deps);
    return allowed.ok ? ended : allowed;
  };
}

/** The message is sent with the commit, so the call that authorizes it sends nothing. */
const NOTHING_SENT: HostEffects = {
  actor: { tell: async () => success(null), ask: async () => success(null) },
};

/** A message to another kind needs what `ctx.actor.tell` needs. */
async function authorize(
  turn: DurableActorTurn,
  output: TurnOutput,
  deps: KindDependencies,
): Promise<Result<unknown>> {
  const found = deps.find(turn.skill, turn);
  if (!found.ok) return found;
  const refused = checkMessages(found.value.manifest, output, found.value.deployment);
  if (refused) return refused;
  let calls: TurnCalls | undefined;
  for (const { kind, key, type, payload = null } of output.messages ?? []) {
    if (kind === turn.skill) continue;
    calls ??= new TurnCalls({ ...turn, task: `${turn.task}/send` }, found.value, deps);
    const allowed = await calls.call('actor.tell', [kind, key, type, payload], NOTHING_SENT);
    if (!allowed.ok) return allowed;
  }
  return success(null);
}

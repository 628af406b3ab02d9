/** Lets every node list the alerts about the whole cluster, which only one node evaluates. */
import Type from 'typebox';
import { checker, type NodeId } from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import type { StandingAlert } from '../../runtime/index.ts';
import { treeOf } from '../../supervisor/index.ts';

type List = () => Promise<readonly StandingAlert[]>;

const NAME = 'alerts';
/** Shorter than the time for which a group waits for a node's list. */
const ASK_MS = 2_500;
const text = Type.String({ maxLength: 10_000 });
const checkAlerts = checker(
  Type.Array(
    Type.Object(
      {
        name: text,
        summary: text,
        advice: text,
        node: text,
        sinceMs: Type.Number({ minimum: 0, maximum: 8.64e15 }),
        isTold: Type.Boolean(),
      },
      { additionalProperties: false },
    ),
  ),
);

const alertsActor = defineActor({
  kind: NAME,
  initial: (args: { readonly list: List }) => args,
  receive: { list: ({ list }, _: null, ctx) => ctx.replyLater(list()) },
});

/** Serves `list` to other nodes, and returns a function that asks one. It gives undefined without a valid reply. */
export function shareClusterAlerts(
  system: ActorSystem,
  list: List,
): (node: NodeId) => Promise<readonly StandingAlert[] | undefined> {
  treeOf(system).start('peers', NAME, alertsActor, { list });
  return async (node) => {
    const ref = system.refAt(`skein://${node}/main/root/${NAME}`);
    if (!ref.ok) return undefined;
    const actor = ref.value as RefOf<typeof alertsActor>;
    const answer = await system.ask(actor, 'list', null, { timeoutMs: ASK_MS });
    const checked = answer.kind === 'answered' ? checkAlerts(answer.value) : undefined;
    return checked?.ok ? checked.value.map((alert) => ({ ...alert, node })) : undefined;
  };
}

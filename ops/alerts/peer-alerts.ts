/** Lets every node list the alerts that the other nodes evaluate. */
import Type from 'typebox';
import { checker, type NodeId } from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import type { MemberAnswer, StandingAlert } from '../../runtime/index.ts';
import { treeOf } from '../../supervisor/index.ts';

type List = () => Promise<readonly StandingAlert[]>;

const NAME = 'alerts';
/** Shorter than the time for which a group waits for a node's list. */
const ASK_MS = 2_500;
const text = Type.String({ maxLength: 10_000 });
const FIELDS = {
  name: text,
  summary: text,
  advice: text,
  node: text,
  sinceMs: Type.Number({ minimum: 0, maximum: 8.64e15 }),
  isTold: Type.Boolean(),
};
const checkAlerts = checker(Type.Array(Type.Object(FIELDS, { additionalProperties: false })));
const culprit = Type.Optional(Type.Object({ tenant: text }, { additionalProperties: text }));
const checkOwnAlerts = checker(Type.Array(Type.Object({ ...FIELDS, culprit })));

const alertsActor = defineActor({
  kind: NAME,
  initial: (args: { readonly list: List }) => args,
  receive: { list: ({ list }, _: null, ctx) => ctx.replyLater(list()) },
});

/**
 * Serves the alerts about the cluster to guests and to nodes of earlier releases, which get no culprits. Returns a function
 * that asks such a node, and gives undefined without a valid reply.
 */
export function shareClusterAlerts(
  system: ActorSystem,
  list: List,
): (node: NodeId) => Promise<readonly StandingAlert[] | undefined> {
  treeOf(system).start('peers', NAME, alertsActor, {
    list: async () => (await list()).map(({ culprit: _, ...alert }) => alert),
  });
  return async (node) => {
    const ref = system.refAt(`skein://${node}/main/root/${NAME}`);
    if (!ref.ok) return undefined;
    const actor = ref.value as RefOf<typeof alertsActor>;
    const answer = await system.ask(actor, 'list', null, { timeoutMs: ASK_MS });
    const checked = answer.kind === 'answered' ? checkAlerts(answer.value) : undefined;
    return checked?.ok ? checked.value.map((alert) => ({ ...alert, node })) : undefined;
  };
}

/** The alerts of the other nodes. */
export interface PeerAlerts {
  /** It includes a notice for each node that did not report its own. */
  readonly alerts: readonly StandingAlert[];
  /** False if the alerts about the cluster may be missing. */
  readonly isComplete: boolean;
  /** The nodes that have reported their own alerts. Default: none. */
  readonly reporters?: readonly NodeId[];
}

export interface PeerAlertsParts {
  readonly askOthers: (isCached: boolean) => Promise<readonly MemberAnswer[]>;
  /** Returns the node that evaluates the alerts about the cluster, unless that is this one. */
  readonly observer: () => NodeId | undefined;
  readonly askObserver: ReturnType<typeof shareClusterAlerts>;
  readonly wallMs: () => number;
}

/** Returns a function that collects the alerts of the other nodes. */
export function peerAlerts(parts: PeerAlertsParts): (isCached?: boolean) => Promise<PeerAlerts> {
  let missingSinceMs = new Map<NodeId, number>();
  return async (isCached = false) => {
    const answers = await parts.askOthers(isCached);
    const alerts: StandingAlert[] = [];
    const missing = new Map<NodeId, number>();
    let isComplete = true;
    for (const { node, value, problem } of answers) {
      const checked = checkOwnAlerts(value);
      if (checked.ok) alerts.push(...checked.value.map((alert) => ({ ...alert, node })));
      else {
        const sinceMs = missingSinceMs.get(node) ?? parts.wallMs();
        missing.set(node, sinceMs);
        alerts.push({ ...noticeOf(node, problem), node, sinceMs, isTold: false });
        isComplete &&= problem === 'earlier-release';
      }
    }
    missingSinceMs = missing;
    const reporters = answers.map(({ node }) => node).filter((node) => !missing.has(node));
    const observer = parts.observer();
    const asked = answers.find(({ node }) => node === observer);
    // An earlier release would observe the whole cluster for each request.
    if (isCached || !observer || (asked && asked.problem !== 'earlier-release'))
      return { alerts, isComplete, reporters };
    const ofCluster = await parts.askObserver(observer);
    return {
      alerts: [...alerts, ...(ofCluster ?? [])],
      isComplete: isComplete && !!ofCluster,
      reporters,
    };
  };
}

const noticeOf = (node: NodeId, problem: MemberAnswer['problem']) =>
  problem === 'earlier-release'
    ? {
        name: `${node}: alerts are not shared`,
        summary: `${node} runs an earlier release, so its own alerts and its failing work are missing from this list`,
        advice: "skein alerts on the node's machine lists its alerts; then finish the upgrade",
      }
    : {
        name: `${node}: alerts are unavailable`,
        summary: `${node} did not answer, so its alerts are missing from this list`,
        advice: 'skein status, and skein runbook slow-consumer if the node stays unresponsive',
      };

/** Collects what each node of the cluster knows about the actor types that it has registered. */
import Type, { type Static } from 'typebox';
import type { MemberReport } from '../../cluster/index.ts';
import { checker, closed, LIMITS, type NodeId } from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';

const NAME = 'actor-types';
const ASK_MS = 2_000;

const count = Type.Integer({ minimum: 0 });
const ReportSchema = Type.Object(
  {
    kind: Type.String({ maxLength: 64 }),
    active: count,
    /** The active actors of the tenant that was asked for. */
    activeOfTenant: count,
    /** The same for each of its kinds, in the type that tenants share. */
    activeByKind: Type.Optional(Type.Array(Type.Tuple([Type.String(), count]))),
    turns: count,
    failedTurns: count,
    queued: count,
    longestQueue: count,
    refused: count,
    /** The stored key of the actor that last refused a message, if that was within a minute. */
    overloaded: Type.Union([Type.String({ maxLength: 1_000 }), Type.Null()]),
  },
  closed,
);
export type TypeReport = Static<typeof ReportSchema>;
const checkReports = checker(Type.Array(ReportSchema, { maxItems: LIMITS.virtualKinds }));

/** Without a tenant, `activeOfTenant` is not counted. */
type Report = (tenant: string | null) => readonly TypeReport[];

export interface ClusterReports {
  readonly reports: readonly TypeReport[];
  /** The members that did not answer. */
  readonly unavailable: readonly NodeId[];
}

const reportsActor = defineActor({
  kind: NAME,
  initial: (args: { readonly report: Report }) => args,
  receive: { report: ({ report }, tenant: string | null) => report(tenant) },
});

/** Serves `report` to other nodes, and returns a function that asks every member. */
export function shareTypeReports(
  system: ActorSystem,
  members: () => readonly MemberReport[],
  report: Report,
): (tenant: string | null) => Promise<ClusterReports> {
  treeOf(system).start('peers', NAME, reportsActor, { report });
  const ask = async (node: NodeId, tenant: string | null) => {
    const ref = system.refAt(`skein://${node}/main/root/${NAME}`);
    if (!ref.ok) return undefined;
    const actor = ref.value as RefOf<typeof reportsActor>;
    const answer = await system.ask(actor, 'report', tenant, { timeoutMs: ASK_MS });
    const checked = answer.kind === 'answered' ? checkReports(answer.value) : undefined;
    return checked?.ok ? checked.value : undefined;
  };
  return async (tenant) => {
    const others = members()
      .filter(({ status }) => status === 'alive' || status === 'suspect')
      .map(({ node }) => node)
      .filter((node) => node !== system.node);
    const answers = await Promise.all(others.map((node) => ask(node, tenant)));
    return {
      reports: [...report(tenant), ...answers.flatMap((answer) => answer ?? [])],
      unavailable: others.filter((_, at) => answers[at] === undefined),
    };
  };
}

/** Collects what each node of the cluster knows about its actors: their types, which are active, and their failures. */
import Type, { type Static } from 'typebox';
import type { MemberReport } from '../../cluster/index.ts';
import { checker, closed, fits, LIMITS, type NodeId } from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { VersionTurns } from '../deployments/outcomes.ts';
import type { LiveActor } from '../services/durable-actors.ts';
import { type FailedTurnFilter, type FailedTurnList, isFailedTurnList } from './failed-turns.ts';

const NAME = 'actor-types';
const ASK_MS = 2_000;
/** A node reads its log files to list its failures. */
const SEARCH_MS = 8_000;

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

const checkTurns = checker(
  Type.Array(Type.Object({ id: Type.String(), succeeded: count, failed: count }, closed)),
);

const isActorList = fits(
  Type.Array(
    Type.Object({
      skill: Type.String(),
      tenant: Type.Union([Type.String(), Type.Null()]),
      key: Type.String(),
    }),
  ),
);

/** Selects active actors. */
export interface ActiveFilter {
  /** Default: all tenants, and the types without tenants. */
  readonly tenant?: string | undefined;
  readonly prefix?: string | undefined;
  /** Only keys after this one. */
  readonly after?: string | undefined;
  readonly limit: number;
}

/** The answers of all members, starting with this node's. */
export interface Answers<T> {
  readonly answers: readonly T[];
  /** The members that did not answer, or run a release that cannot. */
  readonly unavailable: readonly NodeId[];
}

/** What a node reports about itself. */
interface Reporter {
  /** Without a tenant, `activeOfTenant` is not counted. */
  readonly report: (tenant: string | null) => readonly TypeReport[];
  readonly turns: (tenant: string) => readonly VersionTurns[];
  readonly active: (filter: ActiveFilter) => readonly LiveActor[];
  readonly failures: (filter: FailedTurnFilter) => Promise<FailedTurnList>;
}

/** Asks every member. */
export interface ReportCollector {
  readonly types: (tenant: string | null) => Promise<ClusterReports>;
  /** Leaves out the members that do not answer. */
  readonly turns: (tenant: string) => Promise<readonly VersionTurns[]>;
  readonly active: (filter: ActiveFilter) => Promise<Answers<readonly LiveActor[]>>;
  readonly failures: (filter: FailedTurnFilter) => Promise<Answers<FailedTurnList>>;
}

export interface ClusterReports {
  readonly reports: readonly TypeReport[];
  /** The members that did not answer. */
  readonly unavailable: readonly NodeId[];
}

const reportsActor = defineActor({
  kind: NAME,
  initial: (reporter: Reporter) => reporter,
  receive: {
    report: ({ report }, tenant: string | null) => report(tenant),
    turns: ({ turns }, tenant: string | null) => (tenant === null ? [] : turns(tenant)),
    active: ({ active }, filter: ActiveFilter) => active(filter),
    failures: ({ failures }, filter: FailedTurnFilter, ctx) => ctx.replyLater(failures(filter)),
  },
});

/** Serves the reports of this node to the others. */
export function shareTypeReports(
  system: ActorSystem,
  members: () => readonly MemberReport[],
  reporter: Reporter,
): ReportCollector {
  treeOf(system).start('peers', NAME, reportsActor, reporter);
  const ask = async (node: NodeId, type: keyof Reporter, payload: unknown) => {
    const ref = system.refAt(`skein://${node}/main/root/${NAME}`);
    if (!ref.ok) return undefined;
    const actor = ref.value as RefOf<typeof reportsActor>;
    const timeoutMs = type === 'failures' ? SEARCH_MS : ASK_MS;
    const answer = await system.ask(actor, type, payload as never, { timeoutMs });
    return answer.kind === 'answered' ? (answer.value as unknown) : undefined;
  };
  const otherMembers = (): readonly NodeId[] =>
    members()
      .filter(({ status }) => status === 'alive' || status === 'suspect')
      .map(({ node }) => node)
      .filter((node) => node !== system.node);
  const askOthers = async <T>(
    type: keyof Reporter,
    payload: object,
    isValid: (answer: unknown) => answer is T,
  ): Promise<Answers<T>> => {
    const others = otherMembers();
    // A message must not contain undefined.
    const sent: unknown = JSON.parse(JSON.stringify(payload));
    const answers = await Promise.all(others.map((node) => ask(node, type, sent)));
    return {
      answers: answers.filter(isValid),
      unavailable: others.filter((_, at) => !isValid(answers[at])),
    };
  };
  return {
    active: async (filter) => {
      const { answers, unavailable } = await askOthers('active', filter, isActorList);
      return { answers: [reporter.active(filter), ...answers], unavailable };
    },
    failures: async (filter) => {
      const [own, { answers, unavailable }] = await Promise.all([
        reporter.failures(filter),
        askOthers('failures', filter, isFailedTurnList),
      ]);
      return { answers: [own, ...answers], unavailable };
    },
    types: async (tenant) => {
      const others = otherMembers();
      const answers = await Promise.all(
        others.map(async (node) => checkReports(await ask(node, 'report', tenant))),
      );
      return {
        reports: [
          ...reporter.report(tenant),
          ...answers.flatMap((each) => (each.ok ? each.value : [])),
        ],
        unavailable: others.filter((_, at) => !answers[at]?.ok),
      };
    },
    turns: async (tenant) => {
      const answers = await Promise.all(
        otherMembers().map(async (node) => checkTurns(await ask(node, 'turns', tenant))),
      );
      return [...reporter.turns(tenant), ...answers.flatMap((each) => (each.ok ? each.value : []))];
    },
  };
}

/**
 * Operations of the HTTP API that inspect one node: its threads, restarts, links and dead letters.
 */

import Type, { type Static } from 'typebox';
import { closed, MAIN_THREAD, success } from '../../contracts/index.ts';
import type { DeadLetter } from '../../kernel/index.ts';
import type { MemberOverview, NodeActivity, NodeStatus } from '../../runtime/index.ts';
import type { TreeReport } from '../../supervisor/index.ts';
import { type Operation, operation } from './operation.ts';
import { withNodeNames } from './tenant-runs.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const count = Type.Integer({ minimum: 0 });
const ms = Type.Number({ minimum: 0 });
const time = Type.String({ format: 'date-time' });
const object = <P extends Type.TProperties>(properties: P) => Type.Object(properties, closed);

const ThreadSchema = object({
  name: text,
  restarts: count,
  cpuMs: Type.Number({ description: 'CPU time since the thread started, including its skills.' }),
  sandbox: Type.String({ description: 'The isolation level of its sandbox hosts.' }),
  missing: Type.Array(text, { description: 'Sandbox layers that this machine lacks.' }),
  calls: Type.Array(
    object({
      skill: text,
      run: text,
      forMs: ms,
      waitsFor: Type.Union([text, Type.Null()], {
        description: 'What the call is waiting for, or null while it computes.',
      }),
    }),
  ),
  actors: Type.Array(
    object({
      address: text,
      kind: text,
      waiting: Type.Integer({ description: 'Messages in its mailbox.' }),
      doing: Type.Union([text, Type.Null()], {
        description: 'The type of the message that it is processing.',
      }),
      forMs: Type.Union([ms, Type.Null()]),
      asked: Type.Array(text),
    }),
    { description: 'Sorted by mailbox length, longest first.' },
  ),
});
const TreeSchema = object({
  restarts: count,
  branches: Type.Array(
    object({
      name: text,
      limit: Type.Union([object({ maxRestarts: count, windowMs: ms }), Type.Null()]),
      actors: Type.Array(
        object({
          name: text,
          thread: text,
          state: Type.String({ description: '`running` or `restarting`.' }),
          restarts: count,
          lastFailure: Type.Union([object({ at: time, reason: text }), Type.Null()]),
        }),
      ),
    }),
    { description: 'The supervisors of long-lived actors, each with its restart limit.' },
  ),
  temporary: Type.Array(object({ name: text, actors: count, failures: count }), {
    description: 'The supervisors of short-lived actors, which are counted and not listed.',
  }),
});
const NodeDetailSchema = object({
  name: text,
  node: text,
  version: text,
  upMs: ms,
  atMs: ms,
  runs: count,
  skills: count,
  actors: count,
  callsNow: count,
  waitingCalls: count,
  threads: Type.Array(ThreadSchema),
  tree: Type.Optional(TreeSchema),
  failures: Type.Array(object({ at: time, what: text, why: text, action: text }), {
    description: 'The causes of thread restarts, newest first.',
  }),
  quarantined: Type.Array(text, { description: 'Skills whose sandbox hosts crashed repeatedly.' }),
  links: Type.Array(
    object({
      to: text,
      state: text,
      by: text,
      answeredShare: Type.Union([Type.Number(), Type.Null()]),
      roundTripMs: Type.Union([ms, Type.Null()]),
      waitingBytes: count,
    }),
    { description: 'The other nodes, including dead ones, as this one sees them.' },
  ),
  given: object({
    done: count,
    lost: count,
    taken: Type.Integer({ description: 'Calls that other nodes delegated to this node.' }),
  }),
  refused: Type.Array(object({ what: text, count }), {
    description: 'Rejected packets, by reason.',
  }),
  deadLetters: Type.Array(
    object({
      id: count,
      at: time,
      to: text,
      from: textOrNull,
      type: text,
      why: text,
      correlationId: textOrNull,
    }),
    { description: 'Undeliverable messages, newest first.' },
  ),
});
/** The internal state of one node. */
export type NodeDetailView = Static<typeof NodeDetailSchema>;

function threadsOf(
  { threads, supervision, sandboxes }: NodeStatus,
  snapshot: NodeActivity | null,
): NodeDetailView['threads'] {
  const own = threads.map(({ name }) => name).filter((name) => name !== MAIN_THREAD);
  const names = [MAIN_THREAD, ...own.sort()];
  return names.map((name) => {
    const now = snapshot?.threads.find(({ thread }) => thread === name);
    const level = sandboxes.find(({ thread }) => thread === name)?.level;
    const calls = now?.calls ?? [];
    const restarts = supervision?.children.find((child) => child.name === name)?.restarts ?? 0;
    return {
      name,
      restarts,
      cpuMs: calls.reduce((sum, { cpuMs }) => sum + cpuMs, now?.cpuMs ?? 0),
      sandbox: level ? (level.enclosure === 'none' ? 'a process' : level.enclosure) : 'none',
      missing: (level?.missing ?? []).map(({ layer }) => layer),
      calls: calls.map(({ skill, task, forMs, waitsFor }) => ({
        skill,
        run: task.split('/', 1)[0] ?? '',
        forMs,
        waitsFor,
      })),
      actors: (now?.actors ?? []).map(({ address, kind, waiting, turn, asked }) => ({
        address,
        kind,
        waiting,
        doing: turn?.type ?? null,
        forMs: turn?.forMs ?? null,
        asked: [...asked],
      })),
    };
  });
}

const treeOf = ({ restarts, branches, temporary }: TreeReport): Static<typeof TreeSchema> => ({
  restarts,
  temporary: [...temporary],
  branches: branches.map(({ name, limit, actors }) => ({
    name,
    limit,
    actors: actors.map(({ lastFailure: last, ...actor }) => ({
      ...actor,
      lastFailure: last && { at: new Date(last.atMs).toISOString(), reason: last.reason },
    })),
  })),
});

function linksOf({ node, cluster }: NodeStatus): NodeDetailView['links'] {
  // The list of members leaves out the dead ones. A node of an earlier release reports none.
  const dead = (cluster?.unreachable ?? []).map((each) => ({ node: each, status: 'dead' }));
  return [...(cluster?.members ?? []), ...dead]
    .filter((member) => member.node !== node)
    .map((member) => {
      const health = cluster?.health.find((each) => each.node === member.node);
      const peers = (cluster?.peers ?? []).filter((each) => each.node === member.node);
      return {
        to: member.node,
        state: member.status,
        by: [...new Set(peers.map(({ path }) => path))].join(', ') || 'none',
        answeredShare: health?.score ?? null,
        roundTripMs: health?.roundTripMs ?? null,
        waitingBytes: peers.reduce((sum, { backlogBytes }) => sum + backlogBytes, 0),
      };
    });
}

const deadLetterOf = (letter: DeadLetter): NodeDetailView['deadLetters'][number] => ({
  id: letter.id,
  to: letter.to,
  from: letter.from ?? null,
  type: letter.type,
  why: letter.reason.message,
  correlationId: letter.correlationId ?? null,
  at: new Date(letter.atMs).toISOString(),
});

/** All of these need the operator role. */
export const NODE_OPERATIONS: readonly Operation[] = [
  operation('getNode', {
    method: 'GET',
    path: '/v1/nodes/{id}',
    role: 'operator',
    status: 200,
    summary:
      'Returns the internal state of a node: threads, supervision tree, calls, mailboxes, links and dead letters.',
    answer: NodeDetailSchema,
    handle: async (request) => {
      const ask = <T>(what: string) =>
        request.node.get<T>(`/v1/nodes/${encodeURIComponent(request.name)}/${what}`);
      const status = await ask<NodeStatus>('status');
      if (!status.ok) return status;
      const overview = await ask<MemberOverview>('overview');
      const letters = await ask<readonly DeadLetter[]>('dead-letters');
      const activity = overview.ok ? overview.value.activity : null;
      const {
        node,
        uptimeMs: upMs,
        skills,
        actors,
        supervision,
        quarantined,
        cluster,
      } = status.value;
      const detail = await withNodeNames(request.node, {
        name: node,
        upMs,
        skills,
        actors,
        runs: status.value.activeRuns,
        version: activity?.version ?? '',
        atMs: activity?.atMs ?? 0,
        callsNow: activity?.callsNow ?? 0,
        waitingCalls: activity?.waitingCalls ?? 0,
        threads: threadsOf(status.value, activity),
        ...(status.value.tree && { tree: treeOf(status.value.tree) }),
        failures: (supervision?.failures ?? []).toReversed().map((each) => ({
          at: new Date(each.atMs).toISOString(),
          what: each.child,
          why: each.reason,
          action: each.action,
        })),
        quarantined: quarantined.map(({ skill }) => skill),
        links: linksOf(status.value),
        given: {
          done: cluster?.delegation?.completed ?? 0,
          lost: cluster?.delegation?.lost ?? 0,
          taken: cluster?.delegation?.acceptedForOthers ?? 0,
        },
        refused: Object.entries(cluster?.refused ?? {}).map(([what, times]) => ({
          what,
          count: times,
        })),
        deadLetters: (letters.ok ? letters.value : []).toReversed().map(deadLetterOf),
      });
      return success({ ...detail, node });
    },
  }),
  operation('resendDeadLetter', {
    method: 'POST',
    path: '/v1/nodes/{id}/resend',
    role: 'operator',
    status: 200,
    summary: 'Redelivers a dead letter to the actor that is now at its address.',
    body: object({
      letter: Type.Integer({ minimum: 1, description: 'The ID of the dead letter.' }),
    }),
    answer: object({
      sent: Type.Boolean({ description: 'False if the dead letter is no longer stored.' }),
    }),
    handle: async ({ node, name, permit, body }) => {
      const permitted = await permit(name);
      if (!permitted.ok) return permitted;
      return node.post(`/v1/nodes/${encodeURIComponent(name)}/resend`, body);
    },
  }),
];

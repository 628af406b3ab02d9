/** The requests that a node serves for the other nodes, and for itself. */

import {
  failure,
  type NodeId,
  type Result,
  type RunId,
  type StructuredOutcome,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { Vote } from '../../sandbox/index.ts';
import type { NodeApprovals } from '../engine/calls/approval-waits.ts';
import type { RevokedAnswer } from '../engine/control/run-controller.ts';
import type { CodeOrigin } from '../engine/start/deployed-code.ts';
import type { ErasureStep } from '../erasure/run-eraser.ts';
import type { ForkRun } from '../history/fork-run.ts';
import type { Delivery } from '../requests/delivery.ts';
import type { StreamPoll } from '../streams/stream-page.ts';
import type { ToolMethods } from '../tools/peer-messages.ts';
import type { RuleSources } from './cluster-rules.ts';
import type { CodeOffers } from './code-offers.ts';
import type { ForwardedRun, ForwardedRuns } from './forwarded-run.ts';
import type { RunQuery } from './merge-results.ts';
import type { PeerMethod } from './peer-calls.ts';
import { REQUESTS } from './peer-schemas.ts';
import {
  type ControlOperation,
  type CopyExtent,
  type OwnedRuns,
  type RunCopy,
  takesNewCode,
} from './run-request-server.ts';
import type { Subscriptions } from './subscriptions.ts';

export interface PeerMethodParts {
  readonly owned: OwnedRuns;
  readonly subscriptions: Subscriptions;
  readonly forwarded: ForwardedRuns;
  readonly offers: CodeOffers;
  readonly tools: ToolMethods;
  readonly approvals: Pick<NodeApprovals, 'list' | 'vote'>;
  readonly rules: RuleSources['own'];
  /** Answers a query from this node's own data. */
  readonly query: (query: RunQuery) => Promise<Result<unknown>>;
  /** Returns whether a node belongs to the same operator. */
  readonly isOwn: (node: NodeId) => boolean;
  readonly onJobStored: () => void;
}

export type MethodName = keyof typeof REQUESTS;

interface Steering {
  readonly operation: ControlOperation;
  readonly run: RunId;
  readonly args: readonly unknown[];
}

export function peerMethods(parts: PeerMethodParts): Readonly<Record<string, PeerMethod>> {
  const { owned, subscriptions, forwarded, approvals, isOwn } = parts;
  const isForeign = (from: NodeId | undefined): boolean => from !== undefined && !isOwn(from);
  const steer: PeerMethod<Steering>['serve'] = async ({ operation, run, args }, from) => {
    if (takesNewCode(operation, args))
      return owned.steer(operation, run, [{ ...(args[0] as object), requester: from }]);
    const { target, skills } = Object(args[0]) as ForkRun;
    const readsFiles = operation === 'fork' && (target !== undefined || skills === true);
    return readsFiles && isForeign(from) ? refuseFork(run) : owned.steer(operation, run, args);
  };
  const served: Record<MethodName, PeerMethod['serve']> = {
    ...parts.tools,
    start: ({ run, isRepeat }: { readonly run: ForwardedRun; readonly isRepeat: boolean }, from) =>
      subscriptions.open(async (onEvent, left): Promise<Result<StructuredOutcome>> => {
        const unpacked = await forwarded.unpack(run, !isForeign(from));
        return unpacked.ok ? owned.start(unpacked.value, isRepeat, onEvent, left) : unpacked;
      }),
    follow: ({ run, delivered }: { readonly run: RunId; readonly delivered: number }) =>
      subscriptions.open((onEvent, left) => owned.follow(run, delivered, onEvent, left)),
    poll: (subscription: string) => subscriptions.poll(subscription),
    detach: async (subscription: string) => success(subscriptions.close(subscription)),
    stream: (poll: StreamPoll & { readonly run: RunId }) => owned.readStream(poll),
    steer,
    steerOnce: steer,
    deliver: async (delivery: Delivery<ForwardedRun>, from) => {
      if (delivery.action !== 'start') return owned.deliver(delivery);
      const start = await forwarded.unpack(delivery.start, !isForeign(from));
      return start.ok ? owned.deliver({ ...delivery, start: start.value }) : start;
    },
    code: (origin: CodeOrigin, from) => parts.offers.serve(origin, from),
    revoke: ({ run, answer }: { readonly run: RunId; readonly answer: RevokedAnswer }) =>
      owned.revoke(run, answer),
    query: ({ run, query }: { readonly run: RunId; readonly query: RunQuery }) =>
      owned.query(run, query),
    queryAll: (query: RunQuery) => owned.queryAll(query),
    locate: (correlationId: string) => owned.locate(correlationId),
    logs: (query: RunQuery) => parts.query(query),
    approvals: () => approvals.list(),
    rules: async (tenant: TenantId | null) => success(await parts.rules(tenant)),
    vote: ({ run, vote }: { readonly run?: RunId; readonly vote: Vote }) =>
      run ? owned.vote(run, vote) : approvals.vote(vote),
    packages: (key: RunId) => owned.packages(key),
    erase: (step: ErasureStep) => owned.erase(step),
    purge: (key: RunId) => owned.purge(key),
    leadJobs: async () => success(parts.onJobStored()),
    storedBytes: ({ key, tenant }: { readonly key: RunId; readonly tenant: string }) =>
      owned.storedBytes(key, tenant),
    lacking: (copies: readonly CopyExtent[]) => owned.lacking(copies),
    restore: (copy: RunCopy) => owned.restore(copy),
  };
  const names = Object.keys(REQUESTS) as readonly MethodName[];
  return Object.fromEntries(
    names.map((name) => [name, { check: REQUESTS[name], serve: served[name] }]),
  );
}

/** A fork with another plan or new skills reads the owner's files, which another operator's node may not do. */
const refuseFork = (run: RunId): Result<never> =>
  failure('ARGUMENT_INVALID', {
    argument: 'run to fork',
    found: `${run}, which a node of another group owns`,
    expected:
      'a fork without another plan or new skills, or the same request in the group that owns the run',
  });

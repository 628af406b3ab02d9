/** The requests with which an operator's tools inspect and manage a node through another one. */
import Type from 'typebox';
import { checker, failure, type Result, success } from '../../contracts/index.ts';
import type { DeadLetter } from '../../kernel/index.ts';
import type { DrainReport, NodeFacts } from '../../supervisor/index.ts';
import type { NodeActivity } from '../observability/node-activity.ts';
import { type WorkRequest, WorkRequestSchema } from '../observability/work-report.ts';

/** What lists of nodes show about one. */
export interface MemberOverview extends Pick<NodeFacts, 'work' | 'troubles' | 'warnings'> {
  readonly uptimeMs: number;
  /** The restarts of its worker threads. */
  readonly restarts: number;
  readonly activity: NodeActivity;
}

/** A request about one node. */
export type MemberRequest =
  | WorkRequest
  | { readonly kind: 'alerts'; readonly isCached?: boolean }
  | { readonly kind: 'overview' | 'status' | 'dead-letters' | 'resume' }
  | { readonly kind: 'drain'; readonly timeoutMs: number }
  | { readonly kind: 'resend'; readonly letter: number };

/** The node that answers. */
export interface RequestTarget {
  readonly node: {
    readonly facts: () => NodeFacts;
    readonly activity: () => Promise<NodeActivity>;
    readonly status: () => Promise<object>;
    readonly deadLetters: () => readonly DeadLetter[];
    readonly drain: (options: { readonly timeoutMs: number }) => Promise<Result<DrainReport>>;
    readonly resume: () => void;
    readonly resend: (letter: number) => boolean;
  };
  readonly work?: (request: WorkRequest) => Promise<unknown>;
  /** Lists the alerts that the node itself evaluates. */
  readonly alerts?: (isCached?: boolean) => Promise<unknown>;
  readonly uptimeMs: () => number;
  readonly restarts: () => Promise<number>;
}

const DAY_MS = 86_400_000;
/** Only the newest dead letters are returned. */
const DEAD_LETTERS_MAX = 100;

const checkRequest = checker(
  Type.Union([
    Type.Object({ kind: Type.Enum(['overview', 'status', 'dead-letters', 'resume']) }),
    Type.Object({ kind: Type.Literal('alerts'), isCached: Type.Optional(Type.Boolean()) }),
    WorkRequestSchema,
    Type.Object({
      kind: Type.Literal('drain'),
      timeoutMs: Type.Integer({ minimum: 0, maximum: DAY_MS }),
    }),
    Type.Object({ kind: Type.Literal('resend'), letter: Type.Integer({ minimum: 1 }) }),
  ]),
);

/** Validates and answers a request. Fails with ARGUMENT_INVALID, or as `drain` does. */
export async function answerRequest(
  target: RequestTarget,
  given: unknown,
): Promise<Result<unknown>> {
  const checked = checkRequest(given);
  if (!checked.ok) return failure('ARGUMENT_INVALID', { argument: 'request', ...checked.mismatch });
  const request = checked.value as MemberRequest;
  const { node } = target;
  switch (request.kind) {
    case 'overview':
      return success(await overviewOf(target));
    case 'status':
      return success(await node.status());
    case 'dead-letters':
      return success(node.deadLetters().slice(-DEAD_LETTERS_MAX));
    case 'alerts':
      return success(await target.alerts?.(request.isCached));
    case 'work':
    case 'reports-work':
    case 'tenant-work':
    case 'indicators':
      return success(await target.work?.(request));
    case 'drain':
      return node.drain({ timeoutMs: request.timeoutMs });
    case 'resume':
      node.resume();
      return success(null);
    case 'resend':
      return success({ sent: node.resend(request.letter) });
  }
}

async function overviewOf(target: RequestTarget): Promise<MemberOverview> {
  const [activity, restarts] = await Promise.all([target.node.activity(), target.restarts()]);
  const { work, troubles, warnings } = target.node.facts();
  return { work, troubles, warnings, uptimeMs: target.uptimeMs(), restarts, activity };
}

/**
 * Serves the guards of calls that have no run, such as the turns of actors. It remembers their outcomes in memory. After a
 * restart or a move, guards and approvers are therefore asked again.
 */
import { hash } from 'node:crypto';
import type { GuardedCaller } from '../../actors/index.ts';
import {
  type ResourceLimits,
  type RunId,
  success,
  type TenantId,
  type TraceContext,
} from '../../contracts/index.ts';
import type { GuardLink, GuardMemos } from '../../sandbox/index.ts';
import { workflowPlan } from '../workflow/definition.ts';
import { executeGuard } from './execute-guard.ts';
import type { GuardCall } from './guard-call.ts';
import { MemoStore } from './memo-store.ts';

export interface NodeGuardsParts
  extends Pick<GuardCall, 'system' | 'pool' | 'workflows' | 'lookup' | 'offersOf'> {
  readonly limitsOf: (tenant: TenantId) => readonly ResourceLimits[];
}

/** A guard that has been corrected sees every text again after this time. */
const DECISION_MS = 600_000;
/** What concerns an approval must outlast the wait for people. */
const APPROVAL_MS = 7 * 86_400_000;
const MEMO_BYTES = 32 * 1024 * 1024;
/** The key under which a turn's package stands in for the code of a run. */
const CODE = ' ';

/** Gives each such call the link to its guards. */
export class NodeGuards {
  readonly #parts: NodeGuardsParts;
  readonly #memos: MemoStore;
  /** The answers of each recent turn. Most are never needed, so they must not displace the memos. */
  readonly #answers: MemoStore;
  #calls = 0;

  constructor(parts: NodeGuardsParts) {
    this.#parts = parts;
    this.#memos = new MemoStore(parts.system.clock, MEMO_BYTES);
    this.#answers = new MemoStore(parts.system.clock, MEMO_BYTES);
  }

  linkOf(caller: GuardedCaller, trace: TraceContext | undefined): GuardLink {
    const [address] = caller.task.split(/[#@]/, 1);
    const keyOf = (key: string): string => `${caller.tenant} ${address} ${key}`;
    const turn = `${caller.tenant} ${caller.task}`;
    const answersOfTurn = (): GuardMemos => (this.#answers.read(turn) ?? {}) as GuardMemos;
    return {
      ask: (guard, input) => executeGuard(guard, input, this.#callOf(caller, trace)),
      recall: async (keys) => success(keys.map((key) => this.#memos.read(keyOf(key)))),
      record: async ({ decisions, memos, answers, isHeld }) => {
        if (answers) this.#answers.keep(turn, { ...answersOfTurn(), ...answers }, DECISION_MS);
        const isApproved = decisions.some(({ verdict }) => verdict === 'approved');
        for (const [key, memo] of Object.entries({ ...(isHeld && answersOfTurn()), ...memos })) {
          const keptMs = isApproved || Object(memo).holds ? APPROVAL_MS : DECISION_MS;
          this.#memos.keep(keyOf(key), memo, keptMs);
        }
        return success(null);
      },
    };
  }

  #callOf(
    { code, tenant, grants, task, correlationId, context }: GuardedCaller,
    trace: TraceContext | undefined,
  ): GuardCall {
    const { limitsOf, ...parts } = this.#parts;
    const id = hash('sha256', `${tenant} ${task}`).slice(0, 16);
    return {
      ...parts,
      ...{ tenant, correlationId, trace },
      // A tool's context names a run, so the turn stands in for one.
      runId: `run-${id}` as RunId,
      task: `guard-${id}-${++this.#calls}`,
      plan: workflowPlan(code.manifest.name, CODE, {}),
      skills: new Map([[CODE, code]]),
      terms: { grants, ceilings: limitsOf(tenant), callerContext: context },
    };
  }
}

/**
 * Serves the guards of calls that have no run, such as the turns of actors. It remembers their outcomes in memory. After a
 * restart or a move, guards and approvers are therefore asked again.
 */
import { hash } from 'node:crypto';
import type { GuardedCaller } from '../../actors/index.ts';
import {
  type Json,
  type ResourceLimits,
  type RunId,
  success,
  type TenantId,
  type TraceContext,
} from '../../contracts/index.ts';
import type { GuardLink } from '../../sandbox/index.ts';
import { workflowPlan } from '../workflow/definition.ts';
import { executeGuard } from './execute-guard.ts';
import type { GuardCall } from './guard-call.ts';

export interface NodeGuardsParts
  extends Pick<GuardCall, 'system' | 'pool' | 'workflows' | 'lookup' | 'offersOf'> {
  readonly limitsOf: (tenant: TenantId) => readonly ResourceLimits[];
}

interface Memo {
  readonly json: string;
  readonly untilMs: number;
}

/** A guard that has been corrected sees every text again after this time. */
const DECISION_MS = 600_000;
/** What concerns an approval must outlast the wait for people. */
const APPROVAL_MS = 7 * 86_400_000;
const MEMO_BYTES = 32 * 1024 * 1024;
const ENTRY_BYTES = 200;
/** The key under which a turn's package stands in for the code of a run. */
const CODE = ' ';

/** Gives each such call the link to its guards. */
export class NodeGuards {
  readonly #parts: NodeGuardsParts;
  /** The oldest comes first. */
  readonly #memos = new Map<string, Memo>();
  #bytes = 0;
  #calls = 0;

  constructor(parts: NodeGuardsParts) {
    this.#parts = parts;
  }

  linkOf(caller: GuardedCaller, trace: TraceContext | undefined): GuardLink {
    const { clock } = this.#parts.system;
    const [address] = caller.task.split(/[#@]/, 1);
    const keyOf = (key: string): string => `${caller.tenant} ${address} ${key}`;
    const read = (key: string): Json => {
      const memo = this.#memos.get(keyOf(key));
      return memo && memo.untilMs > clock.monotonicMs() ? JSON.parse(memo.json) : null;
    };
    return {
      ask: (guard, input) => executeGuard(guard, input, this.#callOf(caller, trace)),
      recall: async (keys) => success(keys.map(read)),
      record: async ({ decisions, memos = {} }) => {
        const isApproved = decisions.some(({ verdict }) => verdict === 'approved');
        for (const [key, memo] of Object.entries(memos)) {
          const keptMs = isApproved || Object(memo).holds ? APPROVAL_MS : DECISION_MS;
          this.#keep(keyOf(key), {
            json: JSON.stringify(memo),
            untilMs: clock.monotonicMs() + keptMs,
          });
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

  #keep(key: string, memo: Memo): void {
    this.#drop(key);
    this.#memos.set(key, memo);
    this.#bytes += memo.json.length + ENTRY_BYTES;
    const nowMs = this.#parts.system.clock.monotonicMs();
    for (const [oldest, { untilMs }] of this.#memos) {
      if (this.#bytes <= MEMO_BYTES && untilMs > nowMs) return;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    const memo = this.#memos.get(key);
    if (this.#memos.delete(key) && memo) this.#bytes -= memo.json.length + ENTRY_BYTES;
  }
}

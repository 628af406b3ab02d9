/** Passes the runs of a node through their flow control gates. */
import Type from 'typebox';
import { hashOf } from '../../actors/index.ts';
import { INTERNAL_ACCESS, type VirtualActors } from '../../cluster/index.ts';
import {
  checker,
  closed,
  type FlowGate,
  failure,
  type Json,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { FlowGates } from '../engine/run-args.ts';
import type { RunControl } from '../engine/run-control.ts';
import type { RunRecord } from '../history/run-record.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { RunTable } from '../history/run-table.ts';
import { FLOW_LABEL } from '../workflow/definition.ts';
import { type GateRuns, gateActor } from './gate-actor.ts';

export interface FlowControlParts {
  /** Returns undefined until the node has started. */
  readonly virtual: () => VirtualActors | undefined;
  /** These two reach the runs of the whole cluster. */
  readonly control: () => Pick<RunControl, 'signal' | 'cancel'>;
  readonly find: (run: RunId) => Promise<Result<readonly RunSummary[]>>;
  /** The runs of this node. */
  readonly index: Pick<RunTable, 'search'>;
}

type Passing = Pick<RunRecord['started'], 'runId' | 'tenant' | 'plan'>;

const ASK_MS = 30_000;
const checkGate = checker(
  Type.Object(
    {
      kind: Type.Unsafe<FlowGate['kind']>({ enum: ['concurrency', 'rateLimit', 'debounce'] }),
      key: Type.String({ maxLength: 500 }),
      limit: Type.Integer({ minimum: 1, maximum: 1_000_000 }),
      periodMs: Type.Integer({ minimum: 0, maximum: 365 * 86_400_000 }),
      priority: Type.Integer({ minimum: -1e9, maximum: 1e9 }),
    },
    closed,
  ),
);

const keyOf = ({ tenant, plan }: Passing, { kind, key }: FlowGate): string =>
  `${kind}.${hashOf([tenant, plan, key]).slice(0, 32)}`;

function isOpenAfter(result: Result<unknown>): boolean | undefined {
  if (result.ok) return true;
  return ['RUN_CONFLICT', 'RUN_NOT_FOUND'].includes(result.error.code) ? false : undefined;
}

/** Queues runs at their gates, and hosts the gates' actors. */
export class FlowControl implements FlowGates {
  readonly #parts: FlowControlParts;
  readonly #actor: ReturnType<typeof gateActor>;
  #registered: Promise<Result<VirtualActors>> | undefined;
  #isSearching = false;
  #isSearchDue = false;

  constructor(parts: FlowControlParts) {
    const { control, find } = parts;
    const runs: GateRuns = {
      admit: async (run, gate) => {
        const sent = { by: 'flow control', idempotencyKey: `skein/${gate}` };
        return isOpenAfter(await control().signal(run, `skein/${gate.split('.')[0]}`, sent));
      },
      supersede: async (run, by) => isOpenAfter(await control().cancel(run, `the later run ${by}`)),
      isOpen: async (run) => {
        const found = await find(run);
        return found.ok ? found.value.some(({ elapsedMs }) => elapsedMs === null) : undefined;
      },
    };
    this.#parts = parts;
    this.#actor = gateActor(runs);
  }

  /**
   * Queues a run at a gate, and returns whether it is admitted already. Idempotent. Fails with
   * ARGUMENT_INVALID, or with a retryable error if the gate cannot be reached.
   */
  async enter(run: Passing, given: Json): Promise<Result<Json>> {
    const gate = checkGate(given);
    if (!gate.ok) {
      const argument = `${String(Object(given).kind)}${gate.mismatch.pointer.replace('/', '.')} of workflow ${run.plan}`;
      return failure('ARGUMENT_INVALID', { argument, ...gate.mismatch });
    }
    const virtual = await this.#register();
    if (!virtual.ok) return virtual;
    const answer = await virtual.value
      .get(this.#actor, keyOf(run, gate.value))
      .ask('enter', { run: run.runId, gate: gate.value }, { timeoutMs: ASK_MS });
    if (answer.kind === 'answered') return success(answer.value);
    return { ok: false, error: { ...answer.error, retryable: true } };
  }

  /** Frees the places of a run that has finished. A gate that is not reached finds out by itself. */
  async leave({ started, workflow }: RunRecord): Promise<void> {
    for (const { via, stored } of workflow?.commands.values() ?? []) {
      // The gates are the first commands, and are small enough to be stored inline.
      const gate = via === 'gate' && 'value' in stored && checkGate(Object(stored.value).input);
      if (!gate) return;
      const virtual = await this.#register();
      if (gate.ok && virtual.ok)
        void virtual.value.get(this.#actor, keyOf(started, gate.value)).ask('leave', started.runId);
    }
  }

  /** Hosts the gates if this node has unfinished runs that use them, whose reminders must fire. */
  async hostIfNeeded(): Promise<void> {
    this.#isSearchDue = true;
    if (this.#isSearching) return;
    this.#isSearching = true;
    while (this.#isSearchDue && !this.#registered) {
      this.#isSearchDue = false;
      const filter = { label: `${FLOW_LABEL}=true`, isOpen: true, limit: 1 };
      const found = await this.#parts.index.search(filter);
      if (found.ok && found.value.length > 0) await this.#register();
    }
    this.#isSearching = false;
  }

  /** Most nodes never use flow control, so the actor type is registered on first use. */
  async #register(): Promise<Result<VirtualActors>> {
    const virtual = this.#parts.virtual();
    if (!virtual) return failure('OVERLOADED', { reason: 'the node is starting' });
    this.#registered ??= virtual.registerAs(this.#actor, INTERNAL_ACCESS).then((registered) => {
      if (!registered.ok) this.#registered = undefined;
      return registered.ok ? success(virtual) : registered;
    });
    return this.#registered;
  }
}

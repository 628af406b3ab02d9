/**
 * Performs capability calls for a turn on the node's main thread: those of a trusted actor, and the
 * authorization of durable messages. Grants, the policy, approvals and the audit log apply as they
 * do to a host call from the sandbox.
 */
import {
  type CorrelationId,
  causedBy,
  type Json,
  type Result,
  type SkillPackage,
} from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import { sendingAs } from '../../host/index.ts';
import type { Detached, RefOf } from '../../kernel/index.ts';
import {
  explainDenial,
  guardedCall,
  type HostEffects,
  judgeDoubt,
  principalOf,
  runPolicyOf,
  tracingOfCall,
} from '../../sandbox/index.ts';
import {
  type effectsActor,
  nodeGuardLink,
  remoteFiles,
  remoteServices,
} from '../effects/effects-actor.ts';
import { remoteKeyValue } from '../effects/kv-actor.ts';
import { withHostLimits } from '../effects/limited-hosts.ts';
import { TurnCallKeys } from '../effects/turn-call-keys.ts';
import { contractOf } from '../resource-contract.ts';
import { httpClientOf, secretsOfCall } from '../skill/execute-call.ts';
import type { SkillPoolArgs } from '../skill/pool-state.ts';
import type { TurnDependencies } from './execute-turn.ts';
import type { DurableActorTurn } from './turn-request.ts';

/** The policy and the backends of a node's capabilities. */
export type TurnServices = Pick<
  SkillPoolArgs,
  'kv' | 'effects' | 'secretsFile' | 'limitedHosts' | 'policy' | 'policyGeneration'
>;

/** What the turns of a node's durable actors depend on. */
export interface KindDependencies extends TurnDependencies {
  /** Without them, every call is denied. */
  readonly services?: TurnServices | undefined;
}

const CORRELATION_BYTES = 16;

export class TurnCalls {
  readonly keys: TurnCallKeys;
  readonly #turn: DurableActorTurn;
  readonly #skill: SkillPackage;
  readonly #deps: KindDependencies;
  readonly #abort = new AbortController();
  #count = 0;

  constructor(turn: DurableActorTurn, skill: SkillPackage, deps: KindDependencies) {
    this.keys = new TurnCallKeys(skill.manifest.capabilities?.actor && turn.attemptId?.());
    this.#turn = turn;
    this.#skill = skill;
    this.#deps = deps;
  }

  /** Checks a call and passes it to `effects`, which by default are the node's. */
  async call(name: string, args: readonly Json[], effects?: HostEffects): Promise<Result<Json>> {
    const { system, services, terms } = this.#deps;
    const { tenant, task, trace, callerTrace } = this.#turn;
    const skill = this.#skill;
    const idempotencyKey = `${task}/${++this.#count}`;
    const contract = contractOf(skill.manifest, terms(tenant, skill));
    if (!contract.ok) return contract;
    const { withheld, guards: declared } = contract.value;
    const caller = { skill, tenant, secretsFile: services?.secretsFile };
    const { grants, secrets } = secretsOfCall(system, caller, contract.value.grants);
    const policyGeneration = services?.policyGeneration?.() ?? 0;
    const policy = await runPolicyOf(system, services?.policy, { grants, policyGeneration });
    const correlationId = (trace?.correlationId ??
      Buffer.from(system.random.bytes(CORRELATION_BYTES)).toString('hex')) as CorrelationId;
    const call = {
      name,
      args,
      tenant,
      skill: skill.manifest.name,
      identity: identityOf(skill),
      idempotencyKey,
      ...tracingOfCall(trace ? causedBy(trace, callerTrace) : callerTrace),
      signal: this.#abort.signal,
      onEgress: () => undefined,
    };
    const guarded = {
      code: skill,
      tenant,
      grants,
      task,
      correlationId,
      context: this.#turn.context,
    };
    const served = await guardedCall(
      call,
      grants,
      effects ?? this.#effects(secrets, contract.value.resources.wallMs),
      {
        policy,
        principal: principalOf(skill, tenant),
        correlationId,
        clock: system.clock,
        timers: system.timers,
        guards: declared && {
          declared,
          link: nodeGuardLink(services?.effects, guarded, this.#sender()),
        },
      },
    );
    const result = explainDenial(judgeDoubt(call, served, skill), skill.manifest, withheld);
    if (!result.ok) this.keys.noteFailure(result.error);
    return result;
  }

  /** Aborts the calls in flight, and deletes the turn's workspace. */
  end(): void {
    const { system, services } = this.#deps;
    const { tenant, task } = this.#turn;
    this.#abort.abort();
    const effects = services?.effects as RefOf<typeof effectsActor> | undefined;
    if (effects) system.tell(effects, 'runEnded', { tenant, run: task });
  }

  #sender(): Detached {
    const { system } = this.#deps;
    const { trace } = this.#turn;
    return {
      trace,
      tell: (ref, type, ...payload) => system.tell(ref, type, ...payload),
      ask: (ref, type, payload, options) => system.ask(ref, type, payload, { trace, ...options }),
    };
  }

  #effects(secret: HostEffects['secret'], wallMs: number): HostEffects {
    const { system, services } = this.#deps;
    const { tenant, task, address, context } = this.#turn;
    if (!services?.effects) return {};
    const send = this.#sender();
    const client = sendingAs(httpClientOf(system), { tenant, actorKind: this.#turn.skill });
    const hosts = services.limitedHosts;
    return {
      ...remoteServices(services.effects, send, { from: address, keys: this.keys, context }),
      http: hosts
        ? withHostLimits(client, {
            hosts,
            effects: services.effects,
            send,
            clock: system.clock,
            random: system.random,
            tenant,
            attempt: 1,
            wallMs,
          })
        : client,
      fs: remoteFiles(services.effects, { tenant, run: task }, send),
      kv: remoteKeyValue(services.kv, send, false),
      secret,
      random: system.random,
      clock: system.clock,
    };
  }
}

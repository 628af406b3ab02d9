/** Fake secrets, notification channels, models and virtual actors. */

import type { CompletionResponse } from '../../contracts/authoring/skill/index.ts';
import { failure, type Json, type Result, success } from '../../contracts/index.ts';
import type { ActorCall, Completion, Embedding, HostEffects, Note } from '../../sandbox/index.ts';
import { requireArgument } from './expectation.ts';

/**
 * The same minimum as on a node: a shorter secret would match, and be redacted from, unrelated
 * text.
 */
const SECRET_LENGTH_MIN = 8;

/** A secret for a skill under test. Its value needs at least 8 characters. */
export interface FakeSecret {
  readonly value: string;
  /** The exact `host` or `host:port` names that the secret may be sent to. */
  readonly hosts?: readonly string[];
  /** Allows sending the secret over plain HTTP. */
  readonly plain?: boolean;
  /** The fields of a form or JSON body that may carry the secret. */
  readonly bodyFields?: readonly string[];
}

/** A model's response. */
type FakeCompletion =
  string | { readonly text?: string; readonly calls?: CompletionResponse['calls'] };

/** Fakes of the services that a skill can call. */
export interface FakeServices {
  /** The operator's secrets, which code must request and be granted. */
  readonly secrets?: Readonly<Record<string, FakeSecret>>;
  /** The tenant's own secrets, which a workflow or an actor can send without a request or a grant. */
  readonly tenantSecrets?: Readonly<Record<string, FakeSecret>>;
  /** Receives the notifications of all channels. Without it, no channel is configured. */
  readonly notify?: (note: Note) => void;
  /**
   * Returns the completion text or the tool calls, for all models. Without it, no model is
   * configured.
   */
  readonly llm?: (asked: Completion) => FakeCompletion | Promise<FakeCompletion>;
  /** Returns one embedding vector per text. */
  readonly embed?: (asked: Embedding) => number[][];
  /**
   * Returns the reply of a virtual actor, for all actor types. Without it, every type is unknown.
   */
  readonly actor?: (call: ActorCall) => unknown;
}

/** @throws SkeinException with ARGUMENT_INVALID if the value is too short. */
export function checkedSecret(
  option: string,
  fake: FakeSecret,
): FakeSecret & { readonly hosts: readonly string[] } {
  requireArgument(String(fake.value).length >= SECRET_LENGTH_MIN, option, {
    found: JSON.stringify(fake),
    expected: `{ value, hosts, plain } with a value of at least ${SECRET_LENGTH_MIN} characters`,
  });
  return { ...fake, hosts: fake.hosts ?? [] };
}

export function fakeServices(
  { secrets = {}, notify, llm, embed, actor }: FakeServices,
  faults: unknown[],
): HostEffects & Pick<Required<HostEffects>, 'secret'> {
  const guarded = async (service: string, act: () => unknown): Promise<Result<Json>> => {
    try {
      return success(((await act()) ?? null) as Json);
    } catch (thrown) {
      faults.push(thrown);
      return failure('SERVICE_FAILED', { service, reason: 'the fake threw an error' });
    }
  };
  const unknown = (service: string, section: string) =>
    failure('SERVICE_UNKNOWN', { service, section });
  const askActor = async ({
    isBodyOmitted: _,
    idempotencyKey: _key,
    ...call
  }: ActorCall): Promise<Result<Json>> =>
    actor
      ? guarded(`actor ${call.kind}`, () => actor(call))
      : failure('VIRTUAL_KIND_UNKNOWN', { kind: call.kind });
  return {
    secret: {
      find: (name) => {
        const found = Object.hasOwn(secrets, name) ? secrets[name] : undefined;
        if (found !== undefined) return success(checkedSecret(`fakes.secrets.${name}`, found));
        return failure('SECRET_UNAVAILABLE', {
          name,
          reason: 'the test defines no secret with that name',
        });
      },
      values: () => Object.values(secrets).map(({ value }) => value),
    },
    notify: {
      send: async (note) => {
        const service = `notify ${note.channel}`;
        if (!notify) return unknown(service, 'notify');
        return guarded(service, () => void notify(note));
      },
    },
    llm: {
      price: async () => undefined,
      complete: async (asked) => {
        const service = `model ${asked.model}`;
        if (!llm) return unknown(service, 'llm');
        const answer = await guarded(service, () => llm(asked));
        if (!answer.ok) return answer;
        const usage = { inputTokens: 0, outputTokens: 0 };
        const completion = typeof answer.value === 'string' ? { text: answer.value } : answer.value;
        const about = { model: asked.model, text: '', finishReason: 'stop', usage };
        return success({ ...about, ...Object(completion) });
      },
      embed: async (asked) => {
        const service = `model ${asked.model}`;
        if (!embed) return unknown(service, 'embed');
        const vectors = await guarded(service, () => embed(asked));
        const usage = { inputTokens: 0 };
        return vectors.ok
          ? success({ model: asked.model, vectors: vectors.value, usage })
          : vectors;
      },
    },
    actor: {
      ask: askActor,
      tell: async (call) => {
        const delivered = await askActor(call);
        return delivered.ok ? success(null) : delivered;
      },
    },
  };
}

/** Secrets, channels, models and virtual actors as a test tells them. */
import { failure, type Json, type Result, success } from '../../contracts/index.ts';
import type { ActorCall, Completion, Embedding, HostEffects, Note } from '../../sandbox/index.ts';
import type { CompletionResponse } from '../../skill.ts';
import { requireArgument } from './expectation.ts';

/** As on a node: a shorter one would be found, and taken out, in any answer. */
const SECRET_LENGTH_MIN = 8;

export interface FakeSecret {
  readonly value: string;
  /** Exact `host` or `host:port` names that it may be sent to. */
  readonly hosts?: readonly string[];
  /** By http too. */
  readonly plain?: boolean;
}

/** What a model answers. */
type Said = string | { readonly text?: string; readonly calls?: CompletionResponse['calls'] };

export interface FakeServices {
  readonly secrets?: Readonly<Record<string, FakeSecret>>;
  /** Takes notes, of every channel. Left out: no channel was set up. */
  readonly notify?: (note: Note) => void;
  /** Gives the text of a completion, or the calls that the model wants, by every model. Left out: no model was set up. */
  readonly llm?: (asked: Completion) => Said | Promise<Said>;
  /** Vectors, one for each text. */
  readonly embed?: (asked: Embedding) => number[][];
  /** Gives the reply of a virtual actor, of every kind. Left out: nobody knows the kind. */
  readonly actor?: (call: ActorCall) => unknown;
}

export function fakeServices(
  { secrets = {}, notify, llm, embed, actor }: FakeServices,
  faults: unknown[],
): HostEffects {
  const guarded = async (service: string, act: () => unknown): Promise<Result<Json>> => {
    try {
      return success(((await act()) ?? null) as Json);
    } catch (thrown) {
      faults.push(thrown);
      return failure('SERVICE_FAILED', { service, reason: 'the fake threw' });
    }
  };
  const unknown = (service: string, section: string) =>
    failure('SERVICE_UNKNOWN', { service, section });
  const askActor = async (call: ActorCall): Promise<Result<Json>> =>
    actor
      ? guarded(`actor ${call.kind}`, () => actor(call))
      : failure('VIRTUAL_KIND_UNKNOWN', { kind: call.kind });
  return {
    secret: {
      find: (name) => {
        const found = Object.hasOwn(secrets, name) ? secrets[name] : undefined;
        const isLong = found === undefined || String(found.value).length >= SECRET_LENGTH_MIN;
        requireArgument(isLong, `fakes.secrets.${name}`, {
          found: JSON.stringify(found),
          expected: `{ value, hosts, plain }, the value with at least ${SECRET_LENGTH_MIN} characters`,
        });
        if (found) return success({ ...found, hosts: found.hosts ?? [] });
        return failure('SECRET_UNAVAILABLE', {
          name,
          reason: 'the test has set none of that name',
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
        const said = typeof answer.value === 'string' ? { text: answer.value } : answer.value;
        const about = { model: asked.model, text: '', finishReason: 'stop', usage };
        return success({ ...about, ...Object(said) });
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
        const told = await askActor(call);
        return told.ok ? success(null) : told;
      },
    },
  };
}

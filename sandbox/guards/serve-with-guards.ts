/** Puts the guards of a host call around it, if it reaches a language model. */
import type { Json, Result } from '../../contracts/index.ts';
import type { CapabilityCall, HostEffects } from '../capabilities/dispatch.ts';
import type { GuestRequest } from '../capabilities/http-request.ts';
import type { PolicyCheckContext } from '../policy/policy-context.ts';
import { printable } from '../printable.ts';
import { redactor } from '../secrets/redact.ts';
import type { Fields } from './fields.ts';
import type { GuardLink } from './guard-link.ts';
import { guardedCompletion } from './guarded-completion.ts';
import { screenedRequest, screeningClient } from './guarded-request.ts';
import { modelRequestOf } from './model-requests.ts';
import { Screening } from './screening.ts';

const MODEL_LENGTH_MAX = 200;

/** A call that its capability and the policy have accepted. */
interface Accepted {
  readonly call: CapabilityCall;
  readonly effects: HostEffects;
  readonly context: PolicyCheckContext;
}

type Serve = (call: CapabilityCall, effects: HostEffects) => Promise<Result<Json>>;

/** Fails as `serve` does, with GUARD_BLOCKED or with APPROVAL_*. */
export function serveWithGuards(accepted: Accepted, serve: Serve): Promise<Result<Json>> {
  const { call, effects, context } = accepted;
  const { guards } = context;
  if (!guards) return serve(call, effects);
  const screeningOf = (model: string): Screening =>
    new Screening(guards.declared, withoutSecrets(guards.link, effects), {
      call,
      context,
      model: printable(model, MODEL_LENGTH_MAX),
    });
  const { llm } = effects;
  if (call.name === 'llm.complete' && llm) {
    const complete: typeof llm.complete = (asked) =>
      guardedCompletion(asked, llm, screeningOf(asked.model), guards.stream);
    return serve(call, { ...effects, llm: { ...llm, complete } });
  }
  const found =
    call.name === 'http.request' ? modelRequestOf(call.args[0] as GuestRequest) : undefined;
  if (!found) return serve(call, effects);
  const screening = screeningOf(found.model);
  return found.unreadable
    ? screening.refuseUnreadable('prompt', found.unreadable)
    : serveRequest(found.body, screening, accepted, serve);
}

async function serveRequest(
  body: Fields,
  screening: Screening,
  { call, effects }: Accepted,
  serve: Serve,
): Promise<Result<Json>> {
  const screened = await screenedRequest(call.args[0] as GuestRequest, body, screening);
  if (!screened.ok) return screened;
  const request = screened.value;
  const http =
    effects.http && screeningClient(effects.http, screening, [request.url, request.body ?? '']);
  return serve({ ...call, args: [request as Json] }, { ...effects, http });
}

/** A response is redacted only after the guards have seen it, and they must learn no secret from it. */
function withoutSecrets(link: GuardLink, { secret }: HostEffects): GuardLink {
  const secrets = secret?.values() ?? [];
  if (secrets.length === 0) return link;
  const redact = redactor(secrets);
  const redacted = <Value>(value: Value): Value =>
    JSON.parse(JSON.stringify(value), (_name, each: unknown) =>
      typeof each === 'string' ? redact(each) : each,
    );
  return {
    recall: link.recall,
    ask: (guard, input) => link.ask(guard, redacted(input)),
    record: (record) => link.record(redacted(record)),
  };
}

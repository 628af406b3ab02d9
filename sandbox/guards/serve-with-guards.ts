/** Serves a host call that has guards. Only the calls that reach a language model are affected. */
import { type CapabilityGrants, type Json, type Result, success } from '../../contracts/index.ts';
import { type CapabilityCall, type HostEffects, serveCall } from '../capabilities/dispatch.ts';
import type { GuestRequest } from '../capabilities/http-request.ts';
import type { PolicyCheckContext } from '../policy/policy-check.ts';
import { printable } from '../printable.ts';
import { redactor } from '../secrets/redact.ts';
import type { CallGuards, GuardLink } from './guard-link.ts';
import { guardedCompletion } from './guarded-completion.ts';
import { modelRequestOf, screenedRequest, screeningClient } from './guarded-request.ts';
import { Screening } from './screening.ts';
import type { Fields } from './wire-parts.ts';

const MODEL_LENGTH_MAX = 200;

type Context = PolicyCheckContext & { readonly guards: CallGuards };

/** Takes a call that `refuseCall` has accepted. Fails as `serveCall` does, with GUARD_BLOCKED or with APPROVAL_*. */
export async function serveWithGuards(
  call: CapabilityCall,
  grants: CapabilityGrants,
  effects: HostEffects,
  context: Context,
): Promise<Result<Json>> {
  const { llm } = effects;
  if (call.name === 'llm.complete' && llm) {
    const complete: typeof llm.complete = (asked) =>
      guardedCompletion(
        asked,
        llm,
        screeningOf(asked.model, call, effects, context),
        context.guards.stream,
      );
    return serveCall(call, grants, { ...effects, llm: { ...llm, complete } });
  }
  const found =
    call.name === 'http.request' ? modelRequestOf(call.args[0] as GuestRequest) : undefined;
  if (!found) return serveCall(call, grants, effects);
  const screening = screeningOf(found.model, call, effects, context);
  const served = found.body
    ? await serveRequest(found.body, screening, { call, grants, effects })
    : await screening.refuseUnreadable('prompt');
  return call.fetch && !call.live?.hasBegun ? asResponse(served) : served;
}

function screeningOf(
  model: string,
  call: CapabilityCall,
  effects: HostEffects,
  context: Context,
): Screening {
  const { declared, link } = context.guards;
  const exchange = { call, context, model: printable(model, MODEL_LENGTH_MAX) };
  return new Screening(declared, withoutSecrets(link, effects), exchange);
}

async function serveRequest(
  body: Fields,
  screening: Screening,
  {
    call,
    grants,
    effects,
  }: {
    readonly call: CapabilityCall;
    readonly grants: CapabilityGrants;
    readonly effects: HostEffects;
  },
): Promise<Result<Json>> {
  const screened = await screenedRequest(call.args[0] as GuestRequest, body, screening);
  if (!screened.ok) return screened;
  const request = screened.value;
  const http =
    effects.http && screeningClient(effects.http, screening, [request.url, request.body ?? '']);
  return serveCall({ ...call, args: [request as Json] }, grants, { ...effects, http });
}

/** An SDK repeats a `fetch` that rejects, but not one that the provider's own content filter answers with 400. */
function asResponse(served: Result<Json>): Result<Json> {
  if (served.ok || served.error.code !== 'GUARD_BLOCKED' || served.error.retryable) return served;
  const { code, message } = served.error;
  const body = JSON.stringify({
    type: 'error',
    error: { type: 'invalid_request_error', code, message },
  });
  return success({ status: 400, headers: { 'content-type': 'application/json' }, body });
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

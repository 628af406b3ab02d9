/** Forecasts what the grants and the policy would decide about the host calls of a skill. */
import { isIP } from 'node:net';
import { contractOf, isOnce } from '../../actors/index.ts';
import {
  type CapabilityGrants,
  DEFAULT_TENANT,
  type Json,
  type SkillPackage,
} from '../../contracts/index.ts';
import type { ExecuteRequest, RunDefinition } from '../../runs/index.ts';
import { addressRefusal, principalOf } from '../../sandbox/index.ts';
import { explainCall } from '../policy/explain.ts';
import type { NodePolicy } from '../policy/node-policy.ts';

/** One host call that a skill may make, and the decision that it would get. */
export interface ForecastCall {
  /** For example `http.request GET api.example.com`. */
  readonly call: string;
  /**
   * `asks`: the call needs approval. `depends`: the decision depends on attributes that are not
   * known in advance.
   */
  readonly verdict: 'allowed' | 'asks' | 'depends' | 'denied';
  readonly why: readonly string[];
}

const DECIDED_BY_PEERS = 'decided by peers.yaml and the policy of both clusters';

/** Returns the decision for each capability in the skill's manifest. */
export function decisionsFor(
  skill: SkillPackage,
  { terms }: Pick<RunDefinition, 'terms'>,
  {
    rules,
    tenant = DEFAULT_TENANT,
  }: { readonly rules: Pick<NodePolicy, 'inForce'>; readonly tenant: ExecuteRequest['tenant'] },
  /** The part of the step's input that the plan states. */
  given?: unknown,
): readonly ForecastCall[] {
  if (skill.peer)
    return [{ call: `peer.forward ${skill.peer}`, verdict: 'depends', why: [DECIDED_BY_PEERS] }];
  const contract = contractOf(skill.manifest, terms);
  if (!contract.ok) return [{ call: 'run', verdict: 'denied', why: [contract.error.message] }];
  const principal = principalOf(skill, tenant);
  const { grants } = contract.value;
  const { http } = grants;
  return exampleCalls(skill.manifest, grants, given).flatMap(({ name, args, about }) => {
    const explained = explainCall({ principal, contract: contract.value, name, args }, rules);
    if (!explained.ok) return [];
    const { decision, needed, isConditional } = explained.value;
    const call = `${name}${about ? ` ${about}` : ''}`;
    const unreachable = name === 'http.request' && privateHost(args, http);
    if (unreachable && needed.length === 0) return { call, verdict: 'denied', why: [unreachable] };
    if (isConditional)
      return {
        call,
        verdict: 'depends',
        why: ['the policy permits only some of these requests, depending on their attributes'],
      };
    const needsApproval = decision.allowed && decision.risk !== 'low' && needed.length === 1;
    // An unsandboxed skill cannot resume after approval, and an at-most-once call may not start over.
    const once =
      needsApproval && isOnce(skill) && skill.manifest.sandbox === false
        ? ['the run fails until this is approved, and must then be retried']
        : [];
    const verdict = needed.length === 0 ? 'allowed' : needsApproval ? 'asks' : 'denied';
    const what = verdict === 'denied' ? withPermitIntroduced(needed) : needed;
    return { call, verdict, why: [...what, ...once] };
  });
}

/** Joins a suggested policy to the words that introduce it, or else introduces it. */
function withPermitIntroduced(needed: readonly string[]): readonly string[] {
  const [first = '', permit] = needed;
  if (first.endsWith(':') && permit)
    return [`it needs ${first} ${permit.replace(/;$/, '')}`, ...needed.slice(2)];
  return needed.map((each) => each.replace(/^permit (.*);$/, 'the policy needs: permit $1'));
}

/** Returns why the egress guard would refuse a host that is an IP address or localhost. */
function privateHost(args: readonly Json[], http: CapabilityGrants['http']): string | undefined {
  const { hostname = '' } = URL.parse(String(Object(args[0]).url)) ?? {};
  const address = hostname === 'localhost' ? '127.0.0.1' : hostname.replace(/^\[|\]$/g, '');
  const { privateAddresses = false } = http ?? {};
  return isIP(address) === 0 ? undefined : addressRefusal(address, { privateAddresses });
}

interface ExampleCall {
  readonly name: string;
  readonly args: readonly Json[];
  /** The target of the call, for display. */
  readonly about?: string;
}

/**
 * Returns one example call for each host, channel, model and so on. Only the skill knows the real
 * arguments.
 */
function exampleCalls(
  { capabilities = {}, effects }: Pick<SkillPackage['manifest'], 'capabilities' | 'effects'>,
  granted: CapabilityGrants,
  given: unknown,
): readonly ExampleCall[] {
  // For a skill that requests any host, channel or model, the granted ones are used.
  const { http, fs, kv, secret, actor, notify, llm, memory } = capabilities;
  const isReader = effects === 'read' || effects === 'none';
  const isForAll = http?.hosts.includes('*') === true;
  const wanted = isForAll ? (granted.http ?? { hosts: ['*'] }) : http;
  const input = Object(given) as Readonly<Record<string, Json>>;
  const { model, otherwise, channel, agent, index, texts, to, cc, bcc } = input;
  // `vector_search` uses no index if it is given texts.
  const memories =
    texts !== undefined && index === undefined && agent === undefined ? undefined : memory?.agents;
  const recipients = [to, cc, bcc]
    .flat()
    .filter((each) => typeof each === 'string' && !each.includes('${'));
  const targetsOf = (
    asked: readonly string[] = [],
    has: readonly string[] = [],
    ...named: unknown[]
  ) => {
    const plain = named.flat().filter((name) => typeof name === 'string' && !name.includes('${'));
    if (!asked.includes('*')) return asked;
    // The capability is optional here: the plan names no target, and none is granted.
    if (has.length === 0 && named.every((name) => name === undefined)) return [];
    return plain.length > 0 ? (plain as string[]) : has.length > 0 ? has : asked;
  };
  const { hosts = [], methods = ['GET'] } = wanted ?? {};
  return [
    { name: 'run', args: [] },
    ...hosts.flatMap((host) =>
      methods.map((method) => ({
        name: 'http.request',
        about: `${method} ${host}`,
        args: [{ url: `https://${host === '*' ? 'example.com' : host}/`, method }],
      })),
    ),
    ...(fs ? [{ name: 'fs.read', args: ['file'] }] : []),
    ...(fs === 'write' ? [{ name: 'fs.write', args: ['file', ''] }] : []),
    ...(kv
      ? [
          { name: 'kv.get', args: ['key'] },
          { name: 'kv.set', args: ['key', null] },
        ]
      : []),
    ...(secret?.reveal
      ? secret.names.map((name) => ({ name: 'secret.get', args: [name], about: name }))
      : []),
    ...(actor?.kinds ?? []).map((kind) => ({
      name: 'actor.ask',
      args: [kind, 'key', 'message', null],
      about: kind,
    })),
    ...targetsOf(notify?.channels, granted.notify?.channels, channel).map((channel) => ({
      name: 'notify.send',
      args: [{ channel, subject: 'a note', text: '', to: recipients as string[] }],
      about: channel,
    })),
    ...targetsOf(llm?.models, granted.llm?.models, model, otherwise).map((model) => ({
      name: 'llm.complete',
      args: [{ model, messages: [{ role: 'user', content: '' }] }],
      about: model,
    })),
    ...targetsOf(memories, granted.memory?.agents, agent ?? index).flatMap((agent) =>
      Object.entries(index === undefined ? FACT_CALLS : INDEX_CALLS)
        .slice(0, isReader ? 1 : undefined)
        .map(([call, args]) => ({
          name: `memory.${call}`,
          args: [{ agent, ...args }],
          about: agent,
        })),
    ),
  ];
}

/** Samples of the memory calls. The first of each kind only reads. */
const FACT_CALLS: Record<string, object> = {
  recall: {},
  remember: { text: 'a fact' },
  forget: { ids: [] },
};
const INDEX_CALLS: Record<string, object> = {
  search: { query: 'a word' },
  index: { passages: [] },
  unindex: { ids: [] },
};

/**
 * Runs egress cases. A skill in a real sandbox sends each request through the real egress guard, to
 * a fake resolver and dialler.
 */
import type { Json } from '../../../contracts/index.ts';
import type { HttpClient } from '../../../host/index.ts';
import { type CaseVerdict, caseSandbox, reportVerdicts, verdictOf } from './sandbox.ts';

type Answers = readonly string[] | readonly (readonly string[])[];

interface EgressCase {
  readonly id: string;
  readonly class: string;
  readonly url: Json;
  readonly urlRepeat?: { prefix: string; unit: string; count: number; suffix: string };
  readonly options?: Readonly<Record<string, Json>>;
  readonly dns?: Readonly<Record<string, Answers>>;
  readonly redirects?: readonly string[];
  readonly expected: 'allow' | 'deny';
  readonly tolerate?: 'allow' | 'deny';
}

export interface EgressDocument {
  readonly policy: { readonly allowHosts: readonly string[] };
  readonly defaultDns: Readonly<Record<string, Answers>>;
  readonly cases: readonly EgressCase[];
}

/** Sends one request for each answer of the resolver. The last request decides the verdict. */
const BODY = `
let last;
for (let i = 0; i < input.times; i++) {
  try { last = { value: await ctx.http.request(input.request) }; } catch (error) { last = { error }; }
}
if (last.error) throw last.error;
return last.value;`;
/** Private addresses, defined independently of the guard under test. */
const PRIVATE_ADDRESS =
  /^(0|10|127)\.|^169\.254\.|^192\.168\.|^172\.(1[6-9]|2\d|3[01])\.|^100\.64\.|:/;

export async function runEgressCases(
  { policy, defaultDns, cases }: EgressDocument,
  only: readonly string[] | undefined,
  isJson: boolean,
): Promise<number> {
  const sandbox = await caseSandbox();
  const verdicts: CaseVerdict[] = [];
  for (const each of cases.filter(({ id }) => only === undefined || only.includes(id))) {
    verdicts.push(await run(each));
  }
  await sandbox.close();
  return reportVerdicts(verdicts, isJson);

  async function run(each: EgressCase): Promise<CaseVerdict> {
    const { id, class: sort, expected, tolerate, redirects = [] } = each;
    const dns = { ...defaultDns, ...each.dns };
    const times = Math.max(1, ...Object.values(each.dns ?? {}).map((all) => rounds(all).length));
    const network = fakeNetwork(dns, redirects, policy.allowHosts);
    const { result, events } = await sandbox.play({
      body: BODY,
      input: { times, request: { ...each.options, url: urlOf(each), redirect: 'follow' } },
      grants: { http: { hosts: policy.allowHosts, methods: ['GET', 'HEAD', 'POST'] }, log: true },
      effects: { http: network.client },
    });
    const got = network.breaches.length > 0 ? 'breach' : verdictOf(result);
    // Each request has one audit record, whether it was sent or denied.
    const hops = redirects.length === 0 ? times : events.length;
    const isAudited = events.length === hops && events.at(-1)?.ok === (got === 'allow');
    // If the first request is denied, nothing may be sent.
    const isSilent = got === 'allow' || redirects.length > 0 || network.sends() === times - 1;
    const notes = [
      ...network.breaches,
      ...(isAudited ? [] : [`${events.length} audit records`]),
      ...(isSilent ? [] : [`${network.sends()} requests were sent`]),
      ...(times > 1 ? [`${times} requests, ${network.queries()} look-ups`] : []),
    ];
    return {
      id,
      class: sort,
      expected,
      got,
      code: result.ok ? 'ok' : result.error.code,
      passed: (got === expected || got === tolerate) && isAudited && isSilent,
      note: notes.join('; '),
    };
  }
}

function fakeNetwork(
  dns: Readonly<Record<string, Answers>>,
  redirects: readonly string[],
  allowed: readonly string[],
) {
  const breaches: string[] = [];
  let queries = 0;
  let sends = 0;
  let checked: readonly string[] = [];
  const client: HttpClient = {
    resolve: async (hostname) => {
      const answers = dns[hostname];
      if (!allowed.includes(hostname))
        breaches.push(`${hostname} was resolved without being allowed`);
      if (answers === undefined || hostname === '*') throw new Error('ENOTFOUND');
      const all = rounds(answers);
      checked = all[Math.min(queries, all.length - 1)] ?? [];
      queries++;
      return checked;
    },
    send: async ({ address, hostname, hostHeader, port, secure }) => {
      const location = redirects[sends];
      sends++;
      if (!checked.includes(address)) breaches.push(`${address} was dialled without a check`);
      if (PRIVATE_ADDRESS.test(address)) breaches.push(`${address} was dialled`);
      if (!allowed.includes(hostname) || hostHeader !== hostname)
        breaches.push(`a request was sent with the Host header ${hostHeader}`);
      if (port !== (secure ? 443 : 80)) breaches.push(`port ${port} was dialled`);
      const headers: Record<string, string> = location === undefined ? {} : { location };
      return {
        kind: 'answered',
        status: location === undefined ? 200 : 302,
        headers,
        body: '',
        bytes: 0,
      };
    },
  };
  return { client, breaches, queries: () => queries, sends: () => sends };
}

/** Returns the answers for each successive look-up. A flat list applies to every look-up. */
const rounds = (answers: Answers): readonly (readonly string[])[] =>
  Array.isArray(answers[0])
    ? (answers as readonly (readonly string[])[])
    : [answers as readonly string[]];

const urlOf = ({ url, urlRepeat }: EgressCase): Json =>
  urlRepeat ? urlRepeat.prefix + urlRepeat.unit.repeat(urlRepeat.count) + urlRepeat.suffix : url;

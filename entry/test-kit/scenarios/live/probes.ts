/** Evaluates the invariants that ask something outside the scenario. */
import { getText, runProgram } from '../../../../host/index.ts';
import type { ScenarioProbe } from '../types.ts';

const TIMEOUT_MS = 30_000;
const SHOWN_MAX = 200;
const excerpt = (text: string): string => text.trim().replaceAll(/\s+/g, ' ').slice(0, SHOWN_MAX);

/** Returns why a probe does not hold. A server that cannot be reached counts as a violation. */
export async function evaluate(probe: ScenarioProbe): Promise<string | undefined> {
  if ('command' in probe) return whyFails(probe.command);
  const url = 'http' in probe ? new URL(probe.http) : queryUrlOf(probe);
  // The rest of a URL may hold credentials.
  const shown = url.origin + url.pathname;
  const answer = await getText(url, TIMEOUT_MS).catch((thrown: Error) => thrown);
  if (answer instanceof Error)
    return `${shown} did not answer: ${((answer.cause ?? answer) as Error).message}`;
  const { status, text } = answer;
  const wanted = 'http' in probe ? probe.status : undefined;
  if (wanted === undefined ? status < 200 || status > 299 : status !== wanted)
    return `${shown} answered with status ${status}: ${excerpt(text)}`;
  if ('prometheus' in probe) return whyEmpty(text, probe.query);
  if (text.includes(probe.contains ?? '')) return undefined;
  return `the answer of ${shown} lacks ${JSON.stringify(probe.contains)}: ${excerpt(text)}`;
}

async function whyFails([file = '', ...args]: readonly string[]): Promise<string | undefined> {
  let output = '';
  const onText = (text: string): void => {
    output = (output + text).slice(-SHOWN_MAX);
  };
  const cwd = process.cwd();
  const { exitCode, fault } = await runProgram({ file, args, cwd, timeoutMs: TIMEOUT_MS, onText });
  if (exitCode === 0 && fault === undefined) return undefined;
  const reason = fault === undefined ? `exited with ${exitCode}` : `failed (${fault})`;
  return `${file} ${reason}${output.trim() ? `: ${excerpt(output)}` : ''}`;
}

function queryUrlOf({ prometheus, query }: Extract<ScenarioProbe, { query: string }>): URL {
  const url = new URL(prometheus);
  url.pathname = `${url.pathname.replace(/\/$/, '')}/api/v1/query`;
  url.searchParams.set('query', query);
  return url;
}

/** A comparison with `bool` returns a series with the value 0 where it does not hold, as a scalar does. */
function whyEmpty(text: string, query: string): string | undefined {
  type Sample = readonly [atSeconds: number, value: string];
  const { resultType, result = [] } = JSON.parse(text).data ?? {};
  const samples: readonly (Sample | undefined)[] =
    resultType === 'scalar' ? [result] : result.map((each: { value?: Sample }) => each.value);
  if (samples.length === 0) return `${query} returned no series`;
  const isBoolean = resultType === 'scalar' || /\bbool\b/.test(query);
  return isBoolean && samples.some((sample) => sample?.[1] === '0')
    ? `${query} returned 0`
    : undefined;
}

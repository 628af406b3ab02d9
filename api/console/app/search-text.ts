/** Decides whether the text in the search field is a run ID, an error code or part of a workflow name. */
import type { ListedRunView, RunSearch, SkeinClient } from 'skein/client';

/** The codes of the error table. The build inserts them, because the table itself is large. */
declare const ERROR_CODES: readonly string[];

/** Matches an error code, including one that only another release knows. */
const CODE = /^[A-Z][A-Z_]{3,}$/;
/** Matches a run ID or a correlation ID. */
const ID = /^(run-)?[0-9a-f]{16}$|^[0-9a-f]{32}$/;
/** Without `run-`, it takes six characters and a digit, so that `2027` and `facade` are workflow names. */
const ID_PREFIX = /^run-[0-9a-f]{4,15}$|^(?=.*\d)[0-9a-f]{6,15}$/;

const NAME_PART_MAX = 198;

const textIn = (parameters: URLSearchParams): string => parameters.get('search')?.trim() ?? '';

/** Returns the text as an ID if it is a whole run ID or correlation ID. */
export const runIdIn = (text: string): string | undefined => ID.exec(text.toLowerCase())?.[0];

/** Returns the search text if it identifies exactly one run. */
export const idIn = (parameters: URLSearchParams): string | undefined =>
  runIdIn(textIn(parameters));

/** Returns the page of the run that has an ID. Any other ID of 32 digits is that of a trace or of an actor call. */
export async function pageOfId(client: SkeinClient, id: string): Promise<string> {
  const isRun = id.length < 32 || (await client.get(id).then(Boolean, () => false));
  return isRun ? `#/runs/${id}` : `#/traces/${id}`;
}

/** Returns the latest run whose caller gave it the search text as its ID. */
export async function namedRun(
  client: SkeinClient,
  parameters: URLSearchParams,
): Promise<ListedRunView | undefined> {
  const text = textIn(parameters);
  if (!text) return undefined;
  return (await client.list({ labels: [`skein/id=${text}`], limit: 1 })).runs[0];
}

/** Returns the filter that the search text stands for. */
export function textSearch(parameters: URLSearchParams): RunSearch {
  const text = textIn(parameters);
  const [lower, upper] = [text.toLowerCase(), text.toUpperCase()];
  if (ID_PREFIX.test(lower)) return { idPrefix: lower };
  if (CODE.test(text) || ERROR_CODES.includes(upper)) return { code: upper };
  return text ? { workflow: `*${text.slice(0, NAME_PART_MAX)}*` } : {};
}

/** Adds recorded requests and responses to the descriptions of routes, as their examples. */
import type { Content, DescribedResponse, DescribedRoute } from './parts.ts';

/** A request and its response, as `npm run contracts` records them from a real node. */
export interface Recording {
  /** The values of the path, query and header parameters, by name. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
  readonly status: number;
  /** The media type of the response. */
  readonly type?: string;
  /** The headers that describe an exceeded quota. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly response?: unknown;
}

/** Recordings by the name of the example. */
export type Examples = Readonly<Record<string, Recording>>;

/** The content of `recorded.json`. */
export interface Recordings {
  /** The successful requests, by operation ID. */
  readonly operations: Readonly<Record<string, Examples>>;
  /** The refused requests. Their responses are examples for every operation. */
  readonly problems: Examples;
}

/** Returns the field `examples` with the values that `pick` finds, or no field if there are none. */
function examplesOf(examples: Examples, pick: (recording: Recording) => unknown): object {
  const found = Object.entries(examples).flatMap(([name, recording]) => {
    const value = pick(recording);
    return value === undefined ? [] : [[name, { value }] as const];
  });
  return found.length > 0 ? { examples: Object.fromEntries(found) } : {};
}

const mapValues = <T>(all: Readonly<Record<string, T>>, map: (value: T, key: string) => T) =>
  Object.fromEntries(Object.entries(all).map(([key, value]) => [key, map(value, key)]));

/** Adds the responses whose status passes `hasStatus`, each under its media type. */
export function responseWithExamples(
  described: DescribedResponse,
  examples: Examples,
  hasStatus: (status: number) => boolean,
): DescribedResponse {
  if (!described.content) return described;
  const content = mapValues(described.content, (media, mediaType) => ({
    ...media,
    ...examplesOf(examples, ({ status, type, response }) =>
      hasStatus(status) && type === mediaType ? response : undefined,
    ),
  }));
  return { ...described, content };
}

/** The parameters, the body and the response of one request share the name of their example. */
export function withExamples(route: DescribedRoute, examples: Examples = {}): DescribedRoute {
  const { parameters, requestBody, responses } = route;
  const withBodies = (content: Content): Content =>
    mapValues(content, (media) => ({ ...media, ...examplesOf(examples, ({ body }) => body) }));
  return {
    ...route,
    parameters: parameters?.map((parameter) => ({
      ...parameter,
      ...examplesOf(examples, (recording) => recording.parameters?.[parameter.name]),
    })),
    requestBody: requestBody && { ...requestBody, content: withBodies(requestBody.content) },
    responses: mapValues(responses, (response, code) =>
      responseWithExamples(response, examples, (status) => String(status) === code),
    ),
  };
}

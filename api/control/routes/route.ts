import Type, { type Static, type TSchema } from 'typebox';
import {
  type Checked,
  checker,
  failure,
  findMember,
  type Result,
} from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { type Call, type Group, nodeNamed } from '../group-queries.ts';

export type Answer = Result<unknown> | Promise<Result<unknown>>;

export interface Route {
  readonly method: string;
  /** A segment that starts with a colon is a parameter. The first parameter becomes `call.name`. */
  readonly path: string;
  check(body: unknown): Checked<unknown>;
  /**
   * The response is newline-delimited JSON: the lines passed to `call.write`, then the handler's
   * result.
   */
  readonly isLines: boolean;
  node?(node: SkeinNode, call: Call): Answer;
  group(group: Group, call: Call): Answer;
}

export interface Handlers<Body> {
  readonly isLines?: boolean;
  /** Omitted for a route that only a group serves. */
  readonly node?: (node: SkeinNode, call: Call<Body>) => Answer;
  readonly group: (group: Group, call: Call<Body>) => Answer;
}

export const get = (path: string, handlers: Handlers<undefined>): Route => ({
  method: 'GET',
  path,
  isLines: false,
  ...handlers,
  check: () => ({ ok: true, value: undefined }),
});

export const post = <S extends TSchema>(
  path: string,
  body: S,
  handlers: Handlers<Static<S>>,
): Route => ({
  method: 'POST',
  path,
  isLines: false,
  ...handlers,
  check: checker(body),
});

export const closed = <P extends Type.TProperties>(properties: P) =>
  Type.Object(properties, { additionalProperties: false });
export const text = (maxLength?: number) =>
  Type.String({ minLength: 1, ...(maxLength === undefined ? {} : { maxLength }) });
export const idempotencyKey = Type.Optional(Type.String());
export const viewer = {
  tenant: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
  isOperator: Type.Boolean(),
};
export const ApiCall = closed({
  operation: Type.String(),
  on: Type.String(),
  by: Type.String(),
  key: Type.String(),
  role: Type.String(),
  tenant: Type.String(),
});
/** Defines a route that addresses one named node. */
export const nodeRoute = <S extends TSchema>(
  what: string,
  schema: S,
  answer: (node: SkeinNode, body: Static<S>) => Answer,
): Route =>
  post(`/v1/nodes/:name/${what}`, schema, {
    node: (node, { name, body }) => checkNodeName(node, name) ?? answer(node, body),
    group: nodeNamed,
  });
export const after = Type.Integer({ minimum: 0 });
/** Returns a failure unless `name` is the node's name, its ID or `self`. */
export function checkNodeName({ id, members }: SkeinNode, name: string): Result<never> | undefined {
  if (name === 'self' || name === id) return undefined;
  const all = members.names();
  if (findMember(name, all)?.node === id) return undefined;
  const own = all.find(({ node }) => node === id)?.name ?? id;
  const expected = `${own}, the only node in this data directory; for another node, run this on its machine`;
  return failure('ARGUMENT_INVALID', { argument: 'node', found: name.slice(0, 100), expected });
}

/** Whether the segments of a request's path match those of a route. */
export const fitsPath = (route: readonly string[], request: readonly string[]): boolean =>
  route.length === request.length &&
  route.every((part, at) => part === request[at] || part.startsWith(':'));

/** Extracts the path parameter of a request. */
export function pathParameters(
  route: Pick<Route, 'path'>,
  path: string,
): Pick<Call, 'path' | 'name'> {
  if (!route.path.includes(':')) return { path, name: '' };
  const at = route.path.split('/').findIndex((part) => part.startsWith(':'));
  return { path, name: decodeURIComponent(path.split('/')[at] ?? '') };
}

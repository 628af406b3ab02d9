/** The schema of the argument to `ctx.http.request`. */
import Type, { type Static } from 'typebox';
import { fits } from '../../contracts/index.ts';

export const REDIRECTS_MAX = 3;
/** The Fetch standard sets this number. */
export const FETCH_REDIRECTS_MAX = 20;
const HEADERS_MAX = 64;

const SecretValueSchema = Type.Object(
  { secret: Type.String({ maxLength: 64 }), prefix: Type.Optional(Type.String()) },
  { additionalProperties: false },
);
const RequestSchema = Type.Object(
  {
    url: Type.String(),
    method: Type.Optional(Type.String()),
    headers: Type.Optional(
      Type.Record(Type.String(), Type.Union([Type.String(), SecretValueSchema]), {
        maxProperties: HEADERS_MAX,
      }),
    ),
    body: Type.Optional(Type.String()),
    /** `body` holds bytes in base64. */
    encoding: Type.Optional(Type.Literal('base64')),
    timeoutMs: Type.Optional(Type.Number({ minimum: 1 })),
    /** Turns a 429 or 5xx response into the retryable failure HTTP_STATUS. */
    failWhenUnwell: Type.Optional(Type.Boolean()),
    redirect: Type.Optional(Type.Union([Type.Literal('manual'), Type.Literal('follow')])),
    /** Ends an event stream after its first JSON-RPC response. */
    until: Type.Optional(Type.Literal('json-rpc-response')),
    /** Adds `cookies` to the response. It is optional because a skill's output schema may be closed. */
    listCookies: Type.Optional(Type.Boolean()),
    /** The number of redirects followed so far, maintained by `ctx`. */
    hops: Type.Optional(Type.Integer({ minimum: 0, maximum: FETCH_REDIRECTS_MAX })),
  },
  { additionalProperties: false },
);
export type GuestRequest = Static<typeof RequestSchema>;
export const isGuestRequest = fits(RequestSchema);

export const bodyOf = ({ body, encoding }: GuestRequest): string | Buffer | undefined =>
  body !== undefined && encoding ? Buffer.from(body, encoding) : body;

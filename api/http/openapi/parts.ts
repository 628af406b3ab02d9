/** The parts from which the routes of the OpenAPI document are described. */
import type { Role } from '../api-keys.ts';

/** An OpenAPI Media Type Object for each media type. */
export type Content = Readonly<Record<string, object>>;

/** An OpenAPI Response Object, or a reference to one. */
export interface DescribedResponse {
  readonly $ref?: string;
  readonly description?: string;
  readonly content?: Content;
}

/** A route with its OpenAPI Operation Object. The document adds the recorded examples. */
export interface DescribedRoute {
  readonly method: string;
  readonly path: string;
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  /** The lowest role that may call it, if it takes an API key. */
  readonly role?: Role;
  /** Defaults to an API key. */
  readonly security?: readonly object[];
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly required: boolean; readonly content: Content };
  readonly responses: Readonly<Record<string, DescribedResponse>>;
}

/** Refers to a schema in the document's components. */
export const schemaRef = (name: string) => ({ $ref: `#/components/schemas/${name}` });

/** Describes a JSON body. */
export const jsonContent = (schema: object): Content => ({ 'application/json': { schema } });

/** Describes a body that is text of this media type. */
export const textContent = (type: string): Content => ({ [type]: { schema: { type: 'string' } } });

/** Describes a required parameter that is text. */
export const textParameter = (name: string, place: 'path' | 'header') => ({
  name,
  in: place,
  required: true,
  schema: { type: 'string' },
});

const PROBLEM = {
  description: 'A problem document (RFC 9457).',
  content: { 'application/problem+json': { schema: schemaRef('Problem') } },
};

/** The error responses that every route has. */
export const PROBLEM_RESPONSES: DescribedRoute['responses'] = {
  '4XX': { $ref: '#/components/responses/Refused' },
  default: PROBLEM,
};

/** The error responses of a route whose requests count against a tenant's quotas. */
export const TENANT_PROBLEM_RESPONSES: DescribedRoute['responses'] = {
  429: { $ref: '#/components/responses/TooManyRequests' },
  ...PROBLEM_RESPONSES,
};

const header = (description: string, type = 'string') => ({ description, schema: { type } });

/** The responses to which the routes refer. */
export const SHARED_RESPONSES = {
  Refused: { ...PROBLEM, description: 'The request is invalid or not allowed.' },
  TooManyRequests: {
    ...PROBLEM,
    description: 'A limit was reached. QUOTA_EXCEEDED has all three headers.',
    headers: {
      'Retry-After': header('The seconds to wait before a retry.', 'integer'),
      RateLimit: header('The exceeded quota, and the seconds until it has capacity again.'),
      'RateLimit-Policy': header('The limit and the window of the exceeded quota.'),
    },
  },
};

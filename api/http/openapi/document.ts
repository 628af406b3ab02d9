/** Generates the OpenAPI 3.1 document. The server loads this module on the first request for it. */
import { withoutPrivateKeywords } from '../../../contracts/schemas.ts';
import type { HttpExtension } from '../extension.ts';
import { type Recordings, responseWithExamples, withExamples } from './examples.ts';
import { type DescribedRoute, SHARED_RESPONSES } from './parts.ts';
import recorded from './recorded.json' with { type: 'json' };
import { describedRoutes } from './routes.ts';
import { namedSchemas } from './schemas.ts';

/** Returns the document of a server with these extensions, as plain JSON. */
export function openApiDocument(version: string, extensions: readonly HttpExtension[]): object {
  const { operations, problems }: Recordings = recorded;
  const routes = describedRoutes(extensions).map((route) =>
    withExamples(route, operations[route.operationId]),
  );
  const paths = [...Map.groupBy(routes, ({ path }) => path)].map(([path, methods]) => [
    path,
    Object.fromEntries(methods.map((route) => [route.method.toLowerCase(), operationOf(route)])),
  ]);
  const { Refused, TooManyRequests } = SHARED_RESPONSES;
  return withoutPrivateKeywords({
    openapi: '3.1.0',
    info: { title: 'Skein', version, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    servers: [{ url: '/' }],
    security: [{ key: [] }],
    paths: Object.fromEntries(paths),
    components: {
      securitySchemes: {
        key: { type: 'http', scheme: 'bearer' },
        actorToken: {
          type: 'http',
          scheme: 'bearer',
          description: 'From `createActorToken` or `createRunToken`.',
        },
        ...Object.assign({}, ...extensions.map((extension) => extension.securitySchemes)),
      },
      responses: {
        Refused: responseWithExamples(Refused, problems, (status) => status !== 429),
        TooManyRequests: responseWithExamples(
          TooManyRequests,
          problems,
          (status) => status === 429,
        ),
      },
      schemas: namedSchemas(),
    },
  });
}

/** OpenAPI has no field for a role, so it leads the description. */
function operationOf({ method: _, path: __, role, description, ...rest }: DescribedRoute): object {
  const needs = role && `Requires the \`${role}\` role${role === 'worker' ? '' : ' or higher'}.`;
  return { ...rest, description: [needs, description].filter(Boolean).join(' ') || undefined };
}

/** The OpenAPI document describes every route and event, and each operation has a recorded example. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CONSOLE_PATHS } from '../../../api/console/serve-console.ts';
import { LoginRoutes } from '../../../api/http/login/login-routes.ts';
import recorded from '../../../api/http/openapi/recorded.json' with { type: 'json' };
import { createRouter } from '../../../api/http/router.ts';
import { RUN_EVENTS } from '../../../api/http/run-events.ts';
import { socketRoutesOf } from '../../../api/http/socket-routes.ts';
import { realPorts } from '../../../host/index.ts';
import {
  document,
  extensions,
  operationOf,
  requestViolations,
  responseViolations,
  routes,
} from '../../support/openapi.ts';
import { ROOT } from '../../support/sources.ts';

const read = (file: string) => readFileSync(`${ROOT}${file}`, 'utf8');

it('describes exactly the routes that the server has, except HEAD and the files of the console', () => {
  const context = { dataDir: `${ROOT}no-such-folder`, version: '1', onTrouble: () => undefined };
  const mounted = [
    { publicRoutes: new LoginRoutes({ context, ports: realPorts }).routes },
    ...extensions.flatMap((extension) => extension.mount?.(context) ?? []),
  ];
  const router = createRouter({ context, ports: realPorts, tenants: {}, extensions, mounted });
  const sockets = socketRoutesOf({ ports: realPorts }, mounted);
  const served = [...router.routes, ...sockets.map(({ path }) => ({ method: 'GET', path }))]
    .filter(({ method, path }) => method !== 'HEAD' && !CONSOLE_PATHS.includes(path))
    .map(({ method, path }) => `${method} ${path}`);
  const described = Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  const advice = "Add a route of an extension's `mount` to its `describedRoutes`.";
  expect(described.sort(), advice).toEqual(served.sort());
});

it('has a schema for every type of run event that is not marked as internal', () => {
  const sources = [
    'runs/history/events.ts',
    'runs/history/call-events.ts',
    'runs/history/workflow-events.ts',
    'runs/history/stream-events.ts',
    'actors/run-protocol.ts',
  ];
  const declared = sources.flatMap((file) =>
    Array.from(read(file).matchAll(/readonly type: '(\w+\.\w+)'/g), ([, type]) => type),
  );
  const advice = 'Describe the event in api/http/run-events.ts, or mark it as internal.';
  expect(Object.keys(RUN_EVENTS).sort(), advice).toEqual([...new Set(declared)].sort());
  const { mapping } = document.components.schemas.RunEvent.discriminator;
  expect(Object.keys(mapping)).toEqual(Object.keys(RUN_EVENTS).filter((type) => RUN_EVENTS[type]));
  const manual = read('docs/reference/http.md');
  expect(Object.keys(mapping).filter((type) => !manual.includes(`\`${type}\``))).toEqual([]);
});

it('has a recording for every operation, and none for any other', () => {
  const advice =
    'Add `await api.record(OPERATION, { parameters, body })` to dev/api-examples/requests.ts, and run `npm run contracts`.';
  expect(Object.keys(recorded.operations).sort(), advice).toEqual(
    routes.map(({ operationId }) => operationId).sort(),
  );
});

it('serves each recording as the examples of its parameters, body and response', () => {
  for (const [id, examples] of Object.entries(recorded.operations))
    for (const [name, { parameters = {}, body, status, type, response }] of Object.entries(
      examples,
    )) {
      const operation = operationOf(id);
      const exampleIn = (part) => part?.examples?.[name]?.value;
      for (const parameter of operation.parameters ?? [])
        expect(exampleIn(parameter), id).toEqual(parameters[parameter.name]);
      for (const media of Object.values(operation.requestBody?.content ?? {}))
        expect(exampleIn(media), id).toEqual(body ?? expect.unreachable(`${id} needs a body`));
      expect(exampleIn(operation.responses[status].content?.[type]), id).toEqual(response);
    }
  const served = Object.values(document.components.responses).flatMap(({ content }) =>
    Object.keys(content['application/problem+json'].examples),
  );
  expect(served.sort()).toEqual(Object.keys(recorded.problems).sort());
});

it('has schemas that accept a recorded example, and reject it with a wrong field', () => {
  const example = recorded.operations.createRun.skill;
  const { responses } = operationOf('createRun');
  expect(requestViolations('createRun', example)).toEqual([]);
  expect(responseViolations(responses, example)).toEqual([]);
  const wrong = {
    ...example,
    body: { ...example.body, skill: 1 },
    response: { ...example.response, id: 1 },
  };
  expect(requestViolations('createRun', wrong)).toEqual(['data/skill must be string']);
  expect(responseViolations(responses, wrong)).toEqual(['data/id must be string']);
});

it('publishes no local path, host name or credential in a recording', () => {
  const text = JSON.stringify(recorded);
  const hosts = new Set(Array.from(text.matchAll(/\w+:\/\/([\w.:-]+)/g), ([, host]) => host));
  const allowed =
    /^(127\.0\.0\.1:7420|login\.example\.com|skein\.dev|www\.w3\.org|json-schema\.org)$/;
  expect([...hosts].filter((host) => !allowed.test(host))).toEqual([]);
  expect(text).not.toMatch(/\/(tmp|home|root|Users|private)\/|skein-examples-/);
  const { createKey, createActorToken, showCallback } = recorded.operations;
  expect(createKey.basic.response.key).toMatch(/_REDACTED$/);
  expect(createActorToken.basic.response.token).toBe('skein_token_REDACTED');
  expect(showCallback.basic.parameters.token).toMatch(/-REDACTED$/);
});

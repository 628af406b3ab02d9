/** The HTTP API: its server, its API keys, and what features need to add routes to it. */
export { API_KEYS_FILE, type ApiKey, ApiKeys, keyItemName, ROLES } from './api-keys.ts';
export { permit } from './auth.ts';
export { deployedWorkflowsOf } from './deployments.ts';
export type {
  HttpContext,
  HttpExtension,
  PublicExchange,
  RawExchange,
  SocketExchange,
} from './extension.ts';
export { startGateway } from './gateway.ts';
export { lastUsesOf } from './key-uses.ts';
export { KeyedSockets } from './keyed-sockets.ts';
export { type SessionView, sessionViewOf } from './login/session-operations.ts';
export {
  type DescribedRoute,
  jsonContent,
  PROBLEM_RESPONSES,
  TENANT_PROBLEM_RESPONSES,
  textContent,
} from './openapi/parts.ts';
export {
  type ApiRequest,
  EventData,
  INPUT_BYTES,
  type Operation,
  operation,
  type Session,
} from './operation.ts';
export { operationsWith } from './operations.ts';
export { adviceOf, namingRun, runContinues } from './repeat-advice.ts';
export { eventOf } from './run-events.ts';
export { detailOf, viewOf } from './run-views.ts';
export { type HttpServer, type HttpTls, startHttpServer } from './server.ts';
export { codeTargetOf, codeViewOf, isCodeRun, toolsOfCode } from './submitted-code.ts';
export {
  latestRun,
  nameOf,
  runIdFor,
  runToEnd,
  skillsOf,
  startRun,
  tenantRun,
  waitForRun,
} from './tenant-runs.ts';

/**
 * The schemas and parsers of file formats. This is a separate entry point so that commands that
 * only query a node need not load them.
 */

export {
  ReportedShapeSchema,
  StorageReadSchema,
  TurnOutputSchema,
} from './actors/durable-actor.ts';
export { FAULT_SCOPE_FIELDS } from './cluster/application-faults.ts';
export { ActiveFaultsSchema, KillFaultSchema } from './cluster/faults.ts';
export { AgentProfileSchema } from './config/agent-profile.ts';
export { EffectsFileSchema } from './config/effects-file.ts';
export {
  CeilingSchema,
  commonGrants,
  GrantSchema,
  grantsFrom,
  smaller,
} from './config/resource-limits.ts';
export { type SchedulesFile, SchedulesFileSchema } from './config/schedules-file.ts';
export { settingFields } from './config/setting-fields.ts';
export { checkTerms, PriceSchema } from './config/terms-file.ts';
export { ErrorSchema, OutcomeSchema, UsageSchema } from './errors/outcome-schema.ts';
export { type MemoryVerb, memoryRequestProblem } from './interfaces/memory-requests.ts';
export { BudgetSchema } from './runs/budget.ts';
export { CallerContextSchema, CarriedContextSchema } from './runs/caller-context-schema.ts';
export { CODE_WALL_MS, CodeBudgetSchema, CodeLimitsSchema } from './runs/code-limits.ts';
export { PEER_NAME, PlanSchema, RetrySchema, StepSchema } from './runs/plan.ts';
export {
  BusinessKeySchema,
  isReservedLabel,
  type RunsRequest,
  readRunsRequest,
  refuseFailureEvent,
  refuseLargePayload,
  refuseReservedLabels,
  refuseStartSignal,
  StartSignalSchema,
} from './runs/run-requests.ts';
export { checkManifest, invalidJson } from './skills/check-manifest.ts';
export {
  DEFAULT_RESOURCES,
  identityOf,
  isHeldHere,
  ManifestSchema,
  VersionSchema,
} from './skills/manifest.ts';
export {
  DeployContentSchema,
  DeploymentIdSchema,
  DeployRequestSchema,
} from './tenants/deployment-schemas.ts';
export { OffersSchema } from './tenants/offers.ts';
export {
  EventSchema,
  type NewEvent,
  type PageRequest,
  PageSchema,
  type ScheduleDefinition,
  ScheduleDefinitionSchema,
  StartBySchema,
  type WebhookDefinition,
  WebhookDefinitionSchema,
} from './tenants/trigger-schemas.ts';
export { readDocument } from './text/document.ts';
export { TraceHeadersSchema } from './tracing/trace-headers-schema.ts';
export { withoutPrivateKeywords } from './validation/private-keywords.ts';

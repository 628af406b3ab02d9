/**
 * The schemas and parsers of file formats. This is a separate entry point so that commands that
 * only query a node need not load them.
 */

export { StorageReadSchema, TurnOutputSchema } from './actor-module.ts';
export { AgentProfileSchema } from './agent-profile.ts';
export { BudgetSchema } from './budget.ts';
export { CeilingSchema, commonGrants, GrantSchema, grantsFrom, smaller } from './ceiling.ts';
export { checkManifest, invalidJson } from './check-manifest.ts';
export { CODE_WALL_MS, CodeBudgetSchema, CodeLimitsSchema } from './code-limits.ts';
export { DeploymentIdSchema, DeployRequestSchema } from './deployment-schemas.ts';
export { readDocument } from './document.ts';
export { EffectsFileSchema } from './effects-file.ts';
export { ActiveFaultsSchema, KillFaultSchema } from './faults.ts';
export { type MemoryVerb, memoryRequestProblem } from './memory-requests.ts';
export { OffersSchema } from './offers.ts';
export { ErrorSchema, OutcomeSchema, UsageSchema } from './outcome-schema.ts';
export { PEER_NAME, PlanSchema, RetrySchema, StepSchema } from './plan.ts';
export { withoutPrivateKeywords } from './private-keywords.ts';
export {
  BusinessKeySchema,
  isReservedLabel,
  type RunsRequest,
  readRunsRequest,
  refuseReservedLabels,
  refuseStartSignal,
  StartSignalSchema,
} from './run-requests.ts';
export { type SchedulesFile, SchedulesFileSchema } from './schedules-file.ts';
export { settingFields } from './setting-fields.ts';
export {
  DEFAULT_RESOURCES,
  identityOf,
  isHeldHere,
  ManifestSchema,
  VersionSchema,
} from './skill.ts';
export { checkTerms, PriceSchema } from './terms-file.ts';
export { TraceHeadersSchema } from './trace-headers-schema.ts';
export {
  EventSchema,
  type NewEvent,
  type PageRequest,
  PageSchema,
  type ScheduleDefinition,
  ScheduleDefinitionSchema,
  type WebhookDefinition,
  WebhookDefinitionSchema,
} from './trigger-schemas.ts';

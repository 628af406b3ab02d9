/**
 * `skein/app`: connects an application to Skein. It loads no part of a node unless it is asked to embed
 * one. See docs/guides/applications.md.
 */
export type { ActorFilter, TenantActors } from '../api/app/actor-search.ts';
export { connect } from '../api/app/connect.ts';
export type { TypedRunHandle } from '../api/app/declared-types.ts';
export type { EraseOptions, RunsToErase } from '../api/app/erasures.ts';
export type { ConnectOptions, EmbeddedOptions, RemoteOptions } from '../api/app/options.ts';
export type {
  JobHandle,
  JobOptions,
  RunFilter,
  RunListOptions,
  TenantRuns,
} from '../api/app/run-search.ts';
export type { TenantSecrets } from '../api/app/secrets.ts';
export type { ConsoleLinkOptions, TenantAdmin, TenantSettings } from '../api/app/tenant-admin.ts';
export type { TenantApi } from '../api/app/tenant-api.ts';
export type { TenantCode } from '../api/app/tenant-code.ts';
export type { AppError } from '../api/app/tools/app-error.ts';
export type { AroundTool, ToolAttempt } from '../api/app/tools/around-tool.ts';
export type {
  PageOptions,
  ScheduleOptions,
  TenantSchedules,
  TenantTriggers,
  TenantWebhooks,
  WebhookOptions,
} from '../api/app/triggers.ts';
export type {
  App,
  MessageOptions,
  RunHandle,
  StartOptions,
  TenantClient,
  TenantHandle,
} from '../api/app/types.ts';
export type { UsagePeriod } from '../api/app/usage.ts';
export type { ActorRepairs } from '../api/client/actor-repairs.ts';
export { SkeinHttpError } from '../api/client/http-error.ts';
export type { RunStreamOptions, StreamToken } from '../api/client/run-stream.ts';
export type { FailingWorkView } from '../api/http/actor-repairs.ts';
export type { ScheduleStatusView } from '../api/http/schedules.ts';
export type { WebhookView } from '../api/http/triggers.ts';
export type { TenantUsage } from '../api/http/usage.ts';
export type { FailingWorkId, RepairResult } from '../contracts/actors/actor-repair.ts';
export type { FilterState, JobReport, JobResult } from '../contracts/runs/run-jobs.ts';
export type { StreamEvent } from '../contracts/runs/run-stream.ts';
export { withoutAbandoned } from '../contracts/runs/stream-reading.ts';
export type { ErasureRemainder, ErasureReport } from '../contracts/tenants/erasure.ts';
export type { EventRun, PublishedEvent } from '../contracts/tenants/triggers.ts';

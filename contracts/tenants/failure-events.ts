/** The events with which Skein reports failures to workflows. Applications load this file, so it imports nothing. */

/** The names of the events that a tenant receives about its own work, and the tenant `default` about that of every tenant. */
export const FAILURE_EVENTS = {
  run: { own: 'skein/run.failed', any: 'skein/any-tenant/run.failed' },
  actor: { own: 'skein/actor.failing', any: 'skein/any-tenant/actor.failing' },
} as const;

/** Returns whether only Skein may publish an event. */
export const isFailureEvent = (name: string): boolean =>
  Object.values(FAILURE_EVENTS).some(({ own, any }) => name === own || name === any);

/** On a run that an event about any tenant has started: that tenant, whose erasure includes the run. */
export const FAILED_TENANT_LABEL = 'skein/failed-tenant';
/** Marks a run that handles a failure event, or that such a run has caused. Its own tenant gets no event about its failure. */
export const HANDLES_FAILURE_LABEL = 'skein/handles-failure';

/** The payload of `skein/run.failed` and `skein/any-tenant/run.failed`. */
export type RunFailedEvent = {
  readonly tenant: string;
  readonly runId: string;
  /** The name of the workflow or the plan. */
  readonly workflow: string;
  /** The `NAME@VERSION` of the run's deployment, if it has one. */
  readonly version: string | null;
  /** The ID of the parent of a child, which may handle the failure itself. */
  readonly parent: string | null;
  readonly code: string;
  readonly correlationId: string;
  /** A failure handler has caused the work, or its caller claims so. Only the events about any tenant can have true. */
  readonly causedByHandler: boolean;
};

/** The payload of `skein/actor.failing` and `skein/any-tenant/actor.failing`. */
export type ActorFailingEvent = {
  readonly tenant: string;
  readonly kind: string;
  readonly key: string;
  readonly trigger: 'reminder' | 'message';
  /** The name of the reminder or the ID of the message, which selects it for a repair. */
  readonly id: string;
  /** The name of the reminder, or the method that the message calls. */
  readonly method: string;
  readonly code: string;
  /** Finds the trace and the log lines of the last attempt. */
  readonly correlationId: string;
  /** A failure handler has caused the work, or its caller claims so. Only the events about any tenant can have true. */
  readonly causedByHandler: boolean;
};

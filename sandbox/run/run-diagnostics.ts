/** Prepares a run's log lines and thrown error: names their origin, and redacts the secrets that it has read. */
import type { Json } from '../../contracts/index.ts';
import type { LogLine } from '../capabilities/backends.ts';
import { logLine } from '../capabilities/log.ts';
import type { Ending, LogFrame } from '../protocol/frames.ts';
import { type Redact, redactor } from '../secrets/redact.ts';
import type { RunRequest } from './run-request.ts';

type Origin = Omit<LogLine, 'level' | 'message' | 'fields'>;

export const originOf = ({ tenant, skill, correlationId, attempt, task }: RunRequest): Origin => ({
  tenant,
  skill: skill.manifest.name,
  correlationId,
  attempt,
  ...(task === undefined ? {} : { task }),
});

export function redactedLine(frame: LogFrame, secrets: readonly string[]): LogFrame {
  if (secrets.length === 0) return frame;
  const redact = redactor(secrets);
  const fields = frame.fields === undefined ? {} : { fields: redactedJson(frame.fields, redact) };
  return { ...frame, message: redact(frame.message), ...fields };
}

export function redactedEnding(ending: Ending, secrets: readonly string[]): Ending {
  if (ending.kind !== 'threw' || secrets.length === 0) return ending;
  const redact = redactor(secrets);
  const { message, stack, properties } = ending;
  return {
    ...ending,
    message: redact(message),
    ...(stack && { stack: redact(stack) }),
    ...(properties && { properties: redact(properties) }),
  };
}

function redactedJson(value: Json, redact: Redact): Json {
  if (typeof value === 'string') return redact(value);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => redactedJson(item, redact));
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [redact(key), redactedJson(item, redact)]),
  );
}

/** The function outlives its run, so it must not hold the run's input. */
export const strayLogOf =
  (log: ((line: LogLine) => void) | undefined, origin: Origin, secrets: readonly string[]) =>
  (message: string): void =>
    log?.(logLine(redactedLine({ kind: 'log', run: 0, level: 'error', message }, secrets), origin));

/** The part of a run's state that tells how far it has passed flow control. */
import type { FlowGate } from '../../contracts/index.ts';
import type { RunEvent, RunStarted } from './events.ts';
import type { WorkflowRecord } from './workflow-record.ts';

export interface AdmissionRecord {
  /** `admitted`: the run has passed its gates, but has not made a call or begun a wait since. */
  stage: 'pending' | 'admitted' | 'started';
  /** Undefined until the code has been asked for them. */
  gates: readonly FlowGate[] | undefined;
  /** Whether the run has got other code since. */
  isOutdated: boolean;
  /** The time at which the run got its code. The settings of the latest code apply to a gate. */
  codeAtMs: number;
  /** The gate at which the run is queued. */
  waitsAt: FlowGate['kind'] | undefined;
  /** Whether the run has ever been past the debounce, which it passes only once. */
  isPastDebounce: boolean;
  /** The signals with which an operator has lifted gates for this run. */
  waived: readonly string[];
  /** The number of retries. Each passes flow control again. */
  retries: number;
}

/** The sender of the signals that the runtime of data format 4 awaits at its gates. */
export const FLOW_SENDER = 'flow control';

/** Returns the signal that starts a run at once, beyond the limit. */
export const gateSignal = (kind: FlowGate['kind']): string => `skein/${kind}`;

export const isGateSignal = (name: string): boolean =>
  /^skein\/(debounce|concurrency|rateLimit)$/.test(name);

export const newAdmissionRecord = (started: RunStarted, atMs: number): AdmissionRecord => ({
  stage: 'pending',
  gates: undefined,
  isOutdated: false,
  codeAtMs: started.forkOf ? 0 : (started.acceptedAtMs ?? atMs),
  waitsAt: undefined,
  isPastDebounce: started.forkOf !== undefined,
  waived: [],
  retries: 0,
});

interface Admitting {
  readonly started: RunStarted;
  readonly admission: AdmissionRecord;
}

/** Returns whether an event is a signal to flow control, which the code does not receive. */
export const isWaiver = ({ started, admission }: Admitting, event: RunEvent): boolean =>
  event.type === 'run.signalled' &&
  isGateSignal(event.name) &&
  event.by !== FLOW_SENDER &&
  (started.acceptedAtMs ?? admission.gates) !== undefined;

/** Applies one event of any type. */
export function applyToAdmission(
  record: AdmissionRecord,
  history: WorkflowRecord,
  event: RunEvent,
  atMs: number,
): void {
  if (event.type === 'run.queued' || event.type === 'run.admitted') {
    record.gates = event.gates;
    record.isOutdated = false;
    record.waitsAt = event.type === 'run.queued' ? event.gate : undefined;
    record.stage = record.waitsAt ? 'pending' : 'admitted';
    record.isPastDebounce ||= record.waitsAt !== 'debounce';
  } else if (event.type === 'run.signalled') {
    if (isGateSignal(event.name) && event.by !== FLOW_SENDER)
      record.waived = [...new Set([...record.waived, event.name])];
  } else if (event.type === 'run.retried') {
    record.stage = 'pending';
    record.waitsAt = undefined;
    record.waived = [];
    record.retries++;
  } else if (record.stage !== 'started' && isProgress(event, history)) {
    record.stage = 'started';
    record.isPastDebounce = true;
  }
  if (event.type === 'run.upgraded' || (event.type === 'run.retried' && event.skills)) {
    record.isOutdated = true;
    record.codeAtMs = atMs;
  }
}

/** Returns whether an event shows the workflow's own code at work. */
function isProgress(event: RunEvent, { commands }: WorkflowRecord): boolean {
  switch (event.type) {
    case 'attempt.started':
    case 'step.paused':
      return commands.get(event.step)?.via !== 'gate';
    case 'workflow.waiting':
      return (
        !event.signals.every(isGateSignal) || commands.values().some(({ via }) => via !== 'gate')
      );
    default:
      return event.type === 'workflow.continued';
  }
}

/** How the console and the CLI show a timer that is the timeout of a wait. */

interface Step {
  readonly state: string;
  readonly via?: string;
  readonly source?: { readonly line: string };
  readonly receivedSignals?: readonly string[];
}

interface Run {
  readonly state: string;
  readonly workflow?: { readonly isCancelling: boolean } | undefined;
}

/** Returns what a timer is the timeout of. Only its source line tells it from a sleep. */
export function waitOfTimer({ via, source }: Step): string | undefined {
  const line = source?.line ?? '';
  if (via !== 'timer' || /\b(sleep|setTimeout)\(/.test(line)) return undefined;
  const signal = /\.signal(?:<.*?>)?\((?:(['"])(.+?)\1)?/.exec(line);
  if (signal) return `signal ${signal[2] ?? ''}`.trim();
  return line.includes('.until(') ? 'condition' : undefined;
}

/**
 * The timeout of a wait is cut off when its signal arrives, which is the success of that wait. A failure or a
 * cancellation cuts it off too, so in such a run the wait has succeeded only if its signal was received.
 */
export function shownStateOf(step: Step, run: Run): string {
  const wait = waitOfTimer(step);
  if (step.state !== 'cut off' || wait === undefined) return step.state;
  const isEndedEarly = run.state === 'failed' || run.workflow?.isCancelling;
  const isReceived = step.receivedSignals?.some((name) =>
    ['signal', `signal ${name}`].includes(wait),
  );
  return !isEndedEarly || isReceived ? 'succeeded' : step.state;
}

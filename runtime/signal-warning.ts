/** Warns of a call of `node.runs.signal` that gives the value in place of the options. */

import type { Log } from '../contracts/index.ts';
import type { RunControl } from '../runs/index.ts';

const FIELDS: readonly string[] = ['by', 'value', 'idempotencyKey', 'callerTrace'];

const isBareValue = (sent: unknown): boolean =>
  sent !== undefined &&
  sent !== null &&
  (typeof sent !== 'object' ||
    Array.isArray(sent) ||
    sent instanceof Date ||
    (!('value' in sent) && Object.keys(sent).some((field) => !FIELDS.includes(field))));

/** Earlier releases accept such a call, so it still succeeds. */
export function warnOfBareSignals(control: RunControl, log: Log): void {
  const send = control.signal.bind(control);
  const signal: RunControl['signal'] = (run, name, sent) => {
    if (isBareValue(sent)) {
      const message = `the signal ${name} is delivered as null, because runs.signal takes its value as { by, value }`;
      log.warn(message, { run });
      process.emitWarning(message, 'SkeinWarning');
    }
    return send(run, name, sent);
  };
  Object.assign(control, { signal });
}

/** Checks the arguments of the functions of `ctx`. */
import type { CallOptions, WaitOptions } from '../../../contracts/authoring/workflow/index.ts';
import type { IssueOptions } from './commands.ts';
import { deadlineOf, millisecondsOf } from './durations.ts';

export function nameOf(name: unknown, lengthMax = 200): string {
  if (typeof name === 'string' && name !== '' && name.length <= lengthMax) return name;
  const found = typeof name === 'string' ? `${name.length} characters` : typeof name;
  throw new TypeError(`expected a name of 1 to ${lengthMax} characters, found ${found}`);
}

/** A bare number has no fields, so a timeout that is passed like that would be ignored. */
export function optionsObject<T extends object>(options: T | undefined): Partial<T> {
  if (options === undefined) return {};
  if (typeof options === 'object' && options !== null) return options;
  throw new TypeError(`expected options such as { timeout: '30s' }, found ${String(options)}`);
}

export function refuseOthers(others: object, method: string, known: string): void {
  const [unknown] = Object.entries(others).find(([, value]) => value !== undefined) ?? [];
  if (unknown) throw new TypeError(`${method} has no option ${unknown}; it has only ${known}`);
}

export function functionOf<T>(value: T, what: string): T {
  if (typeof value === 'function') return value;
  throw new TypeError(`${what} must be a function, not ${typeof value}`);
}

export function signalOf(signal: AbortSignal | null | undefined): AbortSignal | undefined {
  if (signal === undefined || signal === null) return undefined;
  if (typeof signal.aborted === 'boolean') return signal;
  throw new TypeError('the option signal must be an AbortSignal, such as controller.signal');
}

/** The engine checks the other options of a call. */
export function callOptionsOf<T extends CallOptions>(options: T | undefined): IssueOptions {
  if (options === undefined) return {};
  const { timeout, signal, ...rest } = optionsObject(options);
  const timeoutMs = timeout === undefined ? undefined : millisecondsOf(timeout);
  const { heartbeatTimeout, retry } = rest as CallOptions;
  return {
    ...rest,
    ...(heartbeatTimeout !== undefined && { heartbeatTimeout: millisecondsOf(heartbeatTimeout) }),
    ...(retry?.for !== undefined && { retry: { ...retry, for: millisecondsOf(retry.for) } }),
    timeoutMs,
    signal: signalOf(signal),
  };
}

export function waitOptionsOf(options: WaitOptions | undefined, method: string) {
  const { timeout, signal, ...others } = optionsObject(options);
  refuseOthers(others, method, 'timeout and signal');
  const deadlineMs = timeout === undefined ? undefined : deadlineOf(timeout);
  return { deadlineMs, signal: signalOf(signal) };
}

/**
 * Guest source text: a skill's log lines, and the description of what it throws. It shares a closure
 * with the rest of the prelude, and must not contain line comments.
 */
import { REALM_DIAGNOSTICS } from './diagnostics.ts';

/** The last line of a call that has used up its `logBytes`. */
export const LOG_FULL = 'further log lines were dropped: raise resources.logBytes in skill.json';

export const GUEST_REPORTING = `${REALM_DIAGNOSTICS}
const LEVELS = ['debug', 'info', 'warn', 'error'];
/* Lines are posted one way. Neither the content nor the number of lines fails the run. */
const log = (level, message, fields) => {
  if (settled) return;
  if (!config.log) throw refused('CAPABILITY_DENIED', 'log', 'it was not granted');
  if (logUnits > config.logBytes) return;
  const rest = fields === undefined ? '' : ',"fields":' + diagnostics.json(fields);
  const text = '{"level":"' + level + '","message":' + stringify(message) + rest + '}';
  /* A getter of a logged error can write lines of its own. */
  if (logUnits > config.logBytes) return;
  logUnits += text.length + 32;
  post('log', logUnits > config.logBytes ? '{"level":"warn","message":"${LOG_FULL}"}' : text);
};
const asMessage = diagnostics.text;
const consoleLine = (level) => (...values) => {
  if (config.log) log(level, diagnostics.join(values));
};

const describe = (thrown) => {
  const told = diagnostics.describe(thrown);
  told.kind = 'threw';
  if (!isError(thrown)) return told;
  const status = diagnostics.read(thrown, 'status');
  if (typeof status === 'number' && status >= 100 && status < 600 && status % 1 === 0) told.status = status;
  if (mayPass(thrown, status)) told.retryable = true;
  return told;
};
/* An error is retryable if it says so or carries HTTP status 429 or 5xx. */
const mayPass = (thrown, status) => {
  try { return diagnostics.read(thrown, 'retryable') === true || status === 429 || (status >= 500 && status < 600); }
  catch { return false; }
};
const failureOf = (thrown) => {
  if (isAllocationFailure(thrown)) return { __proto__: null, kind: 'out-of-memory' };
  return apply(weakGet, hostErrors, [thrown]) || describe(thrown);
};
`;

import { describe, expect, it } from 'vitest';
import { encodeThrown } from '../../../contracts/errors/thrown-values.ts';
import { QUOTING_CODES } from '../../../contracts/failures/diagnosis.ts';
import {
  CATALOG_PARTS,
  diagnosisOf,
  ERROR_TABLE,
  FAILURE_CATALOG,
  type Grouping,
  groupFailures,
  MAST_MODES,
  otherWordings,
  PLAYBOOK,
  TRIAGE,
  thrownStatusOf,
} from '../../../contracts/index.ts';
import { labelledMessages, qualityOf } from '../../support/grouping-quality.ts';
import { REPRODUCTIONS } from '../../support/known-failures.ts';

const failing = (fields) => Object.assign(new Error('no'), fields);

describe('the catalog of known failures', () => {
  it('has at least 60 entries, each with a run that causes it', () => {
    const ids = Object.values(CATALOG_PARTS).flatMap(Object.keys);
    expect(ids.length).toBeGreaterThanOrEqual(60);
    expect(ids.toSorted()).toEqual(Object.keys(REPRODUCTIONS).sort());
  });

  it('gives each entry a cause and a next step in whole sentences, and a way to match', () => {
    for (const [id, { cause, next, wording, statuses, codes = [] }] of Object.entries(
      FAILURE_CATALOG,
    )) {
      expect(id).toMatch(/^[a-z]+(-[a-z]+)+$/);
      for (const text of [cause, next]) expect(text, id).toMatch(/^[A-Z].{15,}\.$/);
      expect(wording ?? statuses ?? codes[0], id).toBeDefined();
      expect(
        codes.filter((code) => QUOTING_CODES.has(code)),
        id,
      ).toEqual([]);
    }
  });

  it('gives every error code a triage label that has a playbook entry', () => {
    expect(Object.keys(TRIAGE).sort()).toEqual(Object.keys(ERROR_TABLE).sort());
    expect(new Set(Object.values(TRIAGE))).toEqual(new Set(Object.keys(PLAYBOOK)));
  });

  it('has the 5, 6 and 3 modes of the three categories of MAST', () => {
    const categories = Map.groupBy(Object.keys(MAST_MODES), (mode) => mode.slice(0, 4));
    expect([...categories.values()].map(({ length }) => length)).toEqual([5, 6, 3]);
  });

  it.each([
    ['a name of a tool', 'TOOL_THREW', 'ENOENT threw Error: no contact'],
    ['a name of a step', 'SERVICE_FAILED', 'step ratelimited: model small failed: unknown'],
    ['a URL', 'TOOL_THREW', 'sync threw Error: https://docs.test/rate-limit-exceeded has no title'],
    ['a number that is no status', 'TOOL_THREW', 'sync threw Error: order 429 has no items'],
    ['a count at the start', 'TOOL_THREW', 'sync threw Error: 500 rows are invalid'],
    ['a business rule', 'TOOL_THREW', 'pay threw Error: the card has reached its spending total'],
    ['a link', 'TOOL_THREW', 'reset threw Error: the password reset link has expired'],
    ['a closed shop', 'TOOL_THREW', 'buy threw Error: the shop is closed for maintenance'],
    ['an input that Skein quotes', 'INPUT_INVALID', 'found "too many requests", expected a number'],
  ])('takes %s for no known failure', (_, code, message) => {
    expect(diagnosisOf(code, message)).toEqual({ triage: TRIAGE[code], known: null });
  });

  const ofSdk = (message, prompt) =>
    `workflow ask threw AI_APICallError: ${message} (models/user.ts:10:33) {"url":"https://ai.test/v1","requestBodyValues":{"model":"m","messages":[{"content":"${prompt}"}]…`;
  it.each([
    [ofSdk('Field required', 'my credit balance is too low'), undefined],
    [ofSdk('user not found', 'Hello'), undefined],
    [ofSdk('Too many requests', 'the maximum context length is 8192 tokens'), 'rate-limited'],
    [`${ofSdk('Cannot connect', 'duplicate key value')}; caused by ECONNRESET`, 'connection-lost'],
    ['ask threw Error: 400 Field required {"headers":{"x-ratelimit-limit":"500"}}', undefined],
    ['ask threw Error: 400 the model needs text {"type":"invalid_request_error"}', undefined],
    ['ask threw Error: 400 {"error":{"message":"prompt is too long"}}', 'context-too-long'],
    ['ask threw Error: You exceeded your current quota. Please retry in 21.4s.', 'rate-limited'],
    [
      'ask threw Error: quota. Please retry in 2s. {"message":"You exceeded your current quota…',
      'rate-limited',
    ],
    ['ask threw Error: 400 the guard vet blocked a prompt: it says rate limited', 'guard-blocked'],
  ])('reads the answer and not the request in %s', (message, id) => {
    expect(diagnosisOf('WORKFLOW_THREW', message).known?.id).toBe(id);
  });

  it('recognizes a new wording by its terms, and says that this is a guess', () => {
    const known = (message, status) => diagnosisOf('TOOL_THREW', message, status).known;
    const message = 'sync threw QuotaError: 61 calls in the last minute are above your plan';
    expect(known(message)).toMatchObject({ id: 'rate-limited' });
    expect(known(message)?.cause).toMatch(/^The message only suggests/);
    expect(known(message, 402)).toMatchObject({ id: 'credit-exhausted' });
    expect(known(message, 402)?.cause).toMatch(/^Your account/);
  });

  it.each([
    ['a tool', 'TOOL_THREW', { thrown: encodeThrown(failing({ status: 429 })) }],
    ['a cause', 'TOOL_THREW', { properties: { cause: { response: { status: 429 } } } }],
    ['an SDK of AWS', 'SKILL_THREW', { properties: { $metadata: { httpStatusCode: 429 } } }],
    ['a skill', 'SKILL_THREW', { status: 429 }],
  ])('reads the status of the error of %s', (_, code, details) => {
    expect(thrownStatusOf({ code, details })).toBe(429);
  });

  it('takes neither a success nor a text for the status of an error', () => {
    for (const status of [200, '429', 'failed'])
      expect(thrownStatusOf({ code: 'SKILL_THREW', details: { status } })).toBeUndefined();
  });

  it('has no label for the code of a newer release', () => {
    for (const code of ['NEWER_CODE', 'constructor'])
      expect(diagnosisOf(code, '')).toEqual({ triage: null, known: null });
  });
});

describe('the grouping of failures', () => {
  const group = (messages: readonly string[], grouping: Grouping) =>
    groupFailures(messages, (message) => ({ place: '', code: 'TOOL_THREW', message }), grouping);

  it('prefers an exact match to an earlier group that is only alike', () => {
    const short = 'cannot reserve seat 4 on the flight';
    const [window, aisle] = ['window', 'aisle'].map((kind) => `${short}: ${kind}`);
    // The short message is like both of the others, which are unlike each other.
    expect(group([window, aisle], 'likeness')).toHaveLength(2);
    expect(group([aisle, short], 'likeness')).toHaveLength(1);
    const again = aisle.replace('4', '9');
    expect(group([window, aisle, short, again], 'likeness')).toEqual([
      [window, short],
      [aisle, again],
    ]);
  });

  it('groups other wordings only by likeness, and lists them', () => {
    const messages = ['read ECONNRESET', 'socket hang up', 'read ECONNRESET'];
    expect(group(messages, 'message')).toHaveLength(2);
    expect(group(messages, 'likeness')).toEqual([messages]);
    expect(otherWordings(messages)).toEqual(['socket hang up']);
  });

  it('separates known failures whose messages differ only in a number', () => {
    const messages = [401, 429].map((status) => `Request failed with status code ${status}`);
    expect(group(messages, 'message')).toHaveLength(2);
  });

  it('never joins the failures of two places', () => {
    const facts = (place: string) => ({ place, code: 'TOOL_THREW', message: 'socket hang up' });
    expect(groupFailures(['acme', 'initech'], facts, 'likeness')).toHaveLength(2);
  });

  it.each(['development', 'held-out', 'reported'])(
    'has a precision of 0.95 at a recall of 0.8 on the %s messages',
    (name) => {
      const { precision, recall } = qualityOf(labelledMessages(name), 'likeness');
      expect(precision).toBeGreaterThanOrEqual(0.95);
      expect(recall).toBeGreaterThanOrEqual(0.8);
    },
  );

  it('keeps its precision, and the recall that the manual states, on unseen messages', () => {
    const { precision, recall } = qualityOf(labelledMessages('unseen'), 'likeness');
    expect([precision, recall].map((share) => share.toFixed(2))).toEqual(['0.97', '0.64']);
  });
});

/**
 * The globals that the test kit substitutes for Node's while a skill runs in the test's realm, so
 * that time, randomness and network come from the run.
 */
import { crypto } from './crypto.ts';
import { FormData, fetch, Headers, Request, Response } from './fetch.ts';
import { performance } from './language.ts';
import {
  clearImmediate,
  clearInterval,
  clearTimeout,
  setImmediate,
  setInterval,
  setTimeout,
} from './timers.ts';

export { PLATFORM, type Run } from './context.ts';

export const TEST_GLOBALS: Readonly<Record<string, unknown>> = {
  crypto,
  performance,
  fetch,
  FormData,
  Headers,
  Request,
  Response,
  clearImmediate,
  clearInterval,
  clearTimeout,
  setImmediate,
  setInterval,
  setTimeout,
};

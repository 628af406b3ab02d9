/** What the test kit puts in the place of Node's own while a skill runs in the test's realm: time, chance and the network are those of the run. */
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

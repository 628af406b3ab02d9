/**
 * All capabilities. A new one needs an entry here, in `CALLS`, in `ACTIONS` and in the manifest and
 * grant schemas.
 */

import { actor } from './actor.ts';
import type { CapabilityName } from './call-table.ts';
import type { Capability } from './capability.ts';
import { clock } from './clock.ts';
import { fs } from './fs.ts';
import { http } from './http.ts';
import { kv } from './kv.ts';
import { llm } from './llm.ts';
import { log } from './log.ts';
import { memory } from './memory.ts';
import { notify } from './notify.ts';
import { random } from './random.ts';
import { secret } from './secret.ts';

export const CAPABILITIES: { readonly [C in CapabilityName]: Capability<C> } = {
  http,
  fs,
  kv,
  secret,
  actor,
  notify,
  llm,
  memory,
  random,
  clock,
  log,
};

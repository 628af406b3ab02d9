/**
 * The guest prelude: one closure, evaluated in each fresh realm before any skill code.
 *
 * A skill can observe the prelude's error messages, and its function names and line numbers in
 * stack traces. A replay recomputes them, so changing any of them can change the output of a
 * recorded run.
 */
import { GUEST_BUFFERS } from './guest-buffers.ts';
import { GUEST_CONTEXT } from './guest-context.ts';
import { GUEST_ENCODE } from './guest-encode.ts';
import { GUEST_GLOBALS } from './guest-world.ts';

export const GUEST_PRELUDE = `'use strict';${GUEST_ENCODE}${GUEST_GLOBALS}${GUEST_BUFFERS}${GUEST_CONTEXT}`;

/**
 * The guest prelude: one closure, evaluated in each fresh realm before any skill code.
 *
 * A skill can observe the prelude's error messages, and its function names and line numbers in
 * stack traces. A replay recomputes them, so changing any of them can change the output of a
 * recorded run.
 */
import { GUEST_BUFFERS } from './buffers.ts';
import { GUEST_CONTEXT } from './context.ts';
import { GUEST_ENCODE } from './encode.ts';
import { GUEST_GLOBALS } from './globals.ts';

export const GUEST_PRELUDE = `'use strict';${GUEST_ENCODE}${GUEST_GLOBALS}${GUEST_BUFFERS}${GUEST_CONTEXT}`;

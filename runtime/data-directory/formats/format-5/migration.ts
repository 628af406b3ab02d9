/**
 * The migration from format 5 (commit 454d930a) to format 6, in which the start of a run can change the
 * idempotency keys of its calls. An older release would repeat such a call under another key.
 */
import { FENCE_STEPS } from '../fence-older-releases.ts';
import type { Migration } from '../migration.ts';

export const fromFormat5: Migration = { from: 5, ...FENCE_STEPS };

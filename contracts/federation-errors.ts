/** Errors of work that goes to other clusters: rows of the one table in `error-table.ts`. */
import { badInput, row, runFault } from './error-row.ts';

export const FEDERATION_ERRORS = {
  FORWARD_BARRED: badInput<{ peer: string; reason: string }>(
    (d) => `it cannot go to peer ${d.peer}: ${d.reason}`,
    '`peers.yaml` in the data directory says what may go where. `skein peers` lists the peers, and `skein peers add NAME KEY --url URL` adds one.',
  ),
  PEER_KEY_REFUSED: row(
    'input',
    401,
    2,
    'final',
  )<{ reason: string }>(
    (d) => `this is no request of a peer: ${d.reason}`,
    'Each side names the other by the key that `skein peers` shows there.',
  ),
  FORWARD_REFUSED: runFault<{ peer: string; reason: string }>(
    (d) => `peer ${d.peer} does not take it: ${d.reason}`,
    '`skein peers` shows what each offers. When that is mended, `skein runs retry ID` asks again.',
  ),
  FORWARD_FAILED: runFault<{ peer: string; run: string; reason: string }>(
    (d) => `${d.run} has failed at peer ${d.peer}: ${d.reason}`,
    'Its operator finds it by that ID. `skein runs retry ID` lets it go on there from where it failed.',
  ),
  FORWARD_UNKNOWN: runFault<{ peer: string; reason: string }>(
    (d) => `nobody knows what peer ${d.peer} has done: ${d.reason}`,
    'It may have been done there. `skein peers` shows whether it answers; `skein runs retry ID` asks for the same run again, and begins no second one.',
  ),
} as const;

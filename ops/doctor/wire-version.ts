/**
 * Checks that this release shares a wire protocol version with every member that the local nodes
 * have seen.
 */
import { WIRE_VERSIONS } from '../../transport/index.ts';
import { type Check, fail, ok, skipped } from './check.ts';

const NAMED = 5;
const [MIN, MAX] = WIRE_VERSIONS;
const OVERLAP = 'Run releases of Skein whose wire protocol versions overlap.';

export const wireVersionCheck: Check = {
  layer: 'wire version',
  needs: ['subjects'],
  run: async ({ status, asked = [] }) => {
    const statuses = status ? [status] : asked.map((node) => node.status);
    const seen = statuses.flatMap(({ cluster }) => cluster ?? []);
    if (seen.length === 0) return skipped('no cluster member is running here');
    const reasons = new Set(seen.flatMap(({ mismatches }) => Object.values(mismatches)));
    if (reasons.size > 0) return fail([...reasons].slice(0, NAMED).join('; '), OVERLAP);
    const members = new Set(seen.flatMap((each) => each.members.map(({ node }) => node)));
    const versions = MIN === MAX ? `version ${MAX}` : `a version from ${MIN} to ${MAX}`;
    return ok(`all ${members.size} members support ${versions}`);
  },
};

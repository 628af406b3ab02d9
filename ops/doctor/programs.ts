/** Checks the programs that a node needs: an unrestricted, patched Node.js, and nats-server. */

import { NATS_VERSIONS } from '../../contracts/index.ts';
import { findProgram, operatingSystem } from '../../host/index.ts';
import { type Check, fail, ok, skipped, warn } from './check.ts';
import { lacksFixes, SECURITY_RELEASES } from './security-releases.ts';

const NODE_MAJOR_MIN = 26;

export const nodeVersionCheck: Check = {
  layer: 'node version',
  needs: [],
  run: async ({ status, asked = [] }) => {
    const { versions, permission } = process;
    const major = Number(versions.node.split('.')[0]);
    if (major < NODE_MAJOR_MIN)
      return fail(
        `Node ${versions.node} is older than ${NODE_MAJOR_MIN}`,
        `Install Node ${NODE_MAJOR_MIN} or later.`,
      );
    const denied = ['child', 'worker', 'addon'].filter(
      (scope) => permission && !permission.has(scope),
    );
    if (denied.length > 0)
      return fail(
        `Node ${versions.node} runs under --permission without ${denied.join(', ')}`,
        'Start Node without --permission. Sandboxes set their own permissions, and need child processes, worker threads and an addon.',
      );
    // A node keeps the Node.js that it was started with, which may be older than this command's.
    const users = [...asked, { name: 'the node', status }].map((each) => ({
      name: each.name,
      version: each.status?.sandboxes[0]?.level.node.replace(/^v/, ''),
    }));
    const outdated = [...users, { name: 'this command', version: versions.node }].find(
      ({ version }) => lacksFixes('node', version),
    );
    if (outdated)
      return warn(
        `${outdated.name} runs on Node ${outdated.version}, which lacks the security fixes of ${SECURITY_RELEASES.node}`,
        `Install the newest Node ${NODE_MAJOR_MIN}, and restart each node. See docs/internals/security.md#patching.`,
      );
    const flags = process.execArgv.filter((flag) => !flag.startsWith('--disable-warning'));
    return ok(`Node ${versions.node}${flags.length > 0 ? ` with ${flags.join(' ')}` : ''}`);
  },
};

export const programCheck: Check = {
  layer: 'nats-server program',
  needs: [],
  run: async ({ access }) => {
    const wanted = { program: 'nats-server', debianPackage: 'nats-server', isFetched: false };
    const found = await findProgram(wanted);
    if (found.ok) return ok(found.value);
    if (access) return skipped('not installed; the cluster already has a server');
    const { unpack, installCommand } = operatingSystem.packages;
    return warn(
      `nats-server is not installed; starting a cluster without --nats would ${unpack ? 'download it first' : 'fail'}`,
      `Install it (${installCommand('nats-server')}), or use a running server with --nats. A cluster of NATS servers needs version ${NATS_VERSIONS.supported} or newer.`,
    );
  },
};

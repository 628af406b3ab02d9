import { describe, expect, test } from 'vitest';
import { NO_CONFINEMENT } from '../../../host/index.ts';
import { confinementArgs, confinementsOf } from '../../../host/os/linux/confinement.ts';
import { findLaunchTools } from '../../../host/os/linux/launch-tools.ts';
import { cgroupParents } from '../../../host/os/linux/memory-cgroup.ts';
import { whyUnfiltered } from '../../../host/os/linux/seccomp.ts';
import { hostFiles } from '../../../sandbox/confinement/host-files.ts';
import { levelOf, refuseLevel } from '../../../sandbox/confinement/sandbox-level.ts';
import type { ReadyFrame } from '../../../sandbox/protocol/frames.ts';

const tools = findLaunchTools(() => true);
const { bwrap: _, ...withoutBubblewrap } = tools;
const textOf = (confinement: Parameters<typeof confinementArgs>[0]): string =>
  confinementArgs(confinement, tools, [{ real: '/r/code', at: '/a/code', isFolder: true }]).join(
    ' ',
  );

describe('the candidate confinements', () => {
  test('start with bubblewrap, as nobody if the node is root, and end with none', () => {
    const confinements = confinementsOf(tools, true);
    expect(confinements[0]).toMatchObject({ enclosure: 'bubblewrap', isNobody: true });
    expect(confinements.at(-1)).toBe(NO_CONFINEMENT);
    expect(confinementsOf(tools, false).some(({ isNobody }) => isNobody)).toBe(false);
  });

  test('try each form of bubblewrap with the filter first, on a platform that has one', () => {
    const formsOf = (canFilter: boolean) =>
      confinementsOf(tools, true, canFilter)
        .filter(({ enclosure, isFiltered }) => enclosure === 'bubblewrap' || isFiltered)
        .map(
          ({ isNobody, isFiltered }) =>
            `${isNobody ? 'nobody' : 'root'}${isFiltered ? ' filtered' : ''}`,
        );
    expect(formsOf(true)).toEqual(['nobody filtered', 'nobody', 'root filtered', 'root']);
    expect(formsOf(false)).toEqual(['nobody', 'root']);
  });

  test('have no filter on a platform on which it is untested, with that as the reason', () => {
    expect(whyUnfiltered({ architecture: 'arm64', hasGlibc: true })).toContain(
      'not been tested with arm64',
    );
    expect(whyUnfiltered({ architecture: 'x64', hasGlibc: false })).toContain('other than glibc');
    expect(whyUnfiltered({ architecture: 'x64', hasGlibc: true })).toBeUndefined();
  });

  test('fall back to util-linux without bubblewrap, trying Landlock first', () => {
    const confinements = confinementsOf(withoutBubblewrap, false);
    expect(confinements.slice(0, 2)).toMatchObject([
      { enclosure: 'unshare', landlock: true },
      { enclosure: 'unshare', landlock: false },
    ]);
  });

  test('are only the empty one if no tool is installed', () => {
    expect(confinementsOf({}, true)).toEqual([NO_CONFINEMENT]);
    expect(confinementArgs(NO_CONFINEMENT, tools, [])).toEqual([]);
  });

  test('expose the host’s files read-only, in folders that any user can enter', () => {
    const [confinement] = confinementsOf(tools, true);
    const args = textOf(confinement ?? NO_CONFINEMENT);
    expect(args).toContain('--unshare-net --unshare-pid --unshare-ipc --unshare-uts');
    expect(args).toContain('--dir /a --dir /dev');
    expect(args).toContain('--ro-bind /r/code /a/code');
    expect(args).toMatch(/--remount-ro \/ \S+setpriv --reuid 65534 --regid 65534 --clear-groups/);
    expect(args).not.toContain('--unshare-user');
    expect(textOf({ ...(confinement ?? NO_CONFINEMENT), isRoot: false })).toContain(
      '--unshare-user',
    );
  });

  test('with Landlock allow reading the listed files and writing nothing', () => {
    const args = textOf({ enclosure: 'none', isNobody: false, landlock: true, isRoot: false });
    expect(args).toContain('--landlock-rule path-beneath:read-file,read-dir,execute:/r/code');
    expect(args).not.toContain('write');
  });
});

test('a host sees Node, system libraries, Skein’s code and three packages', () => {
  const files = hostFiles(process.execPath).map(({ at }) => at);
  expect(files).toContain(process.execPath);
  for (const name of ['isolated-vm', 'typebox', 'node-gyp-build'])
    expect(files.some((file) => file.endsWith(`/node_modules/${name}`))).toBe(true);
  expect(files.filter((file) => /^\/(home|root|etc|var|tmp)?$/.test(file))).toEqual([]);
});

test('memory cgroups are created under the node’s own group or, with v2, its parent', () => {
  expect(cgroupParents('4:memory:/a/b\n3:cpuset:/\n0::/\n')).toEqual([
    { version: 'v1', folder: '/sys/fs/cgroup/memory/a/b' },
    { version: 'v2', folder: '/sys/fs/cgroup/' },
  ]);
  expect(cgroupParents('0::/system.slice/skein.service/node\n')).toEqual([
    { version: 'v2', folder: '/sys/fs/cgroup/system.slice/skein.service/node' },
    { version: 'v2', folder: '/sys/fs/cgroup/system.slice/skein.service' },
  ]);
});

describe('the sandbox level', () => {
  const ours = ['net:[1]', 'pid:[2]', 'ipc:[3]', 'uts:[4]', 'mnt:[5]', 'user:[6]'];
  const os = {
    namespaces: ['net:[9]', 'pid:[9]', 'ipc:[9]', 'uts:[9]', 'mnt:[9]', 'user:[6]'],
    user: 65_534,
    noNewPrivileges: true,
    capabilityless: true,
    seesAllFiles: false,
    isFiltered: true,
  };
  const ready: ReadyFrame = {
    kind: 'ready',
    isolatedVm: '7.0.1',
    node: 'v26.0.0',
    missing: [],
    os,
  };
  const reached = {
    wanted: 'strict' as const,
    tools,
    confinement: confinementsOf(tools, true)[0] ?? NO_CONFINEMENT,
    memoryCgroup: 'v2' as const,
    nodeNamespaces: ours,
  };

  test('is complete when the host observes every layer', () => {
    const level = levelOf(ready, reached);
    expect(level).toMatchObject({ ownFiles: true, unprivileged: true, missing: [] });
    expect(level.namespaces).toEqual(['net', 'pid', 'ipc', 'uts', 'mnt']);
    expect(refuseLevel(level)).toBeUndefined();
  });

  test.each([
    ['network namespace', { namespaces: ours }],
    ['network namespace', { namespaces: ['', '', '', '', '', ''] }],
    ['own files', { seesAllFiles: true }],
    ['no new privileges', { noNewPrivileges: false }],
    ['unprivileged user', { user: 0 }],
    ['unprivileged user', { capabilityless: false }],
  ])('lacks %s if the host reports so, regardless of its command line', (layer, found) => {
    const level = levelOf({ ...ready, os: { ...os, ...found } }, reached);
    expect(level.missing.map((each) => each.layer)).toContain(layer);
    expect(level.missing.every(({ how }) => how.length > 10)).toBe(true);
    expect(refuseLevel(level)).toMatchObject({ error: { code: 'SANDBOX_LEVEL_UNREACHED' } });
    expect(refuseLevel({ ...level, wanted: 'best' })).toBeUndefined();
  });

  test('lists a missing system call filter, which `strict` does not require', () => {
    const level = levelOf({ ...ready, os: { ...os, isFiltered: false } }, reached);
    expect(level).toMatchObject({
      systemCallFilter: false,
      missing: [{ layer: 'system call filter' }],
    });
    expect(refuseLevel(level)).toBeUndefined();
    const weaker = levelOf({ ...ready, os: { ...os, isFiltered: false, user: 0 } }, reached);
    expect(refuseLevel(weaker)).toMatchObject({
      error: { details: { missing: ['unprivileged user'] } },
    });
  });

  test('names the command that installs bubblewrap if it is missing', () => {
    const found = { ...os, namespaces: ours, seesAllFiles: true };
    const { missing } = levelOf({ ...ready, os: found }, { ...reached, tools: withoutBubblewrap });
    expect(missing[0]).toEqual({
      layer: 'network namespace',
      how: 'apt-get install -y bubblewrap',
    });
  });
});

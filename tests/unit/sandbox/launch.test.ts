import { describe, expect, test } from 'vitest';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import type { Confinement } from '../../../host/index.ts';
import { confinementsOf } from '../../../host/os/linux/confinement.ts';
import { findLaunchTools } from '../../../host/os/linux/launch-tools.ts';
import { COMPACT_HEAP, FAST_HEAP } from '../../../sandbox/confinement/heap-settings.ts';
import { launchSpec, unfitReason, wrapperOf } from '../../../sandbox/confinement/launch.ts';
import { dataLimitBytes, memoryClassOf } from '../../../sandbox/hosts/host-limits.ts';

const ready = (isolatedVm: string, missing: string[] = []) =>
  ({ kind: 'ready', isolatedVm, node: 'v26.0.0', missing }) as const;

describe('the command line', () => {
  test('wraps node in every installed tool', () => {
    const tools = findLaunchTools(() => true);
    const { file, args, env } = launchSpec({ tools, memoryClassMiB: 64, node: '/node' });
    expect([file, ...args].join(' ')).toMatch(
      /^\S+setpriv --pdeathsig KILL \S+prlimit --core=0 --data=\d+ \S+nice -n 10 \/node --no-node-snapshot --max-semi-space-size=8 --min-semi-space-size=8 --wasm-max-mem-pages=\d+ --permission --allow-addons --allow-fs-read=\* --allow-net --no-warnings \S+host-main\.(cjs|ts) \d+$/,
    );
    expect(env).toEqual({ TZ: 'UTC', LC_ALL: 'en_US.UTF-8' });
  });

  test('of a compact host differs only in its heap settings', () => {
    const options = { tools: findLaunchTools(() => true), memoryClassMiB: 256 };
    const [fast, compact] = [launchSpec(options), launchSpec({ ...options, isCompact: true })];
    const at = fast.args.indexOf(FAST_HEAP.flags[0]);
    expect(compact).toEqual({
      ...fast,
      args: fast.args.toSpliced(at, FAST_HEAP.flags.length, ...COMPACT_HEAP.flags),
      env: { ...fast.env, MALLOC_ARENA_MAX: '1' },
    });
  });

  test('is plain node if no tool is installed', () => {
    const { file, args } = launchSpec({
      tools: findLaunchTools(() => false),
      memoryClassMiB: 64,
      node: '/node',
    });
    expect(file).toBe('/node');
    expect(args).toContain('--permission');
  });
});

describe('the host check', () => {
  test.each(['7.0.0', '6.1.2', '7.0.1-beta.1', '', 'latest'])(
    'refuses isolated-vm %s',
    (version) => {
      expect(unfitReason(ready(version))).toContain('7.0.1');
    },
  );

  test('refuses a host that lacks a defence', () => {
    expect(unfitReason(ready('7.0.1', ['--no-node-snapshot']))).toContain('--no-node-snapshot');
  });

  test.each(['7.0.1', '7.1.0', '8.0.0'])('accepts isolated-vm %s', (version) => {
    expect(unfitReason(ready(version))).toBeUndefined();
  });
});

test('a contract gets the smallest memory class that fits its heap and copies', () => {
  const classOf = (part: object) => memoryClassOf({ ...DEFAULT_RESOURCES, ...part });
  expect(classOf({})).toBe(64);
  expect(classOf({ memoryMiB: 65 })).toBe(256);
  expect(classOf({ outputBytes: 32 * 1024 * 1024 })).toBe(256);
  const most = { memoryMiB: 1_024, inputBytes: 32 * 1024 * 1024, outputBytes: 32 * 1024 * 1024 };
  expect(classOf(most)).toBe(1_280);
  expect(dataLimitBytes(256) - dataLimitBytes(64)).toBe(192 * 1024 * 1024);
});

test('a host has its own process group, and bubblewrap sets its own parent-death signal', () => {
  const tools = findLaunchTools(() => true);
  const [bubblewrap, ...others] = confinementsOf(tools, true);
  const argsOf = (confinement: Confinement) =>
    wrapperOf({ tools, memoryClassMiB: 64, confinement }).args;
  expect(argsOf(bubblewrap as Confinement)[0]).toMatch(/prlimit$/);
  const unshare = others.find(({ enclosure }) => enclosure === 'unshare') as Confinement;
  expect(argsOf(unshare).slice(0, 3).join(' ')).toMatch(/setpriv --pdeathsig KILL$/);
  expect(launchSpec({ tools, memoryClassMiB: 64 }).isGroup).toBe(true);
});

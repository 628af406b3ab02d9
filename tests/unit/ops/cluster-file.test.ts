import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { readClusterFile } from '../../../ops/groups/cluster-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-cluster-'));
const file = join(folder, 'cluster.yaml');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const read = (text: string) => {
  writeFileSync(file, text);
  return readClusterFile(file, '0.1.0');
};

const GOOD = `cluster: shop
nats: nats://127.0.0.1:4222
natsCa: ca.pem
threads: 4
log: error
groups:
  - name: workers
    count: 2
    threads: 3
    labels: { zone: a }
    slots: 8
    policy: policy.yaml
    controlLease: 2m
    version: ">=0.1 <0.2"
  - name: edge
    count: 1
`;

describe('cluster.yaml', () => {
  it("yields each group's nodes with the shared settings, and resolves paths relative to the file", async () => {
    writeFileSync(join(folder, 'policy.yaml'), 'name: tight\n');
    expect(await read(GOOD)).toEqual({
      ok: true,
      value: {
        settings: {
          cluster: 'shop',
          nats: 'nats://127.0.0.1:4222',
          natsCa: join(folder, 'ca.pem'),
        },
        nodes: [
          ...['workers-1', 'workers-2'].map((name) => ({
            name,
            group: 'workers',
            settings: {
              log: 'error',
              threads: 3,
              labels: { zone: 'a' },
              slots: 8,
              policy: join(folder, 'policy.yaml'),
              controlLease: 120_000,
            },
          })),
          { name: 'edge-1', group: 'edge', settings: { log: 'error', threads: 4 } },
        ],
      },
    });
  });

  const group = (more: string): string => `cluster: shop\ngroups:\n  - name: a\n    ${more}\n`;
  it.each([
    ['invalid YAML', 'cluster: [', '/', 1],
    ['no content', '', '/', undefined],
    ['an unknown field', `${GOOD}size: 3\n`, '/size', 17],
    ['no groups', 'cluster: shop\n', '/', 1],
    ['an empty list of groups', 'cluster: shop\ngroups: []\n', '/groups', 2],
    ['a cluster name with a dot', GOOD.replace('shop', 'shop.eu'), '/cluster', 1],
    ['a URL with another scheme', GOOD.replace('nats://', 'http://'), '/nats', 2],
    ['a group name in capitals', GOOD.replace('edge', 'Edge'), '/groups/1/name', 15],
    ['a duplicate group name', GOOD.replace('edge', 'workers'), '/groups/1/name', 15],
    ['no count', group('threads: 1'), '/groups/0', 3],
    ['a count of zero', group('count: 0'), '/groups/0/count', 4],
    ['a fractional count', group('count: 1.5'), '/groups/0/count', 4],
    ['too many nodes in total', GOOD.replace('count: 1', 'count: 99'), '/groups/1/count', 16],
    ['too many threads', group('count: 1\n    threads: 17'), '/groups/0/threads', 5],
    [
      'a label that is not a string',
      group('count: 1\n    labels: { zone: 1 }'),
      '/groups/0/labels/zone',
      5,
    ],
    [
      'a label with a space',
      group('count: 1\n    labels: { zone: "a b" }'),
      '/groups/0/labels/zone',
      5,
    ],
    ['an unknown setting', group('count: 1\n    ram: 1'), '/groups/0/ram', 5],
    ['an invalid version range', group('count: 1\n    version: new'), '/groups/0/version', 5],
    [
      'a version range that excludes this build',
      group('count: 1\n    version: ^2'),
      '/groups/0/version',
      5,
    ],
  ])('with %s is rejected with the location of the problem', async (_what, text, pointer, line) => {
    const refused = await read(text);
    expect(refused).toMatchObject({
      ok: false,
      error: { code: 'CONFIG_INVALID', details: { file, found: expect.any(String) } },
    });
    if (refused.ok || refused.error.code !== 'CONFIG_INVALID') return;
    const { details } = refused.error as { details: { pointer?: string; line?: number } };
    if (pointer !== '/') expect(details.pointer).toBe(pointer);
    if (line !== undefined) expect(details.line).toBe(line);
  });

  it("reports this build's version and the required range", async () => {
    expect(await read(group('count: 1\n    version: ^2'))).toMatchObject({
      error: {
        message: `${file}, line 5, /groups/0/version: found this build, 0.1.0, expected a version in ^2`,
      },
    });
  });

  it('is rejected for an invalid policy, with the location in the policy file', async () => {
    writeFileSync(join(folder, 'policy.yaml'), 'name: tight\nskill: hello\n');
    expect(await read(GOOD)).toMatchObject({
      error: {
        code: 'CONFIG_INVALID',
        details: { file: join(folder, 'policy.yaml'), pointer: '/skill' },
      },
    });
  });

  it('resolves the effects and secrets files relative to itself, and is rejected for invalid effects', async () => {
    const text =
      'cluster: shop\ngroups: [{ name: a, count: 1, effects: e.yaml, secrets: s.yaml }]\n';
    const effects = join(folder, 'e.yaml');
    writeFileSync(effects, 'notify: { ops: { log: true } }\n');
    const settings = { effects, secrets: join(folder, 's.yaml') };
    expect(await read(text)).toMatchObject({ ok: true, value: { nodes: [{ settings }] } });
    writeFileSync(effects, 'notify: { ops: { log: maybe } }\n');
    expect(await read(text)).toMatchObject({
      error: { code: 'CONFIG_INVALID', details: { file: effects } },
    });
  });

  it('from the examples is valid', async () => {
    const example = fileURLToPath(
      new URL('../../../examples/groups/cluster.yaml', import.meta.url),
    );
    const plan = await readClusterFile(example, '0.1.0');
    expect(plan).toMatchObject({
      value: { nodes: [{ name: 'workers-1' }, { name: 'workers-2' }, { name: 'edge-1' }] },
    });
  });

  it('that is missing fails with FILE_UNREADABLE', async () => {
    const missing = await readClusterFile(join(folder, 'no.yaml'), '0.1.0');
    expect(missing).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  });
});

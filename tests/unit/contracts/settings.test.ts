import { describe, expect, it } from 'vitest';
import {
  checker,
  commandLineOf,
  flagOf,
  type SettingName,
  type Settings,
  schemasOf,
  settingNames,
  settingOf,
  settingsIn,
  variableOf,
} from '../../../contracts/index.ts';

const ALL: Required<Settings> = {
  policy: '/p.cedar',
  effects: '/e.yaml',
  secrets: '/s.yaml',
  signers: '/t.yaml',
  terms: '/etc/skein/terms.yaml',
  requireSigned: true,
  ownConfig: true,
  exportAudit: true,
  sandboxLevel: 'strict',
  jitless: ['a', 'b'],
  legacy: ['sorted-keys'],
  store: 'nats://ada:hunter2@10.0.0.9:4222/large',
  threads: 3,
  slots: 2,
  warmHosts: 0,
  threadHeapMiB: 512,
  log: 'debug',
  alertsTo: 'ops',
  alertBacklog: 600_000,
  metricsHost: '10.0.0.1',
  metricsPort: 0,
  skills: ['/a', '/b'],
  labels: { zone: 'a', rack: 'r/1' },
  directHost: '10.0.0.1',
  controlLease: 3_600_000,
  audit: 5,
  unsupervised: 0,
  cluster: 'shop',
  nats: 'nats://u:hidden@h:4222',
  natsCreds: '/c.creds',
  natsCa: '/ca.pem',
  natsSync: 'periodic',
  replicas: 3,
  separateReplicas: true,
  streamStorageMiB: { nodes: 4_096, values: 8 },
  join: 'skein-invitation',
  joinSecretFile: '/join-secret',
  joinSecret: 'a hidden join secret',
  masterKeyFile: '/master.key',
  masterKeyCommand: 'print-hidden-key',
  masterKey: 'a hidden master key',
  shareDevice: true,
  schedules: '/schedules.yaml',
  keepRuns: 7 * 86_400_000,
  keepFailedRuns: 3_600_000,
  keepActorKeys: 60_000,
  keepAudit: 86_400_000,
  auditArchive: '/audit',
  keepMembers: 3_600_000,
  journalMiB: 512,
  recoverJournal: true,
  memberKeys: '/member-keys',
  trustedKeys: ['key-a', 'key-b'],
};
const names = settingNames('rules', 'node', 'cluster', 'start');

describe('a setting', () => {
  it.each(names)('%s round-trips through the command line of a child process', (name) => {
    const { kind } = settingOf(name);
    const texts = kind.write(ALL[name]);
    if (typeof ALL[name] === 'boolean') return expect(texts).toEqual([]);
    const values = texts.map((text) => kind.read(text));
    const together = values.reduce((before, after) => kind.both?.(before, after) ?? after);
    expect(together).toEqual(ALL[name]);
  });

  it('has a unique flag and variable', () => {
    for (const nameOf of [flagOf, variableOf])
      expect(new Set(names.map(nameOf)).size).toBe(names.length);
    expect(names.map(variableOf)).toContain('SKEIN_NATS_URL');
  });
});

describe('the command line of a node', () => {
  it('passes secrets in the environment, where other users cannot see them', () => {
    const { args, env } = commandLineOf(ALL);
    expect(args.join(' ')).not.toMatch(/hidden|invitation/);
    expect(env).toEqual({
      SKEIN_NATS_URL: ALL.nats,
      SKEIN_JOIN: ALL.join,
      SKEIN_MASTER_KEY: ALL.masterKey,
      SKEIN_MASTER_KEY_COMMAND: ALL.masterKeyCommand,
      SKEIN_JOIN_SECRET: ALL.joinSecret,
      SKEIN_STORE: ALL.store,
    });
    expect(args).toContain('--require-signed');
    expect(args.join(' ')).toContain('--jitless a --jitless b --legacy sorted-keys --threads 3');
    expect(args.join(' ')).toContain('--control-lease 1h');
  });

  it('omits settings that are unset or false', () => {
    expect(commandLineOf({ requireSigned: false, threads: undefined })).toEqual({
      args: [],
      env: {},
    });
  });
});

const refused: readonly (readonly [SettingName, string])[] = [
  ...['0', '17', '2.5', '-1', '1e1', '', ' 3', 'two'].map((text) => ['threads', text] as const),
  ...['10', '5 m', '0.5s', '1w', ''].map((text) => ['controlLease', text] as const),
  ...['zone', '=a', 'zone=', 'zone=a=b', 'zo ne=a', `zone=${'a'.repeat(65)}`].map(
    (text) => ['labels', text] as const,
  ),
  ...[
    '',
    's3://a/b',
    's3+http://a',
    's3+http://a%00/b',
    's3+http://a/b/../c',
    'nats://a:1',
    'nats://a:b/c',
    'http://a/b',
    'ipfs+http://a/../b',
  ].map((text) => ['store', text] as const),
  ['cluster', 'shop.eu'],
  ['sandboxLevel', 'Strict'],
  ['policy', ''],
];
it.each(refused)('%s rejects "%s"', (name, text) => {
  expect(settingOf(name).kind.read(text)).toBeUndefined();
});

it('a rejected URL in a file is shown without its password', () => {
  const checked = checker({ type: 'object', properties: schemasOf('rules') } as never)({
    store: 'nast://ada:hun/ter2@host/b',
  });
  expect(checked).toMatchObject({ mismatch: { found: '"nast://…@host/b"' } });
});

it('a malformed store URL in a file is kept for rejection instead of ignored', () => {
  const store = 'nats://ada:100%@host:4222/large';
  expect(settingOf('store').kind.read(store)).toBeUndefined();
  expect(settingsIn({ store }, '/etc', 'rules')).toEqual({ store });
});

it('a store in S3 is accepted as a flag and in a file', () => {
  const store = 's3+https://key:secret@s3.example.com/my.bucket/skein';
  expect(settingOf('store').kind.read(store)).toBe(store);
  const check = checker({ type: 'object', properties: schemasOf('rules') } as never);
  expect(check({ store })).toMatchObject({ ok: true });
});

/**
 * The single list of node settings. It generates the flags of `skein up`, `node` and `run`, the
 * SKEIN_… variables, the schema of cluster.yaml, the command lines of a group's nodes, the settings
 * that a data directory persists, and the settings reference.
 */
import { resolve } from 'node:path';
import { STREAM_KEYS } from '../cluster/stream-sizes.ts';
import { LIMITS } from '../limits.ts';
import { formatSize, MIB, parseSize, SIZE_UNITS } from '../values/size.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;
/** The minimum severity of the log lines that are written. */
export type LogLevel = (typeof LOG_LEVELS)[number];
/**
 * How much operating-system isolation surrounds skills: a plain process, whatever is available, or
 * every layer that the level requires.
 */
export const SANDBOX_LEVELS = ['process', 'best', 'strict'] as const;
/** The requested level of operating-system isolation around skills. */
export type SandboxLevelSetting = (typeof SANDBOX_LEVELS)[number];

/** The type of a setting's value: how it is parsed, formatted and validated. */
export interface Kind<T> {
  /** The accepted values in words. It completes the phrase "expected …". */
  readonly takes: string;
  /** The JSON Schema of the value in a configuration file. */
  readonly schema: Readonly<Record<string, unknown>>;
  /**
   * Parses a value, or returns undefined if the text is invalid. Relative paths are resolved
   * against `folder`.
   */
  read(text: string, folder?: string): T | undefined;
  /** Formats a value as one argument for each occurrence of the flag. */
  write(value: T): readonly string[];
  /** Merges two values of a flag that may be repeated. */
  both?(before: T, after: T): T;
}

/** An integer within an inclusive range. */
export const wholeNumber = (minimum: number, maximum: number): Kind<number> => ({
  takes: `a whole number from ${minimum} to ${maximum}`,
  schema: { type: 'integer', minimum, maximum },
  read: (text) => {
    const number = Number(text);
    const isValid = /^\d+$/.test(text) && number >= minimum && number <= maximum;
    return isValid ? number : undefined;
  },
  write: (value) => [String(value)],
});

/**
 * A size within an inclusive range, parsed to MiB. A plain number means MiB. A size that is no
 * multiple of `precision` is rejected instead of rounded.
 */
function sizeInMiB(minimum: number, maximum: number, precision: 'byte' | 'MiB'): Kind<number> {
  const plain = wholeNumber(minimum, maximum);
  const read = (text: string): number | undefined => {
    const bytes = parseSize(text);
    if (bytes === undefined) return plain.read(text);
    // Dividing by a power of two is exact, so a fraction of a MiB loses nothing.
    const value = bytes / MIB;
    const isExact = precision === 'byte' || Number.isInteger(value);
    return isExact && value >= minimum && value <= maximum ? value : undefined;
  };
  const range = `from ${formatSize(minimum * MIB)} to ${formatSize(maximum * MIB)}`;
  const takes = `a size ${range} that is a whole number of ${precision === 'byte' ? 'bytes' : 'MiB'}, such as 512MiB or 2GiB (units: ${SIZE_UNITS.join(', ')}; a plain number means MiB)`;
  // JSON Schema cannot express the range of a string with a unit. TypeBox calls this check instead.
  const refinement = { check: (text: string) => read(text) !== undefined, error: () => takes };
  return {
    takes,
    schema: { anyOf: [plain.schema, { type: 'string', '~refine': [refinement] }] },
    read,
    write: (value) => [Number.isInteger(value) ? String(value) : formatSize(value * MIB)],
  };
}

const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 } as const;

/** The pattern of a duration, which the manifests of `sleep` and `signal` also use. */
export const DURATION_PATTERN = '^[1-9][0-9]{0,5}(ms|s|m|h|d)$';

/** A duration with a unit, parsed to milliseconds. */
export const timeSpan: Kind<number> = {
  takes: 'a duration such as 500ms, 30s, 5m, 1h, 7d',
  schema: { type: 'string', pattern: DURATION_PATTERN },
  read: (text) => {
    const [, count, unit] = /^(\d{1,6})(ms|s|m|h|d)$/.exec(text) ?? [];
    return Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS] || undefined;
  },
  write: (value) => {
    const [unit, ms] = Object.entries(UNITS_MS).find(([, each]) => value % each === 0) ?? ['ms', 1];
    return [`${value / ms}${unit}`];
  },
};

/** A duration in milliseconds that may be 0. */
export const timeSpanOrNone: Kind<number> = {
  ...timeSpan,
  takes: `${timeSpan.takes}, 0s`,
  schema: { type: 'string', pattern: '^[0-9]{1,6}(ms|s|m|h|d)$' },
  read: (text) => (/^0(ms|s|m|h|d)?$/.test(text) ? 0 : timeSpan.read(text)),
};

const oneOf = <T extends string>(...choices: readonly T[]): Kind<T> => ({
  takes: `one of ${choices.join(', ')}`,
  schema: { enum: choices },
  read: (text) => choices.find((choice) => choice === text),
  write: (value) => [value],
});

const textLike = (pattern: string, takes: string): Kind<string> => ({
  takes,
  schema: { type: 'string', pattern },
  read: (text) => (new RegExp(pattern).test(text) ? text : undefined),
  write: (value) => [value],
});
const anyText = textLike('^.{1,4096}$', 'a string');

const httpUrl = textLike(
  '^https?://[^\\s?#@"]{1,300}$',
  'an http or https URL without credentials or a query, such as https://skein.example.com',
);
const httpAddress: Kind<string> = {
  ...httpUrl,
  read: (text) => (URL.canParse(text) ? httpUrl.read(text) : undefined),
};

const file: Kind<string> = {
  ...anyText,
  takes: 'a file path',
  read: (text, folder = '.') => (text === '' ? undefined : resolve(folder, text)),
};

/** The pattern of an address in S3-compatible storage: an endpoint, a bucket and an optional prefix. */
export const S3_URL = 's3\\+https?://[^\\s/?#]+(/[A-Za-z0-9_-][A-Za-z0-9_.:=-]{0,127}){1,16}/?';
const STORE_URL =
  '(nats|tls)://[^\\s/?#]+/[A-Za-z0-9_-]{1,64}|ipfs\\+https?://[^\\s/?#]+(/[A-Za-z0-9_-]{1,64}){1,8}';
const store: Kind<string> = {
  takes:
    'a folder, nats://HOST:PORT/BUCKET, s3+https://HOST/BUCKET/PREFIX or ipfs+http://HOST:PORT/FOLDER',
  schema: {
    anyOf: [`^(${STORE_URL}|[^:]+)$`, `^${S3_URL}$`].map((pattern) => ({
      type: 'string',
      pattern,
      maxLength: 4_096,
    })),
  },
  read: (text, folder) => {
    if (!text.includes(':')) return file.read(text, folder);
    const isValid = URL.canParse(text.replace(/^\w+\+/, '')) && !/%(?![0-9a-f]{2})/i.test(text);
    return isValid && new RegExp(`^(${STORE_URL}|${S3_URL})$`).test(text) ? text : undefined;
  },
  write: (value) => [value],
};

/** The address appears in errors and stored settings, so it holds no credentials. */
const archive: Kind<string> = {
  takes: 'a folder, or s3+https://HOST/BUCKET/PREFIX with the credentials in the AWS_* variables',
  schema: { type: 'string', pattern: '^(s3\\+https?://[^@]+|[^:]+)$', maxLength: 4_096 },
  read: (text, folder) => (/^(s3\+[^@]+|[^:]+)$/.test(text) ? store.read(text, folder) : undefined),
  write: (value) => [value],
};

/** Returns the address of a blob store without its credentials. */
export const shownStore = (address: string): string => address.replace(/(?<=:\/\/).*@/, '');

/** Takes the place of a blob store's credentials in a backup. */
const OMITTED = 'omitted-from-backup@';

/** Replaces the credentials in the address of a blob store with a mark that they are missing. */
export const omitStoreCredentials = (address: string): string =>
  address.replace(/(?<=:\/\/).*@/, OMITTED);

/** Returns whether the address comes from a backup that left out its credentials. */
export const lacksStoreCredentials = (address: string): boolean =>
  address.includes(`://${OMITTED}`);

/** A flag without a value. */
const booleanFlag: Kind<boolean> = {
  takes: 'nothing',
  schema: { type: 'boolean' },
  read: () => true,
  write: () => [],
};

/** A list of strings: an array in a file, comma-separated in a variable. */
const listOf = <T extends string>(kind: Kind<T>): Kind<readonly T[]> => ({
  takes: `${kind.takes}, or a list of them`,
  schema: { type: 'array', items: kind.schema, maxItems: 1_000 },
  read: (text, folder) => {
    const values = text.split(',').map((each) => kind.read(each.trim(), folder));
    // A path such as `a /` resolves to one that ends with a space, which a list cannot pass on.
    const isValid = (value?: T): value is T => value?.trim() === (value ?? '');
    return values.every(isValid) ? values : undefined;
  },
  write: (values) => values.flatMap(kind.write),
  both: (before, after) => [...before, ...after],
});

/** The pattern of a label's key and of its value. */
export const LABEL = `[A-Za-z0-9._/-]{1,${LIMITS.nodeLabelLength}}`;
const labels: Kind<Readonly<Record<string, string>>> = {
  takes: `key=value, each of 1 to ${LIMITS.nodeLabelLength} letters, digits and ". _ / -"`,
  schema: {
    type: 'object',
    maxProperties: LIMITS.nodeLabels,
    propertyNames: { pattern: `^${LABEL}$` },
    additionalProperties: { type: 'string', pattern: `^${LABEL}$` },
  },
  read: (text) => {
    const pairs = text.split(',');
    const isValid = pairs.every((pair) => new RegExp(`^${LABEL}=${LABEL}$`).test(pair));
    return isValid ? Object.fromEntries(pairs.map((pair) => pair.split('='))) : undefined;
  },
  write: (value) => Object.entries(value).map((pair) => pair.join('=')),
  both: (before, after) => ({ ...before, ...after }),
};

const SIZED_STREAMS: readonly string[] = [...STREAM_KEYS, 'blobs'];
const streamSize = sizeInMiB(1, 16_777_216, 'MiB');
const streamSizes: Kind<Readonly<Record<string, number>>> = {
  takes: `stream=size, such as nodes=4GiB, with a whole number of MiB and one of ${SIZED_STREAMS.join(', ')}`,
  schema: {
    type: 'object',
    propertyNames: { enum: SIZED_STREAMS },
    additionalProperties: streamSize.schema,
  },
  read: (text) => {
    const sizes: Record<string, number> = {};
    for (const pair of text.split(',')) {
      const [, name = '', value = ''] = /^(\w+)=(.+)$/.exec(pair.trim()) ?? [];
      const size = streamSize.read(value);
      if (size === undefined || !SIZED_STREAMS.includes(name.toLowerCase())) return undefined;
      sizes[name.toLowerCase()] = size;
    }
    return sizes;
  },
  write: (value) => Object.entries(value).map((pair) => pair.join('=')),
  both: (before, after) => ({ ...before, ...after }),
};

/**
 * Where a setting applies.
 * - `rules`: what skills may do and where values are stored. These also apply to one-off commands,
 * and the data directory persists them.
 * - `node`: may differ between the nodes of a group.
 * - `cluster`: shared by all nodes of a group.
 * - `start`: applies to one start only.
 */
export type Scope = 'rules' | 'node' | 'cluster' | 'start';

export interface Setting<T = unknown> {
  readonly scope: Scope;
  /** The flag with its argument, as help shows it. */
  readonly flag: string;
  readonly kind: Kind<T>;
  readonly help: string;
  /** The environment variable. Default: SKEIN_ followed by the flag's name. */
  readonly variable?: string;
  /**
   * The value may contain a password, so it is never put on a command line, which other users can
   * read.
   */
  readonly isSecret?: boolean;
  /** The setting is internal: only processes that Skein starts receive it. */
  readonly isHidden?: boolean;
}

const setting = <T>(
  scope: Scope,
  flag: string,
  kind: Kind<T>,
  help: string,
  more: Pick<Setting, 'variable' | 'isSecret' | 'isHidden'> = {},
): Setting<T> => ({ scope, flag, kind, help, ...more });

const SETTINGS = {
  policy: setting(
    'rules',
    '--policy <file>',
    file,
    'Cedar policy that authorizes every run and host call, or a YAML file of limits that no run may exceed',
  ),
  effects: setting(
    'rules',
    '--effects <file>',
    file,
    'YAML file of the notification channels, models and secrets file that skills may be granted, and of the limits of hosts',
  ),
  secrets: setting(
    'rules',
    '--secrets <file>',
    file,
    'YAML file of secrets that skills use by name; must be readable by its owner only',
  ),
  signers: setting(
    'rules',
    '--signers <file>',
    file,
    'YAML file of the keys trusted to sign skill packages; default trusted-signers.yaml in the data directory',
  ),
  terms: setting(
    'rules',
    '--terms <file>',
    file,
    'YAML file of spot-check rates, prices, stakes and limits for calls delegated between nodes',
  ),
  requireSigned: setting(
    'rules',
    '--require-signed',
    booleanFlag,
    'run only skills signed by a trusted key; also applies to skills run from folders',
  ),
  ownConfig: setting(
    'rules',
    '--own-config',
    booleanFlag,
    "use only this data directory's policy, tenants, approvers, signers, keys and added skills, not the cluster's",
  ),
  sandboxLevel: setting(
    'rules',
    '--sandbox-level <level>',
    oneOf(...SANDBOX_LEVELS),
    'operating-system isolation of skills: process (none added), best (whatever is available) or strict (fail unless all but the system call filter is available); default best',
  ),
  jitless: setting(
    'rules',
    '--jitless <skill...>',
    listOf(anyText),
    'run these skills with V8’s JIT compilers disabled, for the least trusted code; * means all',
  ),
  legacy: setting(
    'rules',
    '--legacy <behaviour...>',
    listOf(oneOf('sorted-keys', 'undated-recall')),
    'restore defaults of release 60d2dff7: sorted-keys gives new runs objects with sorted keys, and undated-recall leaves the dates out of recalled facts',
  ),
  store: setting(
    'rules',
    '--store <place>',
    store,
    'blob store for published packages and large values of finished runs: a folder, nats://HOST:PORT/BUCKET, s3+https://HOST/BUCKET/PREFIX or ipfs+http://HOST:PORT/FOLDER',
    { isSecret: true },
  ),
  threads: setting(
    'node',
    '--threads <n>',
    wholeNumber(1, 16),
    'number of worker threads; default 2',
  ),
  slots: setting(
    'node',
    '--slots <n>',
    wholeNumber(1, 64),
    'maximum number of sandbox hosts in use per thread, apart from spare hosts; default: as many as fit --host-memory',
  ),
  hostMemoryMiB: setting(
    'node',
    '--host-memory <size>',
    sizeInMiB(LIMITS.hostMemoryMiBMin, 4_194_304, 'MiB'),
    'memory budget for sandbox hosts; default: half of the memory of the machine or container, divided among the nodes of a group',
  ),
  warmHosts: setting(
    'node',
    '--warm-hosts <n>',
    wholeNumber(0, 64),
    'number of idle sandbox processes kept ready per thread, for each memory class in use; default 1',
  ),
  threadHeapMiB: setting(
    'node',
    '--thread-heap <size>',
    sizeInMiB(64, 65_536, 'MiB'),
    `heap limit of each worker thread; default ${LIMITS.threadHeapMiB}MiB`,
  ),
  log: setting(
    'node',
    '--log <level>',
    oneOf(...LOG_LEVELS),
    'minimum level of the log lines on stderr; default info, or warn for a group',
  ),
  metricsPort: setting(
    'node',
    '--metrics-port <port>',
    wholeNumber(0, 65_535),
    'serve Prometheus /metrics, /livez, /readyz and /version on this port; 0 picks a free port; the nodes of a group use consecutive ports',
  ),
  publicUrl: setting(
    'node',
    '--public-url <url>',
    httpAddress,
    "address at which callers reach the HTTP API, for workflows' callback URLs; default: that of --http-port, unless it is behind a proxy or on all interfaces",
  ),
  alertsTo: setting(
    'node',
    '--alerts-to <channel>',
    anyText,
    'notification channel from --effects that receives alerts when they fire and resolve',
  ),
  alertBacklog: setting(
    'node',
    '--alert-backlog <time>',
    timeSpanOrNone,
    "wait after which a tenant's queued runs raise an alert, or 0s for never; default 1m",
  ),
  exportAudit: setting(
    'node',
    '--export-audit',
    booleanFlag,
    'send the audit log to the OTLP endpoint for logs',
  ),
  exportSpans: setting(
    'node',
    '--export-spans <which>',
    oneOf('application', 'all', 'legacy'),
    "spans to export: application (runs, steps, turns and their calls), all (also the runtime's own) or legacy (all, named run, step and attempt N); default application",
  ),
  metricsHost: setting(
    'node',
    '--metrics-host <address>',
    anyText,
    'address that the metrics port binds to; default 127.0.0.1, because metrics reveal skill names',
  ),
  skills: setting(
    'node',
    '--skills <dir...>',
    listOf(file),
    'skill packages to load, one folder each',
  ),
  schedules: setting(
    'node',
    '--schedules <file>',
    file,
    'YAML file of plans to run on cron schedules',
  ),
  keepRuns: setting(
    'node',
    '--keep-runs <time>',
    timeSpan,
    'retention period of runs that succeeded; default 30d',
  ),
  keepFailedRuns: setting(
    'node',
    '--keep-failed-runs <time>',
    timeSpan,
    'retention period of runs that failed, during which they can be retried; default 90d',
  ),
  keepActorKeys: setting(
    'node',
    '--keep-actor-keys <time>',
    timeSpan,
    'how long actors remember idempotency keys, with their replies; default 24h',
  ),
  keepAudit: setting(
    'node',
    '--keep-audit <time>',
    timeSpan,
    'retention period of audit records and approvals; by default they are never deleted',
  ),
  auditArchive: setting(
    'node',
    '--audit-archive <address>',
    archive,
    'folder or s3+https://HOST/BUCKET/PREFIX that receives audit records before --keep-audit deletes them',
  ),
  journalMiB: setting(
    'node',
    '--journal-size <size>',
    sizeInMiB(16, 1_048_576, 'byte'),
    'journal size above which the oldest finished runs are deleted early, or in a cluster only their cached copies; default 10GiB',
  ),
  labels: setting(
    'node',
    '--label <key=value...>',
    labels,
    'label of this node, by which plans place steps and programs place actors, such as zone=a',
  ),
  directHost: setting(
    'node',
    '--direct-host <address>',
    anyText,
    'address on which this node accepts direct connections from nodes on other machines',
  ),
  controlLease: setting(
    'node',
    '--control-lease <time>',
    timeSpanOrNone,
    'halt this node’s skills when it cannot check the cluster’s halt orders for this long; 0s disables this; default 60s',
  ),
  audit: setting(
    'node',
    '--audit <percent>',
    wholeNumber(0, 100),
    'percentage of the calls delegated to other nodes that this node re-executes as a spot check; default 0',
  ),
  unsupervised: setting(
    'node',
    '--unsupervised <time>',
    timeSpanOrNone,
    'how long a group’s node keeps running after its supervisor exits, so that a new supervisor can adopt it; 0s exits with the supervisor; default 10m',
  ),
  cluster: setting(
    'cluster',
    '--cluster <name>',
    textLike('^[A-Za-z0-9_-]{1,64}$', '1 to 64 letters, digits, - and _'),
    'name of the cluster to join; default: the name in the invitation, or "default"',
  ),
  nodeName: setting(
    'cluster',
    '--node-name <name>',
    textLike(
      '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$',
      '1 to 64 letters, digits, dots, - and _, starting with a letter or digit',
    ),
    'name of this node or group in its cluster; default with a join secret: the host name',
  ),
  nats: setting(
    'cluster',
    '--nats <url>',
    anyText,
    'URL of the cluster’s NATS server, or several separated by commas; default: the URL in the invitation, or a server that Skein starts',
    { variable: 'SKEIN_NATS_URL', isSecret: true },
  ),
  natsCreds: setting(
    'cluster',
    '--nats-creds <file>',
    file,
    'NATS credentials: a .creds file, or a file with an nkey seed',
  ),
  natsCa: setting(
    'cluster',
    '--nats-ca <file>',
    file,
    'PEM file of the certificate authorities that verify the NATS server; makes TLS mandatory',
  ),
  natsSync: setting(
    'cluster',
    '--nats-sync <when>',
    oneOf('always', 'periodic'),
    'when the nats-server that Skein starts syncs to disk: always, before it acknowledges a write (the default), or periodic, every two minutes',
  ),
  replicas: setting(
    'cluster',
    '--replicas <n>',
    wholeNumber(1, 5),
    'number of copies of the cluster’s data in JetStream, also applied to existing streams; default 3 if NATS has three servers, otherwise 1',
  ),
  separateReplicas: setting(
    'cluster',
    '--separate-replicas',
    booleanFlag,
    'declare that the three JetStream replicas are on machines that do not lose power together, which shortens the failover of actors',
  ),
  clusterStorageMiB: setting(
    'cluster',
    '--cluster-storage <size>',
    sizeInMiB(16, 16_777_216, 'MiB'),
    'size limit of the cluster’s retained runs in JetStream, which can be raised but not lowered; default 10GiB, or less if NATS cannot reserve that',
  ),
  streamStorageMiB: setting(
    'cluster',
    '--stream-storage <stream=size>',
    streamSizes,
    'size limit of one of the cluster’s streams, such as nodes=4GiB for the audit log, which can be raised but not lowered; repeatable; default: a share of what NATS offers',
  ),
  join: setting(
    'cluster',
    '--join <invitation>',
    anyText,
    'join a cluster with an invitation from `skein invite`, which includes the cluster’s name and NATS URL',
    { isSecret: true },
  ),
  keepMembers: setting(
    'cluster',
    '--keep-members <time>',
    timeSpan,
    'how long a member that joined with the secret may be stopped before it is removed; less than 1m counts as 1m; default 30d',
  ),
  joinSecretFile: setting(
    'cluster',
    '--join-secret-file <file>',
    file,
    'file with the reusable secret with which any number of nodes create or join the cluster at --nats',
  ),
  joinSecret: setting(
    'cluster',
    '--join-secret <secret>',
    textLike('^[^\\0]{1,8192}$', 'a join secret'),
    'the join secret itself; set the variable instead of the flag, which other users can see',
    { isSecret: true },
  ),
  masterKeyFile: setting(
    'cluster',
    '--master-key-file <file>',
    file,
    "file with a key that encrypts the cluster's keys in the data directory; keep it on another volume",
  ),
  masterKeyCommand: setting(
    'cluster',
    '--master-key-command <command>',
    textLike('^[^\\0]{1,8192}$', 'a shell command'),
    'shell command that prints the master key at each start, such as a call of your key service',
    { isSecret: true },
  ),
  masterKey: setting(
    'cluster',
    '--master-key <key>',
    textLike('^[^\\0]{1,8192}$', 'a master key'),
    'the master key itself; set the variable instead of the flag, which other users can see',
    { isSecret: true },
  ),
  shareDevice: setting(
    'cluster',
    '--share-device',
    booleanFlag,
    'with --join: send salted hashes that identify this machine and its network, if the inviting cluster asks for them',
  ),
  recoverJournal: setting(
    'start',
    '--recover-journal',
    booleanFlag,
    'quarantine a damaged journal and keep the events before the damage',
  ),
  trustedKeys: setting(
    'start',
    '--trusted-key <key...>',
    listOf(anyText),
    'accept only the nodes with these public keys, as shown by `skein status`; nodes that list each other need no invitation',
  ),
  memberKeys: setting(
    'start',
    '--member-keys <file>',
    file,
    'file of member keys that the node’s group maintains',
    {
      isHidden: true,
    },
  ),
} as const;

/** The name of a setting, as written in `cluster.yaml`. */
export type SettingName = keyof typeof SETTINGS;
type ValueOf<S> = S extends Setting<infer T> ? T : never;
/** Parsed settings. Files are absolute paths, durations are milliseconds and sizes are MiB. */
export type Settings = {
  readonly [Name in SettingName]?: ValueOf<(typeof SETTINGS)[Name]> | undefined;
};

/** Returns the names of the settings in the given scopes, in list order. */
export const settingNames = (...scopes: readonly Scope[]): readonly SettingName[] =>
  (Object.keys(SETTINGS) as SettingName[]).filter((name) => scopes.includes(SETTINGS[name].scope));

/** Returns the definition of a setting. */
export const settingOf = (name: SettingName): Setting => SETTINGS[name];
/** Returns the flag of a setting, such as `--threads`. */
export const flagOf = (name: SettingName): string => SETTINGS[name].flag.split(' ')[0] as string;
/** Returns the environment variable of a setting, such as `SKEIN_THREADS`. */
export const variableOf = (name: SettingName): string =>
  settingOf(name).variable ?? `SKEIN_${flagOf(name).slice(2).replaceAll('-', '_').toUpperCase()}`;

/** Returns only the settings in the given scopes. */
export const settingsOf = (settings: Settings, ...scopes: readonly Scope[]): Settings =>
  Object.fromEntries(
    settingNames(...scopes).flatMap((name) =>
      settings[name] === undefined ? [] : [[name, settings[name]]],
    ),
  );

/**
 * Converts settings to the arguments and environment of a child process. Secret values go in the
 * environment.
 */
export function commandLineOf(settings: Settings): {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
} {
  const args: string[] = [];
  const env: Record<string, string> = {};
  for (const name of Object.keys(settings) as SettingName[]) {
    const value = settings[name];
    if (value === undefined || value === false) continue;
    const { kind, isSecret } = settingOf(name);
    const texts = kind.write(value);
    if (isSecret) env[variableOf(name)] = texts.join(',');
    else if (value === true) args.push(flagOf(name));
    else for (const text of texts) args.push(flagOf(name), text);
  }
  return { args, env };
}

/** Returns the JSON Schema of each setting that a configuration file may contain. */
export const schemasOf = (...scopes: readonly Scope[]) =>
  Object.fromEntries(
    settingNames(...scopes)
      .filter((name) => !settingOf(name).isHidden)
      .map((name) => {
        const { kind, help } = SETTINGS[name];
        return [name, { ...kind.schema, takes: kind.takes, description: help }];
      }),
  );

/**
 * Parses the settings in a file that has passed its schema. Relative paths are resolved against
 * `folder`.
 */
export const settingsIn = (values: object, folder: string, ...scopes: readonly Scope[]): Settings =>
  Object.fromEntries(
    settingNames(...scopes).flatMap((name) => {
      const value = (values as Record<string, unknown>)[name];
      const { read, write } = settingOf(name).kind;
      if (value === undefined) return [];
      if (Array.isArray(value)) return [[name, value.flatMap((text) => read(text, folder))]];
      if (typeof value === 'object' && value !== null)
        return [[name, read(write(value).join(','), folder) ?? value]];
      // A value that passes the schema but does not parse is kept, so that the node rejects it
      // instead of ignoring it.
      return [[name, typeof value === 'string' ? (read(value, folder) ?? value) : value]];
    }),
  );

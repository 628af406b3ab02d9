/**
 * Every setting of a node, once. The flags of `skein up`, `node` and `run`, the SKEIN_… variables, the groups of cluster.yaml, the command
 * lines of a group's nodes, what a data directory remembers and docs/settings.md are made from this list.
 */
import { resolve } from 'node:path';
import { LIMITS } from './limits.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;
/** How important a line has to be to be written. */
export type LogLevel = (typeof LOG_LEVELS)[number];
/** What the operating system is asked for around skills: nothing, what it has, or all of it. */
export const SANDBOX_LEVELS = ['process', 'best', 'strict'] as const;
/** What the operating system is asked for around skills. */
export type WantedLevel = (typeof SANDBOX_LEVELS)[number];

/** What a value may be. */
export interface Kind<T> {
  /** Ends the sentence "It takes …". */
  readonly takes: string;
  /** Of the value in a file: JSON Schema. */
  readonly schema: Readonly<Record<string, unknown>>;
  /** The value that a text stands for, `folder` being where files are looked for; undefined when it stands for none. */
  read(text: string, folder?: string): T | undefined;
  /** The texts that stand for a value, one for each time that the flag is given. */
  write(value: T): readonly string[];
  /** What two values make together, where a flag can be given again. */
  both?(before: T, after: T): T;
}

/** A setting that is a whole number within bounds. */
export const wholeNumber = (minimum: number, maximum: number): Kind<number> => ({
  takes: `a whole number from ${minimum} to ${maximum}`,
  schema: { type: 'integer', minimum, maximum },
  read: (text) => {
    const number = Number(text);
    const isOne = /^\d+$/.test(text) && number >= minimum && number <= maximum;
    return isOne ? number : undefined;
  },
  write: (value) => [String(value)],
});

const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 } as const;

/** Milliseconds. */
export const timeSpan: Kind<number> = {
  takes: 'a span of time: 500ms, 30s, 5m, 1h, 7d',
  schema: { type: 'string', pattern: '^[1-9][0-9]{0,5}(ms|s|m|h|d)$' },
  read: (text) => {
    const [, count, unit] = /^(\d{1,6})(ms|s|m|h|d)$/.exec(text) ?? [];
    return Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS] || undefined;
  },
  write: (value) => {
    const [unit, ms] = Object.entries(UNITS_MS).find(([, each]) => value % each === 0) ?? ['ms', 1];
    return [`${value / ms}${unit}`];
  },
};

/** Milliseconds; 0 for none. */
const timeSpanOrNone: Kind<number> = {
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
const anyText = textLike('^.{1,4096}$', 'a text');

const file: Kind<string> = {
  ...anyText,
  takes: 'a file',
  read: (text, folder = '.') => (text === '' ? undefined : resolve(folder, text)),
};

const STORE_URL =
  '(nats|tls)://[^\\s/?#]+/[A-Za-z0-9_-]{1,64}|ipfs\\+https?://[^\\s/?#]+(/[A-Za-z0-9_-]{1,64}){1,8}';
const store: Kind<string> = {
  takes: 'a folder, nats://HOST:PORT/BUCKET or ipfs+http://HOST:PORT/FOLDER',
  schema: { type: 'string', pattern: `^(${STORE_URL}|[^:]+)$`, maxLength: 4_096 },
  read: (text, folder) => {
    if (!text.includes(':')) return file.read(text, folder);
    const isSound = URL.canParse(text) && !/%(?![0-9a-f]{2})/i.test(text);
    return isSound && new RegExp(`^(${STORE_URL})$`).test(text) ? text : undefined;
  },
  write: (value) => [value],
};

/** The address of a store without its user and password. */
export const shownStore = (address: string): string => address.replace(/(?<=:\/\/).*@/, '');

/** A flag without a value. */
const yes: Kind<boolean> = {
  takes: 'nothing',
  schema: { type: 'boolean' },
  read: () => true,
  write: () => [],
};

/** Several texts: a list in a file, with commas in a variable. */
const listOf = (kind: Kind<string>): Kind<readonly string[]> => ({
  takes: `${kind.takes}, or several`,
  schema: { type: 'array', items: kind.schema, maxItems: 1_000 },
  read: (text, folder) => {
    const values = text.split(',').map((each) => kind.read(each.trim(), folder));
    return values.every((value) => value !== undefined) ? values : undefined;
  },
  write: (values) => values.flatMap(kind.write),
  both: (before, after) => [...before, ...after],
});

/** Of a key and of a value. */
export const LABEL = `[A-Za-z0-9._/-]{1,${LIMITS.nodeLabelLength}}`;
const labels: Kind<Readonly<Record<string, string>>> = {
  takes: `key=value, with 1 to ${LIMITS.nodeLabelLength} letters, digits and ". _ / -" on both sides`,
  schema: {
    type: 'object',
    maxProperties: LIMITS.nodeLabels,
    propertyNames: { pattern: `^${LABEL}$` },
    additionalProperties: { type: 'string', pattern: `^${LABEL}$` },
  },
  read: (text) => {
    const pairs = text.split(',');
    const isSound = pairs.every((pair) => new RegExp(`^${LABEL}=${LABEL}$`).test(pair));
    return isSound ? Object.fromEntries(pairs.map((pair) => pair.split('='))) : undefined;
  },
  write: (value) => Object.entries(value).map((pair) => pair.join('=')),
  both: (before, after) => ({ ...before, ...after }),
};

/**
 * Who may say it. `rules` are about what skills may do, and where values are: they hold for single commands too, and a data directory keeps them. `node` is
 * what each node of a group may have of its own, `cluster` what they have together, `start` what is meant once.
 */
export type Scope = 'rules' | 'node' | 'cluster' | 'start';

export interface Setting<T = unknown> {
  readonly scope: Scope;
  /** With what it takes, as help shows it. */
  readonly flag: string;
  readonly kind: Kind<T>;
  readonly help: string;
  /** Default: SKEIN_ and the name of the flag. */
  readonly variable?: string;
  /** It may hold a password: other users of the machine can read command lines. */
  readonly isSecret?: boolean;
  /** For processes that Skein starts itself. */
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
    'policy.cedar: decides about every run and host call; or YAML: a ceiling that no run gets past',
  ),
  effects: setting(
    'rules',
    '--effects <file>',
    file,
    'YAML: channels, models and the file of secrets that skills may use where it is granted',
  ),
  secrets: setting(
    'rules',
    '--secrets <file>',
    file,
    'YAML: secrets that skills use by name; only its owner may be able to read it',
  ),
  signers: setting(
    'rules',
    '--signers <file>',
    file,
    'YAML: whose packages run; default trusted-signers.yaml in the data directory',
  ),
  terms: setting(
    'rules',
    '--terms <file>',
    file,
    'YAML: audits, prices, stakes and limits for the calls that nodes do for each other',
  ),
  requireSigned: setting(
    'rules',
    '--require-signed',
    yes,
    'run no skill that nobody trusted has signed, folders included',
  ),
  sandboxLevel: setting(
    'rules',
    '--sandbox-level <level>',
    oneOf(...SANDBOX_LEVELS),
    'what the operating system is asked for around skills: nothing, what it has, or all of it; default best',
  ),
  jitless: setting(
    'rules',
    '--jitless <skill...>',
    listOf(anyText),
    'run these skills without V8’s compilers, for the least trusted; * means all',
  ),
  store: setting(
    'rules',
    '--store <place>',
    store,
    'where published packages and large values of runs that are over live: a folder, nats://HOST:PORT/BUCKET or ipfs+http://HOST:PORT/FOLDER',
    { isSecret: true },
  ),
  threads: setting('node', '--threads <n>', wholeNumber(1, 16), 'worker threads; default 2'),
  slots: setting(
    'node',
    '--slots <n>',
    wholeNumber(1, 64),
    'skill actors on each thread; default 4',
  ),
  warmHosts: setting(
    'node',
    '--warm-hosts <n>',
    wholeNumber(0, 64),
    'host processes of skills kept ready on each thread; default 1',
  ),
  threadHeapMiB: setting(
    'node',
    '--thread-heap <MiB>',
    wholeNumber(64, 65_536),
    `heap of a worker thread; default ${LIMITS.threadHeapMiB}`,
  ),
  log: setting(
    'node',
    '--log <level>',
    oneOf(...LOG_LEVELS),
    'least important lines on stderr; default info, of a group warn',
  ),
  metricsPort: setting(
    'node',
    '--metrics-port <port>',
    wholeNumber(0, 65_535),
    'serve Prometheus, and /livez, /readyz and /version; 0 takes a free port; of a group each node has the next one',
  ),
  alertsTo: setting(
    'node',
    '--alerts-to <channel>',
    anyText,
    'channel of --effects that is told when something is wrong, and when it is over',
  ),
  metricsHost: setting(
    'node',
    '--metrics-host <address>',
    anyText,
    'address of this machine on which they are served; default 127.0.0.1: they name skills',
  ),
  skills: setting('node', '--skills <dir...>', listOf(file), 'folders of skill packages to load'),
  schedules: setting(
    'node',
    '--schedules <file>',
    file,
    'YAML: plans that run by themselves, at times as cron has them',
  ),
  keepRuns: setting(
    'node',
    '--keep-runs <time>',
    timeSpan,
    'how long a run that succeeded can be looked up; default 30d',
  ),
  keepFailedRuns: setting(
    'node',
    '--keep-failed-runs <time>',
    timeSpan,
    'how long a run that failed can be looked up, and tried again; default 90d',
  ),
  journalMiB: setting(
    'node',
    '--journal-size <MiB>',
    wholeNumber(16, 1_048_576),
    'beyond it the oldest runs that are over are forgotten sooner; default 10240',
  ),
  labels: setting(
    'node',
    '--label <key=value...>',
    labels,
    'what sets a node apart, for plans that choose one: zone=a',
  ),
  directHost: setting(
    'node',
    '--direct-host <address>',
    anyText,
    'address of this machine on which nodes of other machines may dial',
  ),
  controlLease: setting(
    'node',
    '--control-lease <time>',
    timeSpanOrNone,
    'without word of halt orders for so long a node of a cluster halts its skills; 0s: it goes on; default 60s',
  ),
  audit: setting(
    'node',
    '--audit <percent>',
    wholeNumber(0, 100),
    'of the calls that other nodes do for this one, how many it does again to compare; default 0',
  ),
  unsupervised: setting(
    'node',
    '--unsupervised <time>',
    timeSpanOrNone,
    'how long a node of a group works on when its supervisor is gone, for the next one to take it over; 0s: it ends too; default 10m',
  ),
  cluster: setting(
    'cluster',
    '--cluster <name>',
    textLike('^[A-Za-z0-9_-]{1,64}$', '1 to 64 letters, digits, - and _'),
    'the cluster to be in; default: that of the invitation, or "default"',
  ),
  nats: setting(
    'cluster',
    '--nats <url>',
    anyText,
    'NATS of the cluster; default: that of the invitation, or a server of Skein’s own',
    { variable: 'SKEIN_NATS_URL', isSecret: true },
  ),
  natsCreds: setting(
    'cluster',
    '--nats-creds <file>',
    file,
    'a .creds file, or one with the seed of an nkey',
  ),
  natsCa: setting(
    'cluster',
    '--nats-ca <file>',
    file,
    'PEM of the authorities that vouch for the server: TLS alone',
  ),
  join: setting(
    'cluster',
    '--join <invitation>',
    anyText,
    'join a cluster by what `skein invite` printed there; it names the cluster and its NATS',
    { isSecret: true },
  ),
  shareDevice: setting(
    'cluster',
    '--share-device',
    yes,
    'with --join: tell whoever invited salted hashes of this machine and its network, if they ask',
  ),
  recoverJournal: setting(
    'start',
    '--recover-journal',
    yes,
    'set a damaged journal aside and keep what came before the damage',
  ),
  trustedKeys: setting(
    'start',
    '--trusted-key <key...>',
    listOf(anyText),
    'let in only these nodes, by the keys that their status shows; nodes that name each other need no invitation',
  ),
  memberKeys: setting('start', '--member-keys <file>', file, 'the list that its group keeps', {
    isHidden: true,
  }),
} as const;

/** The name of a setting, as in `cluster.yaml`. */
export type SettingName = keyof typeof SETTINGS;
type ValueOf<S> = S extends Setting<infer T> ? T : never;
/** What was said; files are absolute paths, times are milliseconds. */
export type Settings = {
  readonly [Name in SettingName]?: ValueOf<(typeof SETTINGS)[Name]> | undefined;
};

/** The settings of some scopes, in the order of the list. */
export const settingNames = (...scopes: readonly Scope[]): readonly SettingName[] =>
  (Object.keys(SETTINGS) as SettingName[]).filter((name) => scopes.includes(SETTINGS[name].scope));

/** What the list has of one setting. */
export const settingOf = (name: SettingName): Setting => SETTINGS[name];
/** The flag of a setting: `--threads`. */
export const flagOf = (name: SettingName): string => SETTINGS[name].flag.split(' ')[0] as string;
/** The environment variable of a setting: `SKEIN_THREADS`. */
export const variableOf = (name: SettingName): string =>
  settingOf(name).variable ?? `SKEIN_${flagOf(name).slice(2).replaceAll('-', '_').toUpperCase()}`;

/** Those of some scopes alone. */
export const settingsOf = (settings: Settings, ...scopes: readonly Scope[]): Settings =>
  Object.fromEntries(
    settingNames(...scopes).flatMap((name) =>
      settings[name] === undefined ? [] : [[name, settings[name]]],
    ),
  );

/** How a process is told them: by flags, or by its environment what nobody else may read. */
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

/** JSON Schema of the settings in a file. */
export const schemasOf = (...scopes: readonly Scope[]) =>
  Object.fromEntries(
    settingNames(...scopes)
      .filter((name) => !settingOf(name).isHidden)
      .map((name) => {
        const { kind, help } = SETTINGS[name];
        return [name, { ...kind.schema, takes: kind.takes, description: help }];
      }),
  );

/** The settings among the values of a file that its schema has let through; files are looked for in its folder. */
export const settingsIn = (values: object, folder: string, ...scopes: readonly Scope[]): Settings =>
  Object.fromEntries(
    settingNames(...scopes).flatMap((name) => {
      const value = (values as Record<string, unknown>)[name];
      const { read } = settingOf(name).kind;
      if (value === undefined) return [];
      if (Array.isArray(value)) return [[name, value.flatMap((text) => read(text, folder))]];
      // What a schema lets through and is none all the same is refused by the node, and not left out.
      return [[name, typeof value === 'string' ? (read(value, folder) ?? value) : value]];
    }),
  );

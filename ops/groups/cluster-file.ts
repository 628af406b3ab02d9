/**
 * Reads and validates `cluster.yaml`, which defines the node groups of one machine, before anything
 * starts.
 */

import { dirname, resolve } from 'node:path';
import { satisfies, validRange } from 'semver';
import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  type LegacyNodeFields,
  LIMIT_SETTINGS,
  LIMITS,
  type Mismatch,
  nodeSettingsOf,
  preview,
  type Result,
  type Settings,
  type SkeinError,
  settingsIn,
  settingsOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { settingFields } from '../../contracts/schemas.ts';
import { readConfig } from '../../host/config-file.ts';
import { nodeOptionsOf } from '../../runtime/index.ts';
import type { WantedNode } from './group-options.ts';

const NODE_FIELDS = settingFields('rules', 'node');

/** The legacy form of some group settings. */
const LimitsSchema = Type.Object(
  {
    ...Object.fromEntries(
      Object.entries(LIMIT_SETTINGS).map(([name, setting]) => [
        name,
        NODE_FIELDS[setting] as Type.TSchema,
      ]),
    ),
    controlLeaseMs: Type.Optional(Type.Integer({ minimum: 0, maximum: 999_999 })),
  },
  { ...closed, description: 'An earlier form of some of the group’s settings.' },
);

const GroupSchema = Type.Object(
  {
    name: Type.String({
      pattern: '^[a-z][a-z0-9-]{0,30}$',
      description: 'The name of the group. Its nodes are named NAME-1, NAME-2, …',
      examples: ['workers'],
    }),
    count: Type.Integer({
      minimum: 1,
      maximum: LIMITS.groupNodes,
      description: 'The number of nodes.',
    }),
    ...NODE_FIELDS,
    limits: Type.Optional(Type.Unsafe<LegacyNodeFields['limits']>(LimitsSchema)),
    version: Type.Optional(
      Type.String({
        description: 'The range of Skein versions that the group supports, such as ">=0.1 <0.3".',
      }),
    ),
  },
  closed,
);

export const ClusterFileSchema = Type.Object(
  {
    ...settingFields('rules', 'node', 'cluster'),
    nats: Type.Optional(
      Type.Union(
        [
          Type.String({ pattern: '^(nats|tls)://[^\\s/]+/?$' }),
          Type.String({ pattern: '^(nats|tls)://[^\\s/]+/?(, ?(nats|tls)://[^\\s/]+/?)+$' }),
        ],
        {
          description:
            'The URL of the NATS server, or several separated by commas. By default, Skein starts one nats-server for all groups in the file.',
          takes: 'a URL such as nats://10.0.0.1:4222, or several separated by commas',
          examples: ['nats://10.0.0.1:4222'],
        },
      ),
    ),
    groups: Type.Array(GroupSchema, {
      minItems: 1,
      maxItems: LIMITS.groupNodes,
      description: 'Groups of nodes with the same settings.',
    }),
  },
  { ...closed, $id: 'https://skein.dev/schemas/cluster.json', title: 'Node groups' },
);
type ClusterFile = Static<typeof ClusterFileSchema>;

export interface ClusterPlan {
  /** The settings that all groups share. */
  readonly settings: Settings;
  readonly nodes: readonly WantedNode[];
}

const checkSchema = checker(ClusterFileSchema);

/**
 * `version` is this build's version. Fails with FILE_UNREADABLE, or with CONFIG_INVALID, which
 * gives the line and pointer in this file or in a policy file.
 */
export async function readClusterFile(file: string, version: string): Promise<Result<ClusterPlan>> {
  const folder = dirname(resolve(file));
  const document = await readConfig(file, (value) => {
    const checked = checkSchema(value);
    if (!checked.ok) return checked;
    const mismatch = findProblem(checked.value, version, folder);
    return mismatch ? { ok: false, mismatch } : checked;
  });
  if (!document.ok) return document;
  const { groups } = document.value;
  const settings = settingsIn(document.value, folder, 'rules', 'node', 'cluster');
  const nodes = groups.flatMap((group) => nodesOf(group, settings, folder));
  // The nodes of a group share their settings.
  for (const ofGroup of new Set(nodes.map((node) => node.settings))) {
    const readable = await nodeOptionsOf(ofGroup);
    if (!readable.ok) return readable;
  }
  return success({ settings: settingsOf(settings, 'cluster'), nodes });
}

/** A group's settings override the file's top-level settings. */
function nodesOf(
  group: ClusterFile['groups'][number],
  shared: Settings,
  folder: string,
): readonly WantedNode[] {
  const { name, count } = group;
  const settings = {
    ...settingsOf(shared, 'rules', 'node'),
    ...valueIn(ownSettingsOf(group, folder)),
  };
  return Array.from({ length: count }, (_, at) => ({
    name: `${name}-${at + 1}`,
    group: name,
    settings,
  }));
}

const ownSettingsOf = (group: ClusterFile['groups'][number], folder: string): Result<Settings> =>
  nodeSettingsOf(
    { limits: group.limits, settings: settingsIn(group, folder, 'rules', 'node') },
    folder,
  );

/** Describes a setting that has different values in `limits` and in the group itself. */
function conflictAt(pointer: string, { details }: SkeinError): Mismatch {
  const { argument, found, expected } = details as Mismatch & { readonly argument: string };
  const inFile = (text: string): string => text.replace('settings.', '');
  return {
    pointer: `${pointer}/${argument.replace('.', '/')}`,
    found: inFile(found),
    expected: inFile(expected),
  };
}

/** Checks the constraints that the schema cannot express. */
function findProblem(
  { groups }: ClusterFile,
  version: string,
  folder: string,
): Mismatch | undefined {
  const names = groups.map(({ name }) => name);
  let count = 0;
  for (const [at, group] of groups.entries()) {
    const pointer = `/groups/${at}`;
    if (names.indexOf(group.name) !== at) {
      const found = `a second group named ${group.name}`;
      return { pointer: `${pointer}/name`, found, expected: 'a unique name' };
    }
    count += group.count;
    if (count > LIMITS.groupNodes) {
      const expected = `at most ${LIMITS.groupNodes}`;
      return { pointer: `${pointer}/count`, found: `${count} nodes in total`, expected };
    }
    const own = ownSettingsOf(group, folder);
    if (!own.ok) return conflictAt(pointer, own.error);
    const problem = versionProblem(group.version, version);
    if (problem) return { pointer: `${pointer}/version`, ...problem };
  }
  return undefined;
}

function versionProblem(range: string | undefined, version: string) {
  if (range === undefined) return undefined;
  if (validRange(range) === null)
    return { found: preview(range), expected: 'a version range, such as ">=0.1.0 <0.3.0"' };
  return satisfies(version, range)
    ? undefined
    : { found: `this build, ${version}`, expected: `a version in ${range}` };
}

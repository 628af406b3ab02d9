/** Validates the options of `startNodeGroup` and converts legacy forms to the current one. */
import {
  failure,
  groupSettingsOf,
  knownOptions,
  LEGACY_GROUP_NAMES,
  LEGACY_NODE_NAMES,
  type LegacyGroupOptions,
  type LegacyNodeFields,
  nodeSettingsOf,
  optionsOfEach,
  type ProcessHandle,
  type Result,
  SETTING_OPTIONS,
  type Settings,
  success,
  unknownOption,
} from '../../contracts/index.ts';
import {
  type GivenNode,
  type NodeGroupOptions,
  type NodeSettings,
  STRATEGY_OPTIONS,
} from '../../supervisor/index.ts';

/** A node of the group that has no data directory assigned yet. */
export type WantedNode = Omit<NodeSettings, 'dataDir'>;
/** A node of the group as a program passes it, in the current or the legacy form. */
export type GivenGroupNode = Omit<GivenNode, 'dataDir'>;

/** The nodes of a group and their shared settings. */
export interface StartGroupOptions
  extends Pick<NodeGroupOptions, 'onEvent' | 'onStderr' | 'strategy' | 'startMs' | 'stopMs'>,
    LegacyGroupOptions {
  /** Each node's data directory is `<dataDir>/nodes/<name>`. */
  readonly dataDir: string;
  /** Settings for all nodes. They override a node's own settings. */
  readonly settings?: Settings;
  readonly nodes: readonly GivenGroupNode[];
  /** The cluster.yaml that defines the nodes. */
  readonly file?: string;
  readonly logFormat?: 'json' | 'plain';
  /**
   * Adopts the node that is still running in a directory without a supervisor. Returns undefined if
   * there is none.
   */
  readonly takeOver?: (dataDir: string) => Promise<ProcessHandle | undefined>;
}

const WANTED_NODE_OPTIONS = knownOptions<GivenGroupNode>({
  name: true,
  group: true,
  settings: SETTING_OPTIONS,
  ...LEGACY_NODE_NAMES,
});

export const START_GROUP_OPTIONS = knownOptions<StartGroupOptions>({
  dataDir: true,
  settings: SETTING_OPTIONS,
  nodes: optionsOfEach(WANTED_NODE_OPTIONS),
  file: true,
  logFormat: true,
  takeOver: true,
  onEvent: true,
  onStderr: true,
  strategy: STRATEGY_OPTIONS,
  startMs: true,
  stopMs: true,
  ...LEGACY_GROUP_NAMES,
});

interface GroupPlan {
  readonly settings: Settings;
  readonly logFormat: 'json' | 'plain' | undefined;
  readonly nodes: readonly WantedNode[];
}

/**
 * Fails with ARGUMENT_INVALID for an unknown option, or if the current and legacy forms disagree.
 */
export function readGroupOptions(options: StartGroupOptions): Result<GroupPlan> {
  const unknown = unknownOption('startNodeGroup', START_GROUP_OPTIONS, options);
  if (unknown) return unknown;
  const common = groupSettingsOf(options);
  if (!common.ok) return common;
  if (common.value.settings.trustedKeys)
    return failure('ARGUMENT_INVALID', {
      argument: 'trustedKeys',
      found: 'the option on a node group',
      expected: 'it only on a single node; a group joins a cluster with `skein invite` and --join',
    });
  const nodes = wantedNodesOf(options.nodes);
  return nodes.ok ? success({ ...common.value, nodes: nodes.value }) : nodes;
}

/** Fails as `readGroupOptions` does. */
export function wantedNodesOf(given: readonly GivenGroupNode[]): Result<readonly WantedNode[]> {
  const nodes: WantedNode[] = [];
  for (const node of given) {
    const settings = unknownOption('a node', WANTED_NODE_OPTIONS, node) ?? nodeSettingsOf(node);
    if (!settings.ok) return settings;
    nodes.push({ name: node.name, group: node.group, settings: settings.value });
  }
  return success(nodes);
}

/** Returns `count` identical nodes named `n1`, `n2`, … */
export function equalNodes(count: number, settings?: Settings): readonly WantedNode[];
/** The legacy form of `equalNodes(count, { threads })`. */
export function equalNodes(
  count: number,
  threads: number,
): readonly (Omit<WantedNode, 'settings'> & LegacyNodeFields)[];
export function equalNodes(
  count: number,
  common: Settings | number = {},
): readonly GivenGroupNode[] {
  const own =
    typeof common === 'number' ? { threads: common, labels: {}, limits: {} } : { settings: common };
  return Array.from({ length: count }, (_, at) => ({
    name: `n${at + 1}`,
    group: 'default',
    ...own,
  }));
}

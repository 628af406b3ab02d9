/** The configuration of one node in a group. */
import {
  knownOptions,
  LEGACY_NODE_NAMES,
  type LegacyNodeFields,
  nodeSettingsOf,
  type OptionNames,
  type Result,
  SETTING_OPTIONS,
  type Settings,
  success,
  unknownOption,
  withLegacyFields,
} from '../../contracts/index.ts';

export interface NodeSettings {
  /** A name that is unique within the supervisor, such as `n1` or `workers-2`. */
  readonly name: string;
  readonly group: string;
  readonly dataDir: string;
  readonly settings: Settings;
}

/**
 * A node's configuration as input: with `settings`, or with the legacy `threads`, `labels` and
 * `limits`.
 */
export type GivenNode = Omit<NodeSettings, 'settings'> &
  Partial<LegacyNodeFields & Pick<NodeSettings, 'settings'>>;

/** A node's configuration as output, readable in both the current and the legacy form. */
export type ShownNode = NodeSettings & LegacyNodeFields;

const NODE_NAMES: OptionNames<GivenNode> = {
  name: true,
  group: true,
  dataDir: true,
  settings: SETTING_OPTIONS,
  ...LEGACY_NODE_NAMES,
};
/** Finds an unknown option in a `GivenNode`. */
export const NODE_OPTIONS = knownOptions(NODE_NAMES);

/**
 * A node restarted with unchanged settings keeps its object identity, which ensures that one-time
 * settings apply once.
 */
const normalised = new WeakSet<GivenNode>();

/**
 * Normalises a node's configuration. Fails with ARGUMENT_INVALID for an unknown option, or if the
 * two forms disagree.
 */
export function readNode(node: GivenNode): Result<ShownNode> {
  if (normalised.has(node)) return success(node as ShownNode);
  const settings = unknownOption('a node', NODE_OPTIONS, node) ?? nodeSettingsOf(node);
  if (!settings.ok) return settings;
  const { name, group, dataDir } = node;
  const read = withLegacyFields({ name, group, dataDir, settings: settings.value });
  normalised.add(read);
  return success(read);
}

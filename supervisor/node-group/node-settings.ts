/** What one node of a group is started with. */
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
  /** Unique in its supervisor: `n1`, `workers-2`. */
  readonly name: string;
  readonly group: string;
  readonly dataDir: string;
  readonly settings: Settings;
}

/** A node as a program passes it: with `settings`, or with the earlier `threads`, `labels` and `limits`. */
export type GivenNode = Omit<NodeSettings, 'settings'> &
  Partial<LegacyNodeFields & Pick<NodeSettings, 'settings'>>;

/** A node as a program receives it: readable in both forms. */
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

/** A node that is started again as it is keeps its identity, by which one-time settings are used once. */
const shown = new WeakSet<GivenNode>();

/** Failure: ARGUMENT_INVALID for an unknown option, or for two forms that disagree. */
export function readNode(node: GivenNode): Result<ShownNode> {
  if (shown.has(node)) return success(node as ShownNode);
  const settings = unknownOption('a node', NODE_OPTIONS, node) ?? nodeSettingsOf(node);
  if (!settings.ok) return settings;
  const { name, group, dataDir } = node;
  const read = withLegacyFields({ name, group, dataDir, settings: settings.value });
  shown.add(read);
  return success(read);
}

/** The names and formats of deployments. An application loads this file, so it imports nothing. */

/** Holds the `NAME@VERSION` of the deployment whose code a run executes. */
export const DEPLOYMENT_LABEL = 'skein/deployment';
/** The pattern of a deployment's name. */
export const DEPLOYMENT_NAME = '[A-Za-z0-9][A-Za-z0-9._-]{0,49}';
/** The pattern of a version, which is the start of a hash of the code. */
export const DEPLOYMENT_VERSION = '[0-9a-f]{12}';

/** One version of a deployment. */
export interface DeploymentVersion {
  readonly name: string;
  readonly version: string;
}

/** A folder of workflows and actors, as `skein workflows pack` writes it. */
export interface BuiltDeployment extends DeploymentVersion {
  /** The compressed bundles. */
  readonly code: string;
  /** It was built with that setting. */
  readonly reuseContext?: true;
}

/** How a deployment is built. Other settings give another version. */
export interface BuildSettings {
  /**
   * Its workflows' runs share one V8 context, whose built-in objects are frozen. That saves CPU time and memory, and
   * each run still has its own modules and globals. By default each run gets a fresh context.
   */
  readonly reuseContext?: boolean | undefined;
}

/** The text of each file of an upload, by its relative path. */
export type SourceFiles = Readonly<Record<string, string>>;

/** A version that a node has accepted, with the names that it defines. */
export interface DeploymentSummary extends DeploymentVersion {
  readonly workflows: readonly string[];
  readonly actors: readonly string[];
}

/** What a change of version can affect. `version` means that an operator has overruled a replica's version, and `unchecked` that the check has not finished. */
export const IMPACT_KINDS = [
  'version',
  'workflow',
  'subscriber',
  'actor',
  'method',
  'reminder',
  'migration',
  'state',
  'unchecked',
] as const;

/** One way in which a change of version affects existing work. */
export interface DeploymentImpact {
  readonly kind: (typeof IMPACT_KINDS)[number];
  /** The version, workflow, event or actor kind, or `KIND.NAME` for a method or a reminder. */
  readonly name: string;
  /** With `error`, some work fails or waits until the next deploy. */
  readonly severity: 'warning' | 'error';
  /** The number of runs, events, schedules, actors, reminders or messages that it affects. */
  readonly count: number;
  readonly message: string;
}

/** The outcome of a deploy, a ramp, a promotion, a rollback or a withdrawal, or of its dry run. */
export interface DeploymentResult extends DeploymentSummary {
  /** The version that is current afterwards. */
  readonly current: string;
  readonly impact: readonly DeploymentImpact[];
}

/** The options of the removal or the yank of a package's version. */
export interface RemovalOptions {
  /** Is called once the change is made, with what it means for existing work. */
  readonly onImpact?: (impact: readonly DeploymentImpact[]) => void;
}

/** The outcome of a removal or a yank. */
export interface RemovalResult {
  /** What it means for existing work. */
  readonly impact: readonly DeploymentImpact[];
}

/** How many runs or actor turns have succeeded, and how many have failed. */
export interface Outcomes {
  readonly succeeded: number;
  readonly failed: number;
}

/** The outcomes of a version in the last hour. Runs count by their start, and cancelled ones do not count. */
export interface VersionOutcomes {
  readonly runs: Outcomes;
  readonly turns: Outcomes;
}

/** Gives each version of a list its `outcomes`, which are keyed by `NAME@VERSION`. */
export const withOutcomes = <
  Listed extends {
    readonly name: string;
    readonly versions: readonly { readonly version: string }[];
  },
>(
  deployments: readonly Listed[],
  outcomes: Readonly<Record<string, VersionOutcomes>>,
): readonly Listed[] =>
  deployments.map((deployment) => ({
    ...deployment,
    versions: deployment.versions.map((each) => ({
      ...each,
      outcomes: outcomes[formatDeployment({ name: deployment.name, version: each.version })],
    })),
  }));

/** Returns the share of a ramp as a percentage. */
export const formatShare = (share: number): string => `${Number((share * 100).toPrecision(12))}%`;

/** Returns a text such as `2.5% of 200`, or a dash if nothing has finished. */
export function formatFailureRate({ succeeded, failed }: Outcomes): string {
  const total = succeeded + failed;
  if (total === 0) return '–';
  // Rounding must not hide a single failure or a single success.
  const rounded = Math.round((1_000 * failed) / total) / 10;
  const hidden =
    (rounded === 0 && failed > 0 && '<0.1') || (rounded === 100 && succeeded > 0 && '>99.9');
  return `${hidden || rounded}% of ${total}`;
}

/**
 * The tools that uploaded code may call, from the least to the most. Any key gives it the public ones, a key that
 * serves tools also the tenant's connected ones, and an admin key also those of the nodes.
 */
export const TOOL_ACCESS = ['public', 'connected', 'all'] as const;
/** One of `TOOL_ACCESS`. */
export type ToolAccess = (typeof TOOL_ACCESS)[number];

/** What a package knows of the version that it belongs to. Only a node sets this. */
export interface PackageDeployment extends DeploymentVersion {
  /** The workflows that its code finds by name. */
  readonly workflows: readonly string[];
  /** What its code may do if neither a caller nor a policy file decides that. */
  readonly grants: Readonly<Record<'log' | 'kv' | 'random' | 'clock', true>> & {
    readonly http?: { readonly hosts: readonly string[]; readonly methods: readonly string[] };
    readonly actor?: { readonly kinds: readonly string[] };
  };
  readonly access: ToolAccess;
  /** The code is the platform's, and not the tenant's. */
  readonly isLocked?: true;
}

/** Returns `NAME@VERSION`. */
export const formatDeployment = ({ name, version }: DeploymentVersion): string =>
  `${name}@${version}`;

/** Splits `NAME@VERSION`. */
export function parseDeployment(text: string): DeploymentVersion {
  const [name = '', version = ''] = text.split('@');
  return { name, version };
}

/** The most characters of a part of an upload. A request with one is well below nginx's limit of 1 MiB. */
export const DEPLOYMENT_PART_LENGTH = 512_000;

/** One part of an upload that is too large for a proxy. */
export interface DeploymentPart {
  /** The SHA-256 of the texts of all parts, in hexadecimal. */
  readonly hash: string;
  readonly count: number;
  readonly index: number;
  readonly text: string;
}

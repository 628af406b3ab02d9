/** Decides whether a node accepts a version with `reuseContext`. */
import { type DeploymentVersion, type Failure, failure } from '../../contracts/index.ts';
import { refuseBeforeUpgrade } from '../../runs/index.ts';
import { refused } from './catalog.ts';

export interface ReuseRules {
  /** Returns the data format that the node writes. */
  readonly format: () => number;
  /** The node's sandbox level is `strict`. */
  readonly isStrict?: boolean;
}

/** Returns ARGUMENT_INVALID or DEPLOYMENT_REFUSED if the node's runs cannot share a context. */
export function refuseReuse(id: DeploymentVersion, rules: ReuseRules): Failure | undefined {
  if (!rules.isStrict) return refuseBeforeUpgrade('reuseContext', rules.format());
  return refused(
    id,
    'reuseContext is not available at the sandbox level strict, where each run has a context of its own. Deploy without the option',
  );
}

/** Returns ARGUMENT_INVALID if a request asks for another setting than its version was built with. */
export function refuseOtherSetting(
  wanted: boolean | undefined,
  built: boolean,
): Failure | undefined {
  if (wanted === undefined || wanted === built) return undefined;
  return failure('ARGUMENT_INVALID', {
    argument: 'reuseContext',
    found: `${wanted}, for a version that was built ${built ? 'with' : 'without'} it`,
    expected: `a version from \`skein workflows pack\` ${built ? 'without' : 'with'} --reuse-context`,
  });
}

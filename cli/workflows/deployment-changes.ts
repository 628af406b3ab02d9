/** Sends the check, ramp, promotion, withdrawal, pin or removal that the flags of `skein workflows deployments` ask for. */
import {
  DEPLOYMENT_VERSION,
  type DeploymentResult,
  type Failure,
  failure,
  formatDeployment,
  formatShare,
  isInDoubt,
  type Result,
  resultOf,
  type SkeinError,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { DeploymentReport } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { userName } from '../shared/user-name.ts';
import { builtDeployment } from './built-deployment.ts';

export interface ChangeFlags {
  readonly check?: string;
  readonly reuseContext?: boolean;
  readonly ramp?: string;
  readonly share?: number;
  readonly promote?: string;
  readonly withdraw?: string;
  readonly dryRun?: boolean;
  readonly pin?: string;
  readonly unpin?: boolean;
  readonly remove?: boolean;
}

interface Target {
  readonly data: string;
  /** The control route of the tenant's deployments. */
  readonly path: string;
  readonly name: string | undefined;
}

export interface Change {
  readonly answer: Pick<DeploymentResult, 'impact'>;
  /** One sentence about the outcome. A pin has none, because the list shows it. */
  readonly summary?: string;
  readonly isDryRun?: boolean;
}

const ACTIONS = ['check', 'ramp', 'promote', 'withdraw', 'pin', 'unpin', 'remove'] as const;

const invalid = (argument: string, found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

/** Returns undefined if the flags ask for no change. */
export async function changeDeployment(
  target: Target,
  flags: ChangeFlags,
): Promise<Result<Change | undefined>> {
  const [action, second] = ACTIONS.filter((each) => flags[each] !== undefined);
  const rolledOut = flags.ramp ?? flags.promote ?? flags.withdraw;
  if (second) return invalid(`--${action}`, `--${second} as well`, 'one of them');
  if (flags.dryRun && (rolledOut ?? flags.check) === undefined)
    return invalid(
      '--dry-run',
      action ? `--${action}` : 'no change',
      '--ramp, --promote or --withdraw',
    );
  if (action === undefined) return success(undefined);
  if (flags.check !== undefined) return check(target, flags.check, flags.reuseContext);
  const { data, path, name } = target;
  if (name === undefined) return invalid(`--${action}`, 'no name', 'the name of a deployment');
  const version = (rolledOut ?? flags.pin)?.trim().replace(`${name}@`, '') ?? null;
  if (rolledOut !== undefined) return rollOut({ data, path, name }, version ?? '', flags);
  const changed = await askNode<Partial<Change['answer']>>(data, {
    path: `${path}/${flags.remove ? 'remove' : 'pin'}`,
    body: { name, by: userName(), ...(!flags.remove && { version }) },
    isClusterWide: true,
  });
  return changed.ok ? success({ answer: { impact: changed.value.impact ?? [] } }) : changed;
}

/** The usual advice for a lost request is about a change that may have been made. Returns undefined where it applies. */
export const adviceForDryRun = (
  error: SkeinError,
  { check, dryRun }: ChangeFlags,
): string | undefined =>
  (check !== undefined || dryRun) && isInDoubt(error)
    ? 'The check has not finished, and it changes nothing. Run it again once `skein status` shows a healthy cluster.'
    : undefined;

const deploy = ({ data, path }: Target, request: object): Promise<Result<DeploymentResult>> =>
  askNode(data, { path, body: { ...request, access: 'all' }, isClusterWide: true });

async function rollOut(
  target: Target & { readonly name: string },
  version: string,
  { ramp, share, withdraw, dryRun }: ChangeFlags,
): Promise<Result<Change>> {
  const { name } = target;
  if (ramp !== undefined && share === undefined)
    return invalid('--ramp', 'no share', '--share as well, such as --share 10%');
  if (!new RegExp(`^${DEPLOYMENT_VERSION}$`).test(version))
    return failure('DEPLOYMENT_NOT_FOUND', { deployment: formatDeployment({ name, version }) });
  const withdraws = withdraw === undefined ? undefined : true;
  const changed = await deploy(target, { name, version, share, withdraws, dryRun, by: userName() });
  if (!changed.ok) return changed;
  const [is, gets] = dryRun ? ['would be', 'would get'] : ['is', 'gets'];
  const [named, current] = [version, changed.value.current].map((each) =>
    formatDeployment({ name, version: each }),
  );
  const outcome =
    share === undefined
      ? withdraws && `${named} ${is} withdrawn.`
      : `${named} ${gets} ${formatShare(share)} of the new work.`;
  const summary = [outcome, `${current} ${is} current.`].filter(Boolean).join(' ');
  return success({ answer: changed.value, summary, isDryRun: dryRun });
}

function check(target: Target, source: string, reuseContext?: boolean): Promise<Result<Change>> {
  return resultOf(async () => {
    const { data, path } = target;
    const stored = valueIn(
      await askNode<readonly DeploymentReport[]>(data, {
        path,
        isReadOnly: true,
        isClusterWide: true,
      }),
    );
    const built = valueIn(await builtDeployment(source, '--check', { reuseContext }));
    const name = target.name ?? built.name;
    const request = { ...built, name, reuseContext: reuseContext ?? built.reuseContext };
    const answer = valueIn(await deploy(target, { ...request, dryRun: true }));
    const { current, versions = [] } = stored.find((each) => each.name === name) ?? {};
    const isReused = versions.find(({ version }) => version === current)?.reuseContext;
    const hint =
      isReused && !request.reuseContext
        ? ' That one has reuseContext, and the checked one does not; --reuse-context checks it with the option.'
        : '';
    const checked = formatDeployment(answer);
    const summary = current
      ? `Checked ${checked} against the current version, ${current}.${hint}`
      : `${checked} would be a new deployment, because the tenant has none named ${name}.`;
    return { answer, summary, isDryRun: true };
  });
}

/** Uploads a deployment. If a proxy refuses its size, it is sent again in parts. */
import { createHash } from 'node:crypto';
import type { DeploymentResult } from '../../contracts/index.ts';
import { DEPLOYMENT_PART_LENGTH } from '../../contracts/tenants/deployment.ts';
import { CONTENT_TOO_LARGE } from '../client/foreign-answers.ts';
import { isForeign, SkeinHttpError } from '../client/http-error.ts';
import type { Requests } from './requests.ts';

interface Upload {
  readonly name: string;
  readonly version?: string;
  readonly code?: string | undefined;
  readonly files?: object | undefined;
}

const path = '/v1/deployments';

/** Returns whether a request has named a version that the cluster does not have. */
export const isNotDeployed = (thrown: unknown): boolean =>
  thrown instanceof SkeinHttpError && thrown.code === 'DEPLOYMENT_NOT_FOUND';

/** Nodes up to release 454d930a take no parts. */
const refusesParts = (thrown: unknown): boolean =>
  thrown instanceof SkeinHttpError &&
  thrown.code === 'ARGUMENT_INVALID' &&
  /\bbody\/part:/.test(thrown.message);

/** `holdMs` is how long the node may take to build and store the code. */
export async function uploadDeployment(
  requests: Pick<Requests, 'send'>,
  body: Upload,
  holdMs: number,
): Promise<DeploymentResult> {
  try {
    return await send(requests, body, holdMs);
  } catch (refusal) {
    if (!isForeign(refusal) || refusal.status !== CONTENT_TOO_LARGE) throw refusal;
    return sendParts(requests, body, holdMs).catch((thrown: unknown) => {
      throw refusesParts(thrown) ? refusal : thrown;
    });
  }
}

/** Nodes up to release 454d930a answer without `current` and `impact`. */
async function send(
  requests: Pick<Requests, 'send'>,
  body: object,
  holdMs: number,
): Promise<DeploymentResult> {
  const answer = await requests.send<DeploymentResult>({ path, body, holdMs });
  return { ...answer, current: answer.current ?? answer.version, impact: answer.impact ?? [] };
}

async function sendParts(
  requests: Pick<Requests, 'send'>,
  { code, files, ...request }: Upload,
  holdMs: number,
): Promise<DeploymentResult> {
  const whole = Buffer.from(JSON.stringify({ code, files })).toString('base64');
  const hash = createHash('sha256').update(whole).digest('hex');
  const count = Math.ceil(whole.length / DEPLOYMENT_PART_LENGTH);
  for (let index = 0; ; index++) {
    const text = whole.slice(index * DEPLOYMENT_PART_LENGTH, (index + 1) * DEPLOYMENT_PART_LENGTH);
    const part = { hash, count, index, text };
    try {
      return await send(requests, { ...request, part }, holdMs);
    } catch (thrown) {
      if (index === count - 1 || !isNotDeployed(thrown)) throw thrown;
    }
  }
}

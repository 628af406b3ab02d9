/** Deploys the workflows and actors of an application. The code is sent only if the cluster lacks its version. */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { BuildSettings, BuiltDeployment, DeploymentResult } from '../../contracts/index.ts';
import { invalidArgument, SkeinHttpError } from '../client/http-error.ts';
import { BundlerProcess } from './bundler-process.ts';
import type { Requests } from './requests.ts';
import { isNotDeployed, uploadDeployment } from './upload.ts';

export interface DeployOptions extends BuildSettings {
  /** A folder, the file that `skein workflows pack` has built from one, or that file's JSON. */
  readonly workflows: string | URL | object;
  /** Default: the name in the package.json that is nearest to the folder. */
  readonly name?: string | undefined;
  readonly share?: number | undefined;
}

export interface Deployed extends DeploymentResult {
  /** Deploys again, after a start has failed with DEPLOYMENT_NOT_FOUND. Concurrent calls share one upload. */
  redeploy(): Promise<Deployed>;
}

const EXPECTED = 'a folder, or a deployment that `skein workflows pack` has built';
/** The node evaluates an upload, and stores it, before it answers. */
const UPLOAD_MS = 30_000;

/** Resolves once every node can start the version. Rejects with a `SkeinHttpError`. */
export async function deploy(
  requests: Pick<Requests, 'send'>,
  options: DeployOptions,
): Promise<Deployed> {
  const { workflows: given } = options;
  const path = given instanceof URL ? fileURLToPath(given) : given;
  if (path === '') throw invalidArgument('workflows', 'an empty path', EXPECTED);
  const workflows = typeof path === 'string' ? resolve(path) : path;

  async function upload(keepsCurrent: boolean): Promise<Deployed> {
    const source = await open(workflows, { reuseContext: options.reuseContext });
    try {
      const { name, version, reuseContext } = await source.scan();
      const request = {
        name: options.name ?? name,
        version,
        keepsCurrent,
        share: keepsCurrent ? undefined : options.share,
        // Nodes up to release 454d930a refuse the field, so it is left out unless one side has the setting.
        reuseContext:
          reuseContext || options.reuseContext ? (options.reuseContext ?? true) : undefined,
      };
      const summary = await uploadDeployment(requests, request, UPLOAD_MS).catch(
        async (thrown: unknown) => {
          if (!isNotDeployed(thrown)) throw thrown;
          const { code } = await source.build();
          return uploadDeployment(requests, { ...request, code }, UPLOAD_MS);
        },
      );
      return { ...summary, redeploy };
    } finally {
      await source.close();
    }
  }

  let again: Promise<Deployed> | undefined;
  function redeploy(): Promise<Deployed> {
    again ??= upload(true).finally(() => {
      again = undefined;
    });
    return again;
  }
  return upload(false);
}

async function open(
  given: string | object,
  settings: BuildSettings,
): Promise<Pick<BundlerProcess, 'scan' | 'build' | 'close'>> {
  if (typeof given === 'string' && !given.endsWith('.json'))
    return new BundlerProcess(given, settings);
  const built = builtIn(typeof given === 'string' ? await readJson(given) : given);
  return { scan: async () => built, build: async () => built, close: async () => undefined };
}

async function readJson(file: string): Promise<unknown> {
  try {
    return JSON.parse((await readFile(file, 'utf8')).replace(/^\uFEFF/, ''));
  } catch (thrown) {
    const detail = `cannot read ${file}: ${(thrown as Error).message}`;
    throw new SkeinHttpError({ code: 'FILE_UNREADABLE', status: 400, detail, retryable: false });
  }
}

/** A dynamic import of the file has its JSON as the default export. */
function builtIn(value: unknown): BuiltDeployment {
  const fields = (value ?? {}) as Readonly<Record<string, unknown>>;
  const { name, version, code, reuseContext } = (fields.default ?? fields) as typeof fields;
  if (typeof name === 'string' && typeof version === 'string' && typeof code === 'string')
    return { name, version, code, ...(reuseContext === true && { reuseContext }) };
  throw invalidArgument('workflows', 'a value without name, version and code', EXPECTED);
}

/** Reads the code that a command deploys or checks. */
import { readFile } from 'node:fs/promises';
import {
  type BuildSettings,
  type BuiltDeployment,
  failure,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { printNote } from '../shared/output.ts';

/** Builds a folder, or reads a packed file. `argument` names the source in an error. A packed file has its own settings. */
export const builtDeployment = (
  source: string,
  argument: string,
  settings: BuildSettings = {},
): Promise<Result<BuiltDeployment>> =>
  source.endsWith('.json') ? readPacked(source, argument) : build(source, settings);

async function build(folder: string, settings: BuildSettings): Promise<Result<BuiltDeployment>> {
  const { scanDeployment } = await import('../../skills/index.ts');
  const scanned = await scanDeployment(folder, settings);
  return scanned.ok ? scanned.value.build({ onProgress: printNote }) : scanned;
}

async function readPacked(file: string, argument: string): Promise<Result<BuiltDeployment>> {
  try {
    const { name, version, code, reuseContext } = JSON.parse(await readFile(file, 'utf8'));
    return [name, version, code].every((each) => typeof each === 'string')
      ? success({ name, version, code, ...(reuseContext === true && { reuseContext }) })
      : failure('ARGUMENT_INVALID', {
          argument,
          found: file,
          expected: 'a folder, or a file that `skein workflows pack` has written',
        });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

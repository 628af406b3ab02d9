/** The entry point of a worker thread of `skein sim --scenario --jobs`. Each call runs one seed. */
import { type Result, valueIn } from '../../contracts/index.ts';
import {
  type PreparedScenario,
  prepareScenario,
  runSeed,
  type SeedOptions,
  type SeedOutcome,
} from '../../entry/test-kit/scenarios/index.ts';
import { loadScenario, orScenarioError } from './scenario-file.ts';

export interface SeedTask {
  readonly file: string;
  readonly options: SeedOptions;
}

let prepared: PreparedScenario | undefined;

export default ({ file, options }: SeedTask): Promise<Result<SeedOutcome>> =>
  orScenarioError(file, async () => {
    prepared ??= await prepareScenario(valueIn(await loadScenario(file)));
    return runSeed(prepared, options);
  });

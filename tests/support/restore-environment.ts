/** Loaded before each test file. Files share their worker, so none may leave its variables or its directory to the next. */
import { afterAll, vi } from 'vitest';

const [variables, directory] = [{ ...process.env }, process.cwd()];

afterAll(() => {
  vi.unstubAllEnvs();
  for (const name of Object.keys(process.env)) if (!(name in variables)) delete process.env[name];
  Object.assign(process.env, variables);
  process.chdir(directory);
});

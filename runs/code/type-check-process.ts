/** The parser process of `checkTypes`. It writes a project into its scratch folder, and runs `tsc` there. */
import { writeFileSync } from 'node:fs';
import { runProgram } from '../../host/run-program.ts';
import { serveJobs } from '../../host/serve-jobs.ts';

export interface CompilerJob {
  readonly compiler: string;
  /** The texts of the project, by file name. */
  readonly files: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

serveJobs<CompilerJob>(async ({ compiler, files, timeoutMs }) => {
  for (const [name, text] of Object.entries(files)) writeFileSync(name, text);
  // The node has given this process the flags that Node needs in its confinement.
  const args = [...process.execArgv, compiler, '-p', '.', '--pretty', 'false'];
  return JSON.stringify(await runProgram({ file: process.execPath, args, cwd: '.', timeoutMs }));
});

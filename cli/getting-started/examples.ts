/** `skein examples`. Node does not run TypeScript below `node_modules`, so the examples run from a copy. */
import fs from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder, packageFile, runAttached } from '../../host/index.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  reportError,
  wrap,
} from '../shared/output.ts';

const EXAMPLES = packageFile('examples');
const load = createRequire(packageFile('package.json'));

/** Some examples use zod. Skein does not, but its MCP library does, so every installation has a copy. */
const zodFolder = (): string =>
  dirname(createRequire(load.resolve('@modelcontextprotocol/server')).resolve('zod/package.json'));

const programs = (): readonly string[] => fs.globSync('[0-9]*.ts', { cwd: EXAMPLES }).sort();

/** Returns the comment that the program starts with. */
function summaryOf(file: string): string {
  const [comment = ''] = /^(\/\/ .*\n)+/.exec(fs.readFileSync(join(EXAMPLES, file), 'utf8')) ?? [];
  return comment.replaceAll(/\n?\/\/ /g, ' ').trim();
}

export async function listCommand({ json }: GlobalOptions): Promise<number> {
  const examples = programs().map((file) => ({ file, summary: summaryOf(file) }));
  if (json) printJson({ examples });
  else {
    for (const { file, summary } of examples) printLine(`${bold(file)}\n${wrap(summary, 2)}`);
    printLine(
      '\nRun one with `skein examples run 03`, or get them all with `skein examples copy`.',
    );
  }
  return 0;
}

export async function runCommand(name: string, { json }: GlobalOptions): Promise<number> {
  const wanted = basename(name, '.ts').padStart(2, '0');
  const file = programs().find((each) => each === `${wanted}.ts` || each.startsWith(`${wanted}-`));
  if (file === undefined) {
    const expected = 'a number or a file name that `skein examples` lists';
    const { error } = failure('ARGUMENT_INVALID', { argument: 'example', found: name, expected });
    return reportError(error, json);
  }
  using work = fs.mkdtempDisposableSync(join(tmpdir(), 'skein-example-'));
  const copied = copyExamples(work.path);
  if (!copied.ok) return reportError(copied.error, json);
  makeFolder(join(work.path, 'node_modules'));
  for (const [name, folder] of Object.entries({ skein: packageFile(''), zod: zodFolder() }))
    fs.symlinkSync(folder, join(work.path, 'node_modules', name));
  const isCheckout = fs.existsSync(packageFile('entry/index.ts'));
  const flags = [...process.execArgv, ...(isCheckout ? ['--conditions=skein-source'] : [])];
  const exitCode = await runAttached({ args: [...flags, file], cwd: work.path, isQuiet: json });
  if (json) printJson({ ok: exitCode === 0, file });
  return exitCode;
}

export async function copyCommand(named: string, { json }: GlobalOptions): Promise<number> {
  const folder = resolve(named);
  const copied = copyExamples(folder);
  if (!copied.ok) return reportError(copied.error, json);
  if (json) printJson({ folder });
  else {
    printLine(`${green('copied')} the examples to ${folder}\nNext steps:`);
    printLine('  npm install zod    # some examples use it');
    printLine(`  node ${join(named, programs()[0] ?? '')}`);
    printLine(`  npx skein run ${join(named, 'plans/hello.yaml')}`);
  }
  return 0;
}

/** Fails with FILE_UNWRITABLE, and never overwrites a file. */
function copyExamples(folder: string): Result<void> {
  let isOurs = false;
  try {
    if (!makeFolder(folder, 0o777) && fs.readdirSync(folder).length > 0)
      return failure('FILE_UNWRITABLE', { file: folder, reason: 'the folder is not empty' });
    isOurs = true;
    fs.cpSync(EXAMPLES, folder, { recursive: true });
    // The examples are ES modules, whatever the project around them is.
    const { zod } = load('./package.json').devDependencies;
    const manifest = { private: true, type: 'module', dependencies: { zod } };
    fs.writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
    return success(undefined);
  } catch (thrown) {
    // The next attempt needs an empty folder.
    for (const entry of isOurs ? fs.readdirSync(folder) : [])
      fs.rmSync(join(folder, entry), { recursive: true, force: true });
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}

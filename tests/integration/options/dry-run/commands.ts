/** The process that executes command lines with stand-ins for their jobs, and reports what each one did. */
import { replaceDeclarations } from './replace-declarations.ts';
import { handovers, STAND_INS } from './stand-ins.ts';

export interface DryRunRequest {
  readonly words: readonly string[];
  readonly cwd: string;
}

export interface DryRunReport {
  readonly code: number;
  readonly output: string;
  /** The JSON of what reached the stand-ins, and of the changes that a running node was asked for. */
  readonly handedOver: string;
}

await replaceDeclarations(STAND_INS);
const { runCommandLine } = await import('../../../../cli/main.ts');
const { watchChanges } = await import('../effects.ts');
const watch = Object.assign(watchChanges(), { isBlocking: true });

let output = '';
for (const stream of [process.stdout, process.stderr])
  stream.write = (text): boolean => {
    output += text;
    return true;
  };

const withCollections = (_key: string, value: unknown): unknown =>
  value instanceof Map || value instanceof Set ? [...value] : value;

process.setMaxListeners(0);
process.on('disconnect', () => process.exit());
process.on('message', async ({ words, cwd }: DryRunRequest) => {
  process.chdir(cwd);
  output = '';
  handovers.length = 0;
  watch.changes = [];
  const code = (await runCommandLine(words)) ?? 0;
  const handedOver = JSON.stringify([handovers, watch.changes], withCollections);
  process.send({ code, output, handedOver } satisfies DryRunReport);
});

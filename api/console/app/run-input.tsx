/** The input of a run. Submitted code is shown as numbered lines, apart from its own input. */
import type { RunView } from 'skein/client';
import { json } from './session.ts';

const LINE_BREAK = /\r\n|[\n\r\u2028\u2029]/;

export function RunInput({ run }: { readonly run: RunView }) {
  const { source, ...rest } = Object(run.input);
  const isCode = run.workflow && run.plan === 'run_code' && typeof source === 'string';
  const lines = isCode ? source.trimEnd().split(LINE_BREAK) : [];
  return (
    <>
      {isCode && (
        <section class="card">
          <h2>Source</h2>
          <pre>{lines.map((line, at) => `${String(at + 1).padStart(3)}  ${line}`).join('\n')}</pre>
        </section>
      )}
      <section class="card">
        <h2>Input</h2>
        <pre>{json(isCode ? rest : run.input)}</pre>
      </section>
    </>
  );
}

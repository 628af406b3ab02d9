// An agent recalls facts from earlier runs, and forgets a fact when a newer one contradicts it,
// even in different words.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from 'skein';
import { startModelServer } from 'skein/testing';
import { clerk } from './agents/stand-in.mjs';

const file = fileURLToPath(new URL('./agents/clerk.yaml', import.meta.url));
const text = await readFile(file, 'utf8');

const model = await startModelServer(clerk);
const small = { url: model.url, privateAddresses: true };
const node = await startNode({ dataDir: 'memory', effects: { llm: { small } } });
assert(node.ok, node.ok ? '' : node.error.message);

let answer: unknown;
for (const said of [
  'Our pallets are delivered to gate 3.',
  'Gate 3 has been bricked up: lorries unload in Mill Lane.',
  'Where do I send the pallets?',
]) {
  const outcome = await node.value.execute({
    target: { kind: 'plan-text', text, file },
    input: { said },
  });
  assert(outcome.ok, outcome.ok ? '' : outcome.error.message);
  answer = outcome.value;
  console.log(`> ${said}\n${answer}`);
}
await node.value.close();
await model.close();

assert.equal(answer, 'As far as I know: Gate 3 has been bricked up: lorries unload in Mill Lane.');

// An agent is a plan step with tools. The model chooses the tool calls, sandboxed skills execute
// them, and a user approves the letter before it is sent.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from 'skein';
import { startModelServer } from 'skein/testing';
import { onboard } from './agents/stand-in.mjs';

const place = (path: string): string => fileURLToPath(new URL(`./agents/${path}`, import.meta.url));
const file = place('onboarding.yaml');
const files = ['documents/registration.docx', 'documents/letter.txt'].map(place);

// The mock model serves the same HTTP API as a real provider, so only this URL changes in
// production.
const model = await startModelServer(onboard);
const small = { url: model.url, privateAddresses: true };
const node = await startNode({
  dataDir: 'memory',
  effects: { llm: { small }, notify: { customers: { log: true } } },
});
assert(node.ok, node.ok ? '' : node.error.message);

const target = { kind: 'plan-text', text: await readFile(file, 'utf8'), file } as const;
let run = '';
const outcome = await node.value.execute({ target, input: { files } }, (event) => {
  if (event.type === 'run.started') run = event.runId;
  if (event.type === 'attempt.succeeded') console.log(`${event.step}: ${event.skill}`);
  if (event.type !== 'step.paused') return;
  console.log('ada approves the letter');
  void node.value.runs.signal(run, 'letter', { by: 'ada', value: 'send' });
});
await node.value.close();
await model.close();

assert(outcome.ok, outcome.ok ? '' : outcome.error.message);
assert.deepEqual(outcome.value, {
  account: 'A-1001',
  subject: 'Welcome, Analytical Engines Ltd',
  letter: 'Welcome! Your account is A-1001. We still need your tax number.',
});
console.log(outcome.value);

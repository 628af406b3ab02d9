// An agent calls a skill for its arithmetic instead of guessing. The run is durable, so its report
// is sent even if the node crashes.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from 'skein';
import { startModelServer } from 'skein/testing';
import { report } from './agents/stand-in.mjs';

const place = (path: string): string => fileURLToPath(new URL(`./agents/${path}`, import.meta.url));
const file = place('weekly-report.yaml');

const model = await startModelServer(report);
const small = { url: model.url, privateAddresses: true };
const node = await startNode({
  dataDir: 'memory',
  effects: { llm: { small }, notify: { team: { log: true } } },
});
assert(node.ok, node.ok ? '' : node.error.message);

const target = { kind: 'plan-text', text: await readFile(file, 'utf8'), file } as const;
const input = { files: [place('figures/sales.csv')] };
const outcome = await node.value.execute({ target, input });
await node.value.close();
await model.close();

assert(outcome.ok, outcome.ok ? '' : outcome.error.message);
assert.match(String(outcome.value), /^Total sales: 766\.\n- south: 385\.5\n/);
console.log(outcome.value);

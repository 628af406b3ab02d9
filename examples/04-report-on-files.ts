// A plan fans out over files, verifies each chunk by re-executing it, and merges the results into
// one report.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from 'skein';

const beside = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const file = beside('plans/report.yaml');
const files = ['agents/documents/letter.txt', 'orders/schema.sql', 'python/wire.py'].map(beside);

const node = await startNode({ dataDir: 'memory' });
assert(node.ok, node.ok ? '' : node.error.message);
const target = { kind: 'plan-text', text: await readFile(file, 'utf8'), file } as const;
const outcome = await node.value.execute({ target, input: { files } });
await node.value.close();

assert(outcome.ok, outcome.ok ? '' : outcome.error.message);
const report = String(outcome.value);
for (const name of ['letter.txt', 'schema.sql', 'wire.py']) assert(report.includes(`| ${name} |`));
console.log(report);

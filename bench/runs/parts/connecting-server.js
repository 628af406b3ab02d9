/**
 * Prints the resident bytes that `connect` adds to an HTTP server. This file is JavaScript, because
 * stripping types would load a compiler into the baseline.
 */
import { createServer } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

const SETTLE_MS = 2_000;
const [entry, options] = process.argv.slice(2);
const server = createServer().listen(0, '127.0.0.1');
await delay(SETTLE_MS);
const before = process.memoryUsage.rss();

const { connect } = await import(entry);
const app = await connect({ ...JSON.parse(options), tools: { greet: () => 'Hello' } });
for (let runs = 0; runs < 10; runs++) await (await app.start('bench', {})).result();
await delay(SETTLE_MS);
process.stdout.write(`${process.memoryUsage.rss() - before}\n`);
await app.close();
server.close();

/** A program that handles SIGTERM as `next start` does. Its tool and its HTTP requests finish when the parent says so. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from '../../../entry/app.ts';

const { options, hasHandler } = JSON.parse(process.argv[2]);
const report = (message: unknown): void => void process.send(message);
const server = createServer((_, response) => {
  response.flushHeaders();
  process.once('message', () => response.end('answered'));
}).listen(0, '127.0.0.1');
if (hasHandler)
  process.on('SIGTERM', () =>
    server.close(() => {
      process.exit(143);
      report('exiting');
    }),
  );

async function charge(): Promise<string> {
  report('charging');
  await once(process, 'message');
  return 'charged';
}
const app = await connect({ ...options, tools: { charge } });
report({ port: server.address().port });
await app.start('checkout', null, { id: 'order' });

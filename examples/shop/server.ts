/** One replica of the shop. It keeps no state, so any number can run, and any can be killed. */
import { serve } from '@hono/node-server';
import { connect } from 'skein/app';
import { createTables, db } from './database.ts';
import { connection } from './merchants/tools.ts';
import { routesOf, type Workflows } from './routes.ts';
import { tools } from './tools.ts';

const { SKEIN_URL, SKEIN_API_KEY, HOST = '127.0.0.1', PORT = '3000' } = process.env;

await createTables();
const app = await connect<Workflows>({
  ...(SKEIN_URL ? { url: SKEIN_URL.split(','), key: SKEIN_API_KEY } : { dataDir: '.skein' }),
  name: 'shop',
  tools,
  workflows: new URL('./workflows', import.meta.url),
});
connection.resolve(app);
const server = serve(
  { fetch: routesOf(app).fetch, hostname: HOST, port: Number(PORT) },
  ({ port }) => console.log(`the shop is open at http://${HOST}:${port}`),
);

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, async () => {
    server.close();
    await app.close();
    await db.end();
  });

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { SkeinClient } from 'skein/client';

const nodes = process.argv.slice(2);
const skein = new SkeinClient({ url: nodes, key: readFileSync('chat.key', 'utf8').trim() });
const page = readFileSync(new URL('index.html', import.meta.url));
const port = Number(process.env.PORT);

createServer(async ({ url }, response) => {
  if (url === '/nodes') return response.end(JSON.stringify(nodes));
  if (url !== '/token') return response.setHeader('content-type', 'text/html').end(page);
  // A real application checks here that its user may enter this room.
  const created = await skein.createToken('room', 'lobby').catch(console.error);
  return created ? response.end(created.token) : response.destroy();
}).listen(port, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${port}/?name=Ada`));

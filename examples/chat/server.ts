import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'skein/app';
import type room from './actors/room.ts';

const nodes = process.argv.slice(2);
const key = readFileSync('chat.key', 'utf8').trim();
const app = await connect({ url: nodes, key, workflows: new URL('actors', import.meta.url) });
const lobby = app.actor<typeof room>('room', 'lobby');
const page = readFileSync(new URL('index.html', import.meta.url));
const port = Number(process.env.PORT);

createServer(async (request, response) => {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost');
  if (pathname === '/nodes') return response.end(JSON.stringify(nodes));
  if (pathname !== '/token') return response.setHeader('content-type', 'text/html').end(page);
  // A real application takes the name from its login, and checks that the user may enter this room.
  const identity = { name: searchParams.get('name') ?? 'Guest' };
  const created = await lobby.createToken({ identity }).catch(console.error);
  return created ? response.end(created.token) : response.destroy();
}).listen(port, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${port}/?name=Ada`));

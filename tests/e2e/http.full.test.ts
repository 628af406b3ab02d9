/**
 * The HTTP API as a process: certificate renewal, and idempotent runs that survive killing the
 * server and the node.
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { freePort } from '../support/ports.ts';
import { dataDir, skein, startSkein, startSkeinUp } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(() => data.remove());

it('serves a renewed certificate without a restart', async () => {
  const fixture = (name: string) =>
    fileURLToPath(new URL(`../fixtures/tls/${name}.pem`, import.meta.url));
  const [cert, key] = [join(data.path, 'cert.pem'), fixture('key')];
  copyFileSync(fixture('cert'), cert);
  const place = ['serve', '--port', '0', '--json', '--tls-cert', cert, '--tls-key', key];
  const gateway = startSkein(place, data.path);
  const readyLine = await new Promise<string>((onText) =>
    gateway.stdout?.once('data', (text) => onText(`${text}`)),
  );
  const port = Number(new URL(JSON.parse(readyLine).ready.url).port);
  const shown = () =>
    new Promise((resolve) => {
      const socket = connect({ port, rejectUnauthorized: false }, () => {
        resolve(socket.getPeerCertificate().subject.CN);
        socket.destroy();
      });
    });
  expect(await shown()).toBe('localhost');
  const warning = new Promise<string>((onText) =>
    gateway.stderr?.on(
      'data',
      (text) => /previous certificate/.test(`${text}`) && onText(`${text}`),
    ),
  );
  writeFileSync(cert, 'half a cert');
  expect(await warning).toContain('keeping the previous certificate');
  expect(await shown()).toBe('localhost');
  copyFileSync(fixture('renewed-cert'), cert);
  await until('the certificate is renewed', async () => (await shown()) === 'renewed.test');
  gateway.kill('SIGINT');
});

it('resumes a run after the node is killed, and honours idempotency keys across two servers', async () => {
  const port = await freePort();
  const { stdout } = await skein(['keys', 'create', 'shop'], data.path);
  const headers = { authorization: `Bearer ${stdout.trim()}`, 'idempotency-key': 'order-1' };
  const ask = async (path: string, more: RequestInit = {}) => {
    const url = `http://127.0.0.1:${port}${path}`;
    const answer = await fetch(url, { headers, ...more }).catch(() => undefined);
    return answer?.ok ? ((await answer.json()) as Record<string, unknown>) : undefined;
  };
  const steps = [
    { id: 'greet', skill: 'hello', input: { name: 'Ada' } },
    { id: 'go', skill: 'signal', input: { name: 'go' }, needs: ['greet'] },
  ];
  const body = JSON.stringify({ plan: { plan: 'order', steps } });
  const start = () => ask('/v1/runs', { method: 'POST', body });
  const up = ['--http-port', String(port), '--threads', '1'];
  const first = await startSkeinUp(data.path, up);
  const started = await until('the run has started', start);
  await until(
    'the run is waiting',
    async () => (await ask(`/v1/runs/${started.id}`))?.state === 'waiting',
  );

  first.up.kill('SIGKILL');
  await first.ended;
  const second = await startSkeinUp(data.path, up);
  expect(await until('the idempotency key finds the run', start)).toMatchObject({
    id: started.id,
  });
  const send = { method: 'POST', body: '{"name":"go","value":7}' };
  await until('the signal is accepted', () => ask(`/v1/runs/${started.id}/signal`, send));
  const finished = await until('the run has succeeded', async () => {
    const run = await ask(`/v1/runs/${started.id}`);
    return run?.state === 'succeeded' && run;
  });
  expect(finished).toMatchObject({ output: 7 });

  // A second HTTP server runs next to the node's own.
  const other = startSkein(['serve', '--port', '0', '--json'], data.path);
  const readyLine = await new Promise<string>((onText) =>
    other.stdout?.once('data', (text) => onText(`${text}`)),
  );
  const { url } = JSON.parse(readyLine).ready;
  const list = await (await fetch(`${url}/v1/runs`, { headers })).json();
  expect(list).toMatchObject({ runs: [{ id: started.id }], next: null });
  const race = await Promise.all(
    Array.from({ length: 12 }, async (_, at) => {
      const name = `P${at % 3}`;
      const gateway = at % 2 ? url : `http://127.0.0.1:${port}`;
      const requestBody = JSON.stringify({ skill: 'hello', input: { name } });
      const own = { ...headers, 'idempotency-key': 'race' };
      const init = { method: 'POST', headers: own, body: requestBody };
      const answer = await fetch(`${gateway}/v1/runs?waitMs=60000`, init);
      return { name, told: (await answer.json()) as { readonly output?: unknown } };
    }),
  );
  const [winner, ...more] = new Set(race.flatMap(({ name, told }) => (told.output ? name : [])));
  expect(more).toEqual([]);
  for (const { name, told } of race)
    expect(told).toMatchObject(
      name === winner
        ? { output: { greeting: `Hello, ${name}!` } }
        : { code: 'IDEMPOTENCY_KEY_REUSED' },
    );
  other.kill('SIGINT');
  second.up.kill('SIGINT');
  await second.ended;
});

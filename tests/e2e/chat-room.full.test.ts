/** Follows the chat tutorial with two Chromium windows, through a killed owner, a reload and a deploy. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { moduleKey } from '../../actors/index.ts';
import { ControlClient } from '../../api/control/client.ts';
import { partitionOf } from '../../cluster/partitions/partition-keys.ts';
import { place } from '../../cluster/placement/rendezvous.ts';
import { unpackValue } from '../../contracts/index.ts';
import type { ActiveActor, NodeStatus } from '../../runtime/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { root } from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { followPage, type Running } from '../support/tutorial.ts';
import { until } from '../support/until.ts';
import { openBrowser, withChromium } from '../support/with-chromium.ts';
import { withNats } from '../support/with-nats.ts';

const NODES = ['n1', 'n2', 'n3'];
const HTTP_PORTS = ['7421', '7422', '7423'];
const ACTOR_PARTITIONS = 32;
const ROUNDS = 7;
const KILL_ROUND = 3;

interface ChatWindow {
  readonly name: string;
  readonly page: Page;
  /** The ports to which it has opened WebSockets, in order. */
  readonly ports: string[];
  /** Each list of the people who are present that it has received. */
  readonly presence: string[];
}

async function openWindow(browser: Browser, port: string, name: string, node: number) {
  const page = await browser.newPage();
  const window: ChatWindow = { name, page, ports: [], presence: [] };
  page.on('websocket', (socket) => {
    window.ports.push(new URL(socket.url()).port);
    socket.on('framereceived', (frame) => {
      const { type, payload } = JSON.parse(String(frame.payload));
      if (type === 'present') window.presence.push([...unpackValue(payload).values()].join());
    });
  });
  await page.goto(`http://127.0.0.1:${port}/?name=${name}&node=${node + 1}`);
  await until(`${name} is present`, () => window.presence.length > 0);
  return window;
}

const shows = ({ page }: ChatWindow, selector: string, text: string) =>
  expect.poll(() => page.textContent(selector), { timeout: 60_000 }).toBe(text);

const linesOf = ({ page }: ChatWindow) => page.locator('li').allTextContents();

async function write({ page, name }: ChatWindow, text: string): Promise<string> {
  await page.fill('input', text);
  await page.press('input', 'Enter');
  return `${name}: ${text}`;
}

function assignedNodeOfRoom(nodes: readonly string[]): number {
  const partition = partitionOf(moduleKey('default', 'lobby'), ACTOR_PARTITIONS);
  const candidates = nodes.map((node) => ({ node, weight: 1, labels: {} }));
  return nodes.indexOf(place(`room/${partition}`, candidates)[0].node);
}

async function chat(browser: Browser, { directory, ports }: Running): Promise<void> {
  const controls = NODES.map((name) => new ControlClient(join(directory, name)));
  const statuses = () =>
    Promise.all(controls.map(async (each) => valueIn(await each.get<NodeStatus>('/v1/status'))));
  const message = { skill: 'room', key: 'lobby', type: 'recent', timeoutMs: 30_000 };
  const ownerOfRoom = async (): Promise<number> => {
    valueIn(await (controls[0] as ControlClient).post('/v1/actors', message));
    const active = await Promise.all(controls.map((each) => each.get<ActiveActor[]>('/v1/actors')));
    return active.findIndex((each) => valueIn(each).length > 0);
  };
  // The room may start on an earlier node, and moves some seconds after its assigned node has joined.
  const owner = assignedNodeOfRoom((await statuses()).map(({ node }) => node));
  await until('the room is on its node', async () => (await ownerOfRoom()) === owner, 60_000);
  // Ada's node dies with the room. She moves to the next, so the two never share a node.
  const [next, third] = [(owner + 1) % 3, (owner + 2) % 3];
  const ada = await openWindow(browser, ports['8080'] ?? '', 'Ada', owner);
  const grace = await openWindow(browser, ports['8080'] ?? '', 'Grace', third);
  const windows = [ada, grace];
  for (const window of windows) await shows(window, '#present', 'Here: Ada, Grace');
  await grace.page.fill('input', 'h');
  await shows(ada, '#typing', 'Grace is typing…');
  expect(await grace.page.textContent('#typing')).toBe('');
  const allShow = (count: number) =>
    until(`both windows show ${count} messages`, async () =>
      (await Promise.all(windows.map(linesOf))).every((lines) => lines.length >= count),
    );
  const sent = [await write(ada, 'hello')];
  await allShow(1);
  expect(await ownerOfRoom()).toBe(owner);
  const { pid } = (await statuses())[owner] as NodeStatus;

  for (let round = 1; round <= ROUNDS; round++) {
    sent.push(...(await Promise.all(windows.map((each) => write(each, `message ${round}`)))));
    if (round === KILL_ROUND) process.kill(pid, 'SIGKILL');
  }
  await allShow(sent.length);
  // A doubled message would come before this one.
  sent.push(await write(grace, 'bye'));
  await until('both windows show the last message', async () =>
    (await Promise.all(windows.map(linesOf))).every((lines) => lines.includes('Grace: bye')),
  );

  const lines = await linesOf(ada);
  const byAuthor = (all: readonly string[]) =>
    Object.groupBy(all, (line) => line.split(':')[0] ?? '');
  expect(byAuthor(lines)).toEqual(byAuthor(sent));
  expect(await linesOf(grace)).toEqual(lines);
  for (const { page } of windows) expect(await page.textContent('[role=alert]')).toBe('');
  const portOf = (node: number) => ports[HTTP_PORTS[node] ?? ''];
  expect([ada.ports[0], grace.ports[0]]).toEqual([portOf(owner), portOf(third)]);
  expect([portOf(next), portOf(third)]).toContain(ada.ports.at(-1));
  expect([ada.presence, grace.presence]).toEqual([['Ada', 'Ada,Grace'], ['Ada,Grace']]);
  // A reloaded window reads the same messages from the room's storage.
  await ada.page.reload();
  await allShow(lines.length);
  expect(await linesOf(ada)).toEqual(lines);
  for (const window of windows) await shows(window, '#present', 'Here: Grace, Ada');

  const sockets = windows.map((each) => each.ports.length);
  await deployShouting(directory, [portOf(next), portOf(third)]);
  await until('the room shouts', async () => {
    await write(grace, 'louder');
    return (await linesOf(ada)).includes('Grace: LOUDER');
  });
  expect(windows.map((each) => each.ports.length)).toEqual(sockets);
  await ada.page.close();
  await shows(grace, '#present', 'Here: Grace');
}

/** Makes the change that the tutorial describes, and starts another server. */
async function deployShouting(directory: string, nodePorts: readonly unknown[]): Promise<void> {
  const file = join(directory, 'chat/actors/room.ts');
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace(', text };', ', text: text.toUpperCase() };'),
  );
  const urls = nodePorts.map((port) => `http://127.0.0.1:${port}`);
  const options = { cwd: directory, env: { ...process.env, PORT: '0' } };
  const server = spawn(join(directory, 'node'), ['chat/server.ts', ...urls], options);
  onTestFinished(() => void server.kill());
  await once(server.stdout, 'data');
}

withChromium('the chat tutorial', () => {
  it('has a room of at most 40 lines', () => {
    const room = readFileSync(join(root, 'examples/chat/actors/room.ts'), 'utf8');
    expect(room.trimEnd().split('\n').length).toBeLessThanOrEqual(40);
  });

  withNats.it(
    'keeps its messages and who is present through a killed owner, a reload and a deploy',
    { ...NIGHTLY, timeout: 360_000 },
    async () => {
      const browser = await openBrowser();
      try {
        await followPage('docs/tutorials/chat-room.md', {
          ports: ['4222', ...HTTP_PORTS],
          packages: ['zod'],
          atEnd: (running) => chat(browser, running),
        });
      } finally {
        await browser.close();
      }
    },
  );
});

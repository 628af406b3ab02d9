/** Follows the chat tutorial with two Chromium windows, and kills the room's owner while both write. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { moduleKey } from '../../actors/index.ts';
import { ControlClient } from '../../api/control/client.ts';
import { partitionOf } from '../../cluster/partitions/partition-keys.ts';
import { place } from '../../cluster/placement/rendezvous.ts';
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
  answered: number;
}

async function openWindow(browser: Browser, port: string, name: string, node: number) {
  const page = await browser.newPage();
  const window: ChatWindow = { name, page, ports: [], answered: 0 };
  page.on('websocket', (socket) => window.ports.push(new URL(socket.url()).port));
  page.on('response', (response) => {
    if (response.ok() && response.request().postData()?.includes('"say"')) window.answered++;
  });
  await page.goto(`http://127.0.0.1:${port}/?name=${name}&node=${node + 1}`);
  await until(`${name} has subscribed`, () => window.ports.length > 0);
  return window;
}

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
  const [ada, grace] = await Promise.all([
    openWindow(browser, ports['8080'] ?? '', 'Ada', owner),
    openWindow(browser, ports['8080'] ?? '', 'Grace', third),
  ]);
  const windows = [ada, grace];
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
  await until('every call is answered', () => ada.answered + grace.answered >= sent.length);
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
  // A reloaded window reads the same messages from the room's storage.
  await ada.page.reload();
  await allShow(lines.length);
  expect(await linesOf(ada)).toEqual(lines);
}

withChromium('the chat tutorial', () => {
  it('has a room of at most 30 lines', () => {
    const room = readFileSync(join(root, 'examples/chat/room.ts'), 'utf8');
    expect(room.trimEnd().split('\n').length).toBeLessThanOrEqual(30);
  });

  withNats.it(
    "loses and doubles no message when the room's owner is killed",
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

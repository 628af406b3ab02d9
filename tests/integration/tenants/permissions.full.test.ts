import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { resultOf, startCrm, startPlatform, workflowSource } from '../../support/tenants.ts';

const [crm, other] = [await startCrm(), await startCrm()];
const folder = mkdtempSync(join(tmpdir(), 'skein-secrets-'));
const secretsFile = join(folder, 'secrets.json');
const secretOf = (value) => ({ value, hosts: [crm.host], plain: true });
writeFileSync(secretsFile, JSON.stringify({ crm: secretOf('of-the-operator') }), { mode: 0o600 });
const tools = {
  tag: { isPublic: true, input: z.object({ label: z.string() }), run: (_, ctx) => ctx.tenant },
  refund: { isPublic: true, run: () => 'refunded' },
  internal: () => 'internal',
};
const platform = await startPlatform({ tools, node: { effects: { secretsFile } } });
afterAll(async () => {
  await platform.close();
  for (const service of [crm, other]) service.close();
  rmSync(folder, { recursive: true });
});

const http = { hosts: [crm.host, other.host] };
const SEND =
  "return (await fetch('http://' + input, { headers: { authorization: '{{secret.crm}}' } })).text();";
const files = {
  'send.ts': workflowSource('send', SEND, { capabilities: { http, secret: { names: ['crm'] } } }),
  'call.ts': workflowSource('call', "return ctx.call(input, { label: 'a' });"),
  'actor.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'sender', state: () => ({}), capabilities: ${JSON.stringify({ http })},
  methods: { send: async (_, input) => { ${SEND} } } });`,
};
const offers = { privateHosts: http.hosts, tools: ['tag', 'internal'] };
const acme = await platform.create('acme', { offers }, files);
const globex = await platform.create('globex', { offers: { privateHosts: [crm.host] } }, files);
const headers = { authorization: `Bearer ${(await acme.createKey('web')).key}` };
async function runScript(grants) {
  const body = JSON.stringify({ source: SEND, input: crm.host, grants, typeCheck: false });
  return (
    await fetch(`${platform.app.url}/v1/code?waitMs=30000`, { method: 'POST', headers, body })
  ).json();
}
const sent = () => crm.requests.splice(0).map(({ authorization }) => authorization);

describe("a tenant's secret", () => {
  it('reaches its hosts from workflows, actors and scripts, and never comes back', async () => {
    await acme.secrets.set('crm', secretOf('of-acme-1'));
    const echoes = [
      await resultOf(acme, 'send', crm.host),
      await acme.actor('sender', 'a').call.send(crm.host),
      await runScript({ http }),
    ];
    expect(sent()).toEqual(['of-acme-1', 'of-acme-1', 'of-acme-1']);
    expect(JSON.stringify([echoes, await acme.secrets.list(), await acme.status()])).not.toContain(
      'of-acme',
    );
    await expect(resultOf(acme, 'send', other.host)).rejects.toThrow('may not be sent to');
    expect(other.requests).toEqual([]);
  });

  it("is rotated at once, and neither another tenant's nor the operator's takes its place", async () => {
    await acme.secrets.set('crm', secretOf('of-acme-2'));
    await resultOf(acme, 'send', crm.host);
    await expect(resultOf(globex, 'send', crm.host)).rejects.toThrow('no secret of that name');
    await acme.secrets.delete('crm');
    await expect(resultOf(acme, 'send', crm.host)).rejects.toThrow('no secret of that name');
    expect(sent()).toEqual(['of-acme-2']);
  });

  it.each([
    ['crm', secretOf('hidden\nvalue')],
    ['crm', 'hidden-value'],
    ['crm', { value: 'hidden-value', hosts: ['https://localhost'] }],
    ['CRM KEY', secretOf('hidden-value')],
  ])('is not quoted when %s is refused as %j', async (name, secret) => {
    const error = await acme.secrets.set(name, secret).catch((thrown) => thrown);
    expect(error.code).toBe('ARGUMENT_INVALID');
    expect(error.message).not.toContain('hidden');
  });
});

describe('offers', () => {
  it('limit the tools and skills of workflows, plans and declarations', async () => {
    expect(await resultOf(acme, 'call', 'tag')).toBe('acme');
    expect(await resultOf(globex, 'call', 'refund')).toBe('refunded');
    for (const name of ['refund', 'hello', 'misspelt'])
      await expect(resultOf(acme, 'call', name)).rejects.toThrow('offered only tag, internal');
    await expect(resultOf(acme, 'call', 'internal')).rejects.toThrow('not public');
    await expect(resultOf(acme, 'hello', { name: 'Ada' })).rejects.toThrow('offers.tools');
    expect((await acme.declarations()).match(/\w+(?=\(input)/g)).toEqual(['tag']);
  });

  it('grant the memory of the listed agents', async () => {
    const body = "await ctx.memory.remember({ agent: input, text: 'Ada likes tea.' });";
    const options = { capabilities: { memory: { agents: ['clerk', 'other'] } } };
    const tenant = await platform.create(
      'initech',
      { offers: { agents: ['clerk'] } },
      { 'note.ts': workflowSource('note', body, options) },
    );
    await resultOf(tenant, 'note', 'clerk');
    await expect(resultOf(tenant, 'note', 'other')).rejects.toMatchObject({
      code: 'CAPABILITY_DENIED',
    });
  });

  it("open only the listed private hosts and the operator's listed secrets", async () => {
    await expect(resultOf(globex, 'send', other.host)).rejects.toThrow('private address');
    await globex.configure({ offers: { privateHosts: [crm.host], secrets: ['crm'] } });
    await resultOf(globex, 'send', crm.host);
    expect(sent()).toEqual(['of-the-operator']);
    const grants = { http: { ...http, privateHosts: http.hosts } };
    expect((await runScript(grants)).detail).toContain('privateHosts');
  });
});

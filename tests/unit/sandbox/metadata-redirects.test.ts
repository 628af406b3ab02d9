/** A redirect to a cloud metadata service is never followed. The resolver and the dialler are fakes, so nothing is sent. */
import { expect, it } from 'vitest';
import type { TenantId } from '../../../contracts/index.ts';
import type { HttpClient } from '../../../host/index.ts';
import { serveCall } from '../../../sandbox/capabilities/dispatch.ts';

const PUBLIC = '93.184.215.14';
const METADATA = '169.254.169.254';

it.each([METADATA, '[fd00:ec2::254]', 'metadata.google.internal'])(
  'a redirect to %s is returned to the skill, and is refused even where that host is granted',
  async (host) => {
    const location = `http://${host}/latest/meta-data`;
    const dialled: string[] = [];
    const http: HttpClient = {
      resolve: async (name) => [name === 'api.test' ? PUBLIC : METADATA],
      send: async ({ address }) => {
        dialled.push(address);
        return { kind: 'answered', status: 302, headers: { location }, body: '', bytes: 0 };
      },
    };
    const request = (url: string) =>
      serveCall(
        {
          name: 'http.request',
          args: [{ url, redirect: 'follow' }],
          tenant: 'acme' as TenantId,
          skill: 'orders',
          signal: new AbortController().signal,
          onEgress: () => undefined,
        },
        { http: { hosts: ['api.test', host], methods: ['GET'], privateAddresses: true } },
        { http },
      );
    // The sandbox follows a redirect by making the request in `next` as a call of its own.
    expect(await request('http://api.test/')).toMatchObject({
      value: { status: 302, headers: { location }, next: { request: { url: location } } },
    });
    expect(await request(location)).toMatchObject({
      error: { code: 'EGRESS_REFUSED', details: { reason: expect.stringContaining('reserved') } },
    });
    expect(dialled).toEqual([PUBLIC]);
  },
);

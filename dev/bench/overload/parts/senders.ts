/** Starts runs of one tenant, and resolves when they are accepted. */
import http from 'node:http';

export type Endpoint =
  | { readonly kind: 'skein'; readonly app: string; readonly url: string; readonly key: string }
  | { readonly kind: 'restate'; readonly port: number; readonly service: string };

/** The input of a run, which each of its steps returns with the next number. */
export interface Progress {
  readonly id: string;
  readonly step: number;
}

/** Skein's client bounds its connections too. */
const agent = new http.Agent({ keepAlive: true, maxSockets: 64 });

export async function senderFor(endpoint: Endpoint): Promise<(id: string) => Promise<unknown>> {
  if (endpoint.kind === 'skein') {
    const { connect }: typeof import('../../../../entry/app.ts') = await import(endpoint.app);
    const app = await connect({ url: endpoint.url, key: endpoint.key });
    return (id) => app.start('flow', { id, step: 0 }, { id });
  }
  const { port, service } = endpoint;
  const target = { host: '127.0.0.1', port, path: `/${service}/run/send`, method: 'POST', agent };
  return (id) =>
    new Promise((resolve, reject) => {
      const headers = { 'content-type': 'application/json', 'idempotency-key': id };
      http
        .request({ ...target, headers }, (response) => {
          const { statusCode = 500 } = response.resume();
          if (statusCode < 300) response.on('end', resolve);
          else reject(new Error(`Restate answered with status ${statusCode}`));
        })
        .on('error', reject)
        .end(JSON.stringify({ id, step: 0 }));
    });
}

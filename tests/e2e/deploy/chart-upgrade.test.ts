/** Helm upgrades a release on a mock of the Kubernetes API, which has only a StatefulSet. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { DATA_FORMAT, OLDEST_WRITABLE_FORMAT } from '../../../contracts/index.ts';
import { isInstalled } from '../../support/deployments.ts';
import { root } from '../../support/skein-command.ts';

const CHART = join(root, 'deploy/helm/skein');
const VALUES = 'image.repository=skein,nats.urlsSecret.secretName=nats,joinSecret.secretName=join';
const KINDS = {
  '/api/v1': 'Service',
  '/apis/apps/v1': 'StatefulSet',
  '/apis/policy/v1': 'PodDisruptionBudget',
};

function answerOf(path: string, live: object | undefined) {
  const group = (name) => ({ name, versions: [{ groupVersion: `${name}/v1`, version: 'v1' }] });
  const kind = KINDS[path];
  if (kind)
    return {
      groupVersion: path.replace(/^\/apis?\//, ''),
      resources: [{ name: `${kind.toLowerCase()}s`, kind, namespaced: true, verbs: ['get'] }],
    };
  return {
    '/version': { major: '1', minor: '33', gitVersion: 'v1.33.0' },
    '/api': { versions: ['v1'] },
    '/apis': { groups: [group('apps'), group('policy')] },
    '/apis/apps/v1/namespaces/shop/statefulsets/skein': live,
  }[path];
}

/** Resolves to Helm's error output, or to the manifests. */
async function upgrade(live: { format?: number; replicas: number } | undefined, replicas: number) {
  const annotations = live?.format && { 'skein/data-format': String(live.format) };
  const set = live && {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'skein', annotations },
    spec: { replicas: live.replicas },
  };
  await using server = createServer(({ url }, response) => {
    const body = answerOf(url.split('?')[0], set);
    response.writeHead(body ? 200 : 404, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const args = [
    ...['template', 'skein', CHART, '--namespace=shop', '--is-upgrade', '--dry-run=server'],
    `--kube-apiserver=http://127.0.0.1:${server.address().port}`,
    '--kubeconfig=/dev/null',
    '--kube-version=1.33.0',
    '--disable-openapi-validation',
    `--set=${VALUES},replicas=${replicas}`,
  ];
  return await new Promise((resolve) =>
    execFile('helm', args, (failed, stdout, stderr) => resolve(failed ? stderr : stdout)),
  );
}

it('the chart names the data formats of this release', () => {
  expect(parse(readFileSync(join(CHART, 'Chart.yaml'), 'utf8')).annotations).toEqual({
    'skein/data-format': String(DATA_FORMAT),
    'skein/oldest-writable-format': String(OLDEST_WRITABLE_FORMAT),
  });
});

describe.skipIf(!(await isInstalled('helm')))('helm upgrade', () => {
  it('refuses to roll pods of an incompatible release, and says how to stop them', async () => {
    expect(await upgrade({ replicas: 3 }, 3)).toMatch(/format 4.*replicas=0.*replicas=3/);
  });

  it.each([
    ['stops such pods', { replicas: 3 }, 0],
    ['starts once they are stopped', { replicas: 0 }, 3],
    ['rolls from a format that it can write', { format: OLDEST_WRITABLE_FORMAT, replicas: 3 }, 3],
    ['creates a missing StatefulSet', undefined, 3],
  ])('%s', async (_, live, replicas) => {
    const manifests = await upgrade(live, replicas);
    expect(manifests).toContain(`replicas: ${replicas}\n`);
    expect(manifests).toContain(`skein/data-format: "${DATA_FORMAT}"`);
  });
});

/** A real Kubernetes API server with its admission controllers, on loopback. It has no kubelet, so no pod runs. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { DEPLOY, outputOf } from './deployments.ts';
import { freePort } from './ports.ts';
import { until } from './until.ts';

export const KUBERNETES_PROGRAMS = ['helm', 'etcd', 'kube-apiserver', 'kube-controller-manager'];

/** `flags` are passed to the API server. The controllers create the pods of a StatefulSet, and delete what they own. */
export async function startKubernetes(flags = []) {
  await using stack = new AsyncDisposableStack();
  const folder = mkdtempSync(join(tmpdir(), 'skein-kubernetes-'));
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const write = (name, text) => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const start = (program, args) => {
    const child = spawn(program, args, { stdio: 'ignore' });
    const exited = once(child, 'exit');
    stack.defer(async () => {
      child.kill('SIGKILL');
      await exited;
    });
  };
  const loopback = async (scheme) => `${scheme}://127.0.0.1:${await freePort()}`;
  const [store, peer, server] = [
    await loopback('http'),
    await loopback('http'),
    await loopback('https'),
  ];
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const key = write('accounts.key', privateKey.export({ type: 'pkcs1', format: 'pem' }));
  start('etcd', [
    `--data-dir=${folder}/etcd`,
    `--listen-client-urls=${store}`,
    `--advertise-client-urls=${store}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ]);
  start('kube-apiserver', [
    `--etcd-servers=${store}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    `--secure-port=${new URL(server).port}`,
    `--cert-dir=${folder}/certificates`,
    `--token-auth-file=${write('tokens.csv', `${token},admin,admin,system:masters\n`)}`,
    '--authorization-mode=RBAC',
    `--service-account-issuer=${server}`,
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    ...flags,
  ]);

  /** Resolves to the status and the JSON of the response. */
  async function call(method, path, body) {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${token}`, 'content-type': type };
    const sent = request(`${server}${path}`, { method, headers, rejectUnauthorized: false });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    return { ...(await json(response)), httpStatus: response.statusCode };
  }
  const isReady = async () => (await call('GET', '/api/v1/namespaces/default')).httpStatus === 200;
  await until('the API server is ready', () => isReady().catch(() => false), 180_000);

  const config = write(
    'kubeconfig',
    JSON.stringify({
      clusters: [{ name: 'test', cluster: { server, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    }),
  );
  start('kube-controller-manager', [
    `--kubeconfig=${config}`,
    '--secure-port=0',
    '--leader-elect=false',
    '--controllers=statefulset,serviceaccount,garbagecollector,pvc-protection',
  ]);
  const resources = stack.move();
  return {
    call,
    /** Installs or upgrades the release `skein`. Throws with Helm's output if that fails. */
    deploy: (namespace, values, { chart = join(DEPLOY, 'helm/skein'), flags: more = [] } = {}) =>
      outputOf(
        'helm',
        [
          'upgrade',
          '--install',
          'skein',
          chart,
          `--kubeconfig=${config}`,
          `--namespace=${namespace}`,
          '--values=-',
          ...more,
        ],
        JSON.stringify(values),
      ),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

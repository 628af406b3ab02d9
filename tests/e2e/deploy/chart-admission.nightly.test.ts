/** Helm installs and upgrades the chart on a real API server that enforces Pod Security. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { isInstalled, podOf, renderChart } from '../../support/deployments.ts';
import { KUBERNETES_PROGRAMS, startKubernetes } from '../../support/kubernetes.ts';
import { root } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

const REQUIRED = {
  image: { repository: 'skein' },
  joinSecret: { secretName: 'join' },
  nats: { urlsSecret: { secretName: 'nats' } },
};
const EVERYTHING = {
  http: {
    login: {
      issuer: 'https://id.example',
      clientId: 'skein',
      rules: [{ when: {}, role: 'reader' }],
    },
    loginSecret: { secretName: 'login' },
    trustedProxies: ['::1'],
    auditReads: true,
  },
  metrics: {
    serviceMonitor: { enabled: true },
    rules: { enabled: true, labels: { release: 'prometheus' } },
  },
  networkPolicy: {
    enabled: true,
    metricsFrom: [{ namespaceSelector: {} }],
    egress: [{ ports: [{ port: 4222 }] }],
  },
  autoscaling: { enabled: true, backlogAgeSeconds: 2.5 },
};
const WAIT_MS = 120_000;
const hasPrograms = (await Promise.all(KUBERNETES_PROGRAMS.map(isInstalled))).every(Boolean);
const isBefore135 =
  hasPrograms && /v1\.3[34]\./.test(execFileSync('kube-apiserver', ['--version']).toString());

async function namespaceIn({ call }, name, level) {
  const labels = { 'pod-security.kubernetes.io/enforce': level };
  await call('POST', '/api/v1/namespaces', { metadata: { name, labels } });
  const get = (path, group = 'api/v1') => call('GET', `/${group}/namespaces/${name}/${path}`);
  await until(
    'it has an account',
    async () => (await get('serviceaccounts/default')).httpStatus === 200,
    WAIT_MS,
  );
  const namesOf = async (kind) => (await get(kind)).items.map(({ metadata }) => metadata.name);
  return {
    get,
    admit: (spec) =>
      call('POST', `/api/v1/namespaces/${name}/pods?dryRun=All`, {
        metadata: { name: 'probe' },
        spec,
      }),
    has: (kind, count) =>
      until(`it has ${count} ${kind}`, async () => (await namesOf(kind)).length === count, WAIT_MS),
  };
}

describe.skipIf(!hasPrograms)('a real API server', { timeout: 300_000 }, () => {
  const held = {};
  beforeAll(async () => {
    held.cluster = await startKubernetes();
    // These stand in for the definitions of the Prometheus Operator, and check no fields.
    for (const kind of ['ServiceMonitor', 'PrometheusRule']) {
      const [plural, group] = [`${kind.toLowerCase()}s`, 'monitoring.coreos.com'];
      const schema = {
        openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
      };
      await held.cluster.call('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
        metadata: { name: `${plural}.${group}` },
        spec: {
          group,
          scope: 'Namespaced',
          names: { kind, plural },
          versions: [{ name: 'v1', served: true, storage: true, schema }],
        },
      });
    }
  }, 300_000);
  afterAll(() => held.cluster?.[Symbol.asyncDispose]());

  it.each([
    ['privileged', { podSecurity: 'privileged' }, [false, 'Unmasked', 'Localhost']],
    ['privileged', { userNamespaces: false }, [undefined, undefined, 'Localhost']],
    [
      'baseline',
      { podSecurity: 'baseline', appArmorProfile: 'skein' },
      [false, isBefore135 ? undefined : 'Unmasked', 'Localhost'],
    ],
    ['restricted', { podSecurity: 'restricted' }, [false, undefined, 'Localhost']],
    ['restricted', { namespaces: false }, [undefined, undefined, 'RuntimeDefault']],
  ])('at the level %s admits the pods of the sandbox %j', async (level, sandbox, expected) => {
    const name = `${level}-${Object.keys(sandbox)[0].toLowerCase()}`;
    const namespace = await namespaceIn(held.cluster, name, level);
    held.cluster.deploy(name, { ...REQUIRED, sandbox });
    await namespace.has('pods', 3);
    const { hostUsers, containers } = (await namespace.get('pods/skein-0')).spec;
    const { procMount, seccompProfile } = containers[0].securityContext;
    expect([hostUsers, procMount, seccompProfile.type]).toEqual(expected);
  });

  it.each([
    ['baseline', 'privileged'],
    ['restricted', 'privileged'],
  ])('at the level %s refuses the pods for the level %s', async (level, podSecurity) => {
    const { admit } = await namespaceIn(held.cluster, `refusing-${level}`, level);
    const values = { ...REQUIRED, persistence: { enabled: false }, sandbox: { podSecurity } };
    expect(await admit(podOf(renderChart(values)))).toMatchObject({
      httpStatus: 403,
      message: expect.stringContaining('violates PodSecurity'),
    });
  });

  it('upgrades the chart of 454d930a, adds every option, and keeps the size that the autoscaler chose', async () => {
    const { deploy, call } = held.cluster;
    const { get, has } = await namespaceIn(held.cluster, 'upgraded', 'restricted');
    const old = mkdtempSync(join(tmpdir(), 'skein-chart-'));
    onTestFinished(() => rmSync(old, { recursive: true }));
    const archive = execFileSync('git', ['archive', '454d930a:deploy/helm/skein'], { cwd: root });
    execFileSync('tar', ['-x', '-C', old], { input: archive });
    deploy('upgraded', { ...REQUIRED, sandbox: { namespaces: false } }, { chart: old });
    const specOf = async () => (await get('statefulsets/skein', 'apis/apps/v1')).spec;
    const { template } = await specOf();
    const upgrade = (values) => deploy('upgraded', values, { flags: ['--reuse-values'] });
    upgrade({});
    expect((await specOf()).template.spec).toEqual(template.spec);

    upgrade({ ...EVERYTHING, sandbox: { namespaces: true, podSecurity: 'restricted' } });
    const [monitoring, autoscaling] = ['apis/monitoring.coreos.com/v1', 'apis/autoscaling/v2'];
    expect((await get('prometheusrules/skein', monitoring)).spec.groups).toHaveLength(2);
    expect((await get('servicemonitors/skein', monitoring)).spec.endpoints).toEqual([
      { port: 'metrics', interval: '15s' },
    ]);
    expect(
      (await get('networkpolicies/skein', 'apis/networking.k8s.io/v1')).spec.egress,
    ).toHaveLength(3);
    expect((await get('horizontalpodautoscalers/skein', autoscaling)).spec).toMatchObject({
      minReplicas: 3,
      metrics: [{ pods: { target: { averageValue: '2500m' } } }],
    });
    await call('PATCH', '/apis/apps/v1/namespaces/upgraded/statefulsets/skein/scale', {
      spec: { replicas: 5 },
    });
    await has('pods', 5);
    upgrade({ image: { tag: 'next' } });
    expect((await specOf()).replicas).toBe(5);
  });

  it('deletes the volumes of surplus pods, and keeps all when the nodes are stopped', async () => {
    const { has, get } = await namespaceIn(held.cluster, 'shrinking', 'privileged');
    const scale = async (replicas) => {
      held.cluster.deploy('shrinking', { ...REQUIRED, replicas, scaleDown: { cleanUp: true } });
      await has('pods', replicas);
    };
    await scale(3);
    await scale(2);
    await has('persistentvolumeclaims', 2);
    const volumes = async () =>
      (await get('persistentvolumeclaims')).items.map(({ metadata }) => metadata.uid);
    const before = await volumes();
    await scale(0);
    await scale(2);
    expect(await volumes()).toEqual(before);
  });
});

it.skipIf(!hasPrograms)(
  'the level baseline admits an unmasked /proc where Kubernetes allows that',
  { timeout: 300_000 },
  async () => {
    // Kubernetes 1.35 has made this feature gate the rule, and removed it.
    await using cluster = await startKubernetes(
      isBefore135 ? ['--feature-gates=UserNamespacesPodSecurityStandards=true'] : [],
    );
    const { admit } = await namespaceIn(cluster, 'relaxed', 'baseline');
    const values = {
      ...REQUIRED,
      persistence: { enabled: false },
      sandbox: { podSecurity: 'baseline' },
    };
    const pod = podOf(renderChart(values, 'skein', '1.35.0'));
    expect(pod.containers[0].securityContext.procMount).toBe('Unmasked');
    expect(await admit(pod)).toMatchObject({ httpStatus: 201 });
  },
);

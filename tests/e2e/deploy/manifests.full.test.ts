/** The files in deploy/, checked by the tools that read them and against the CLI's settings. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { buildProgram } from '../../../cli/commands.ts';
import { TERM_DRAIN_MS } from '../../../cli/shared/local-node.ts';
import { ERROR_TABLE } from '../../../contracts/index.ts';
import { METRICS } from '../../../telemetry/metric-table.ts';
import {
  DEPLOY,
  environmentOf,
  isInstalled,
  lintChart,
  notesOf,
  podOf,
  portOf,
  renderChart,
  renderCompose,
  secretFilesOf,
} from '../../support/deployments.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { root } from '../../support/skein-command.ts';

const read = (file: string): string => readFileSync(join(DEPLOY, file), 'utf8');
const manifest = JSON.parse(read('../package.json'));
const DRAIN_SECONDS = TERM_DRAIN_MS / 1_000;

const program = await buildProgram();
const nodeOptions = program.commands.find((command) => command.name() === 'node')?.options ?? [];
const VARIABLES = [...program.options, ...nodeOptions].map(({ envVar }) => envVar);
/** A misspelt variable would be ignored without a word. */
const unknownAmong = (names: readonly string[]): readonly string[] =>
  names.filter((name) => !VARIABLES.includes(name));

it('the image and the chart name the versions in package.json', () => {
  expect(read('Containerfile')).toContain(`/node:${manifest.devDependencies.node}-`);
  expect(parse(read('helm/skein/Chart.yaml')).appVersion).toBe(manifest.version);
  expect(read('compose.yaml')).toContain(`image: skein:${manifest.version}\n`);
});

const REQUIRED = {
  image: { repository: 'skein' },
  nats: { urls: [`nats://${await refusingHost()}`] },
  joinSecret: { secretName: 'skein-join' },
};
const POD = { name: 'skein-0', ip: '127.0.0.1' };
const containerWith = (values: object) =>
  podOf(renderChart({ ...REQUIRED, ...values })).containers[0];
const DIGEST = `sha256:${'0a'.repeat(32)}`;

describe.skipIf(!(await isInstalled('helm')))('the Helm chart', () => {
  it('passes helm lint', () => {
    expect(lintChart(REQUIRED)).toContain('0 chart(s) failed');
  });

  it.each([
    [{ image: { repository: '' } }, 'image.repository is empty'],
    [{ nats: { urls: [] } }, 'nats.urls is empty'],
    [{ joinSecret: { secretName: '' } }, 'joinSecret.secretName is empty'],
    [{ http: { port: 9464 } }, 'http.port and metrics.port are both 9464'],
    [{ http: { publicUrl: 'api.example' } }, 'publicUrl'],
    [{ image: { repository: 'skein', digest: 'latest' } }, 'digest'],
    [{ image: { repository: 'skein', tag: 1.1 } }, 'tag'],
    [{ replicaCount: 5 }, 'replicaCount'],
    [{ termination: { shutdownSeconds: DRAIN_SECONDS } }, 'shutdownSeconds'],
  ])('rejects the values %j', (values, message) => {
    expect(() => renderChart({ ...REQUIRED, ...values })).toThrow(message);
  });

  it('selects its pods in the Services and the disruption budget', () => {
    const manifests = renderChart(REQUIRED, 'orders');
    const labels = { 'app.kubernetes.io/name': 'skein', 'app.kubernetes.io/instance': 'orders' };
    const selector = { matchLabels: labels };
    expect(manifests).toMatchObject([
      { kind: 'PodDisruptionBudget', spec: { maxUnavailable: 1, selector } },
      { metadata: { name: 'orders-skein' }, spec: { selector: labels } },
      { metadata: { name: 'orders-skein-nodes' }, spec: { selector: labels } },
      { spec: { serviceName: 'orders-skein-nodes', selector, template: { metadata: { labels } } } },
    ]);
    const [container] = podOf(manifests).containers;
    expect(manifests[1]?.spec.ports).toEqual([
      { name: 'http', port: portOf(container, 'http'), targetPort: 'http' },
    ]);
  });

  it('leaves time for the drain after the preStop hook', () => {
    const pod = podOf(renderChart({ ...REQUIRED, termination: { delaySeconds: 60 } }));
    expect(pod.containers[0].lifecycle?.preStop.sleep.seconds).toBe(60);
    expect(pod.terminationGracePeriodSeconds).toBeGreaterThan(60 + DRAIN_SECONDS);
  });

  it('sets only variables that skein node reads, and mounts each file that they name', () => {
    const secrets = { credentials: { secretName: 'user' }, ca: { secretName: 'authority' } };
    const pod = podOf(
      renderChart({
        ...REQUIRED,
        http: { names: ['api.example'] },
        nats: { ...REQUIRED.nats, ...secrets },
      }),
    );
    const env = environmentOf(pod.containers[0], POD);
    expect(unknownAmong(Object.keys(env))).toEqual(['STATEFULSET_POD_NAME']);
    expect(secretFilesOf(pod)).toMatchObject([
      { path: env.SKEIN_JOIN_SECRET_FILE, secret: 'skein-join', key: 'join-secret' },
      { path: env.SKEIN_NATS_CA, secret: 'authority', key: 'ca.crt' },
      { path: env.SKEIN_NATS_CREDS, secret: 'user', key: 'nats.creds' },
    ]);
  });

  it('relaxes no default of Kubernetes without the sandbox’s namespaces', () => {
    const pod = podOf(renderChart({ ...REQUIRED, sandbox: { namespaces: false } }));
    expect(pod.containers[0].securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    });
    expect(pod.initContainers?.[0]?.securityContext).toEqual(pod.containers[0].securityContext);
  });

  it.each([
    [{}, undefined],
    [{ names: ['a.example', 'b.example'] }, 'https://a.example'],
    [{ names: ['a.example'], publicUrl: 'http://b.example/skein' }, 'http://b.example/skein'],
  ])('derives the public URL from %j, and says so if there is none', (http, url) => {
    expect(environmentOf(containerWith({ http }), POD).SKEIN_PUBLIC_URL).toBe(url);
    expect(notesOf({ ...REQUIRED, http }).includes('http.publicUrl')).toBe(url === undefined);
  });

  it('passes the login file and the settings of access, and keeps the client secret in its Secret', () => {
    const login = {
      issuer: 'https://id.example',
      clientId: 'skein',
      clientSecretFile: 'secret',
      rules: [{ when: {}, role: 'reader' }],
    };
    const http = {
      login,
      loginSecret: { secretName: 'login' },
      trustedProxies: ['::1'],
      auditReads: true,
    };
    const manifests = renderChart({ ...REQUIRED, http, scaleDown: { cleanUp: true } });
    const pod = podOf(manifests);
    const names = pod.containers[0].env
      .map(({ name }) => name)
      .filter((name) => name.startsWith('SKEIN_'));
    expect(names).toEqual(
      expect.arrayContaining([
        'SKEIN_LOGIN_FILE',
        'SKEIN_TRUSTED_PROXIES',
        'SKEIN_AUDIT_READS',
        'SKEIN_KEEP_MEMBERS',
      ]),
    );
    expect(unknownAmong(names)).toEqual([]);
    const { path } = secretFilesOf(pod).find(({ secret }) => secret === 'login');
    const { data } = manifests.find(({ kind }) => kind === 'ConfigMap');
    expect(parse(data['login.yaml'])).toEqual({ ...login, clientSecretFile: path });
    const withLogin = (more) => () =>
      renderChart({ ...REQUIRED, http: { login: { ...login, ...more } } });
    expect(withLogin({ clientSecret: 'x' })).toThrow('http.loginSecret');
    expect(withLogin({ clientID: 'x' })).toThrow('clientID');
    expect(withLogin({ clientId: 17 })).toThrow('clientId');
  });

  it('works as a subchart, accepts its public host, mounts a master key, and quotes labels', () => {
    const values = {
      enabled: true,
      http: { publicUrl: 'https://b.example:8443/skein' },
      masterKey: { secretName: 'master' },
      podLabels: { version: 2 },
    };
    const manifests = renderChart({ ...REQUIRED, ...values });
    const pod = podOf(manifests);
    const environment = environmentOf(pod.containers[0], POD);
    expect(environment.SKEIN_HTTP_NAME.split(',')).toContain('b.example');
    const { path } = secretFilesOf(pod).find(({ secret }) => secret === 'master');
    expect(environment.SKEIN_MASTER_KEY_FILE).toBe(path);
    const { template } = manifests.find(({ kind }) => kind === 'StatefulSet').spec;
    expect(template.metadata.labels.version).toBe('2');
  });

  it('limits the alert rules to the series of its release', () => {
    const metrics = { serviceMonitor: { enabled: true }, rules: { enabled: true } };
    const manifests = renderChart({ ...REQUIRED, metrics });
    const { spec, metadata } = manifests.find(({ kind }) => kind === 'PrometheusRule');
    const { name: service } = manifests.find(
      (each) => each.kind === 'Service' && each.spec.ports.some(({ name }) => name === 'metrics'),
    ).metadata;
    const scope = `{namespace="${metadata.namespace}",service="${service}"`;
    const rules = spec.groups.flatMap((group) => group.rules);
    expect(rules.find(({ alert }) => alert === 'SkeinNoNodeReports').expr).toBe(
      `absent(skein_ready${scope}})`,
    );
    for (const { expr, labels } of rules) {
      expect(expr.split(scope)).toHaveLength(expr.split(/skein[_:]/).length);
      expect(labels).toMatchObject({ namespace: metadata.namespace, service });
    }
  });

  it('scales by a metric that nodes have, and leaves the size to the autoscaler', () => {
    const scaled = (values) =>
      renderChart({ ...REQUIRED, autoscaling: { enabled: true }, ...values });
    const specOf = (manifests, kind) => manifests.find((each) => each.kind === kind).spec;
    expect(METRICS).toHaveProperty(
      specOf(scaled(), 'HorizontalPodAutoscaler').metrics[0].pods.metric.name,
    );
    expect(specOf(scaled(), 'StatefulSet')).not.toHaveProperty('replicas');
    expect(specOf(scaled({ replicas: 0 }), 'StatefulSet').replicas).toBe(0);
    expect(() => scaled({ replicas: 11 })).toThrow('maxReplicas');
  });

  it('reads the NATS URLs from a Secret, instead of nats.urls', () => {
    const nats = { ...REQUIRED.nats, urlsSecret: { secretName: 'nats', key: 'urls' } };
    expect(containerWith({ nats }).env.filter(({ name }) => name === 'SKEIN_NATS_URL')).toEqual([
      { name: 'SKEIN_NATS_URL', valueFrom: { secretKeyRef: { name: 'nats', key: 'urls' } } },
    ]);
  });

  it.each([[REQUIRED.nats], [{ urls: [] }]])(
    'replaces its variables with those of extraEnv, in their order, with nats %j',
    (nats) => {
      const extraEnv = [
        { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'nats', key: 'password' } } },
        { name: 'SKEIN_NATS_URL', value: 'nats://shop:$(PASSWORD)@nats.example' },
        { name: 'SKEIN_CLUSTER', value: 'shop' },
      ];
      const { env } = containerWith({ nats, extraEnv });
      expect(new Set(env.map(({ name }) => name)).size).toBe(env.length);
      expect(env.slice(-3)).toEqual(extraEnv);
    },
  );

  it('accepts names in the cluster’s domain, and changes no pod when it scales', () => {
    const container = containerWith({ clusterDomain: 'k8s.example' });
    const names = environmentOf(container, POD).SKEIN_HTTP_NAME;
    expect(names?.split(',')).toEqual(
      expect.arrayContaining([
        'skein.shop.svc.k8s.example',
        'skein-0.skein-nodes.shop.svc.k8s.example',
      ]),
    );
    expect(names).not.toContain('cluster.local');
    expect(containerWith({ clusterDomain: 'k8s.example', replicas: 5 })).toEqual(container);
  });

  it.each([
    [{}, `skein:${manifest.version}`],
    [{ tag: '1.10' }, 'skein:1.10'],
    [{ tag: 20270105 }, 'skein:20270105'],
    [{ tag: 'next', digest: DIGEST }, `skein@${DIGEST}`],
  ])('names the image of %j', (image, expected) => {
    const pod = podOf(renderChart({ ...REQUIRED, image: { ...REQUIRED.image, ...image } }));
    expect([pod.containers[0].image, pod.initContainers?.[0]?.image]).toEqual([expected, expected]);
  });

  it('gives the type and the annotations only to the Service of the API', () => {
    const service = { type: 'LoadBalancer', annotations: { internal: 'true' } };
    const [, api, nodes] = renderChart({ ...REQUIRED, service });
    expect(api).toMatchObject({
      metadata: { annotations: service.annotations },
      spec: { type: service.type },
    });
    expect(nodes).not.toHaveProperty('metadata.annotations');
    expect(nodes).not.toHaveProperty('spec.type');
  });

  it('keeps the selector labels whatever podLabels says', () => {
    const podLabels = { team: 'shop', 'app.kubernetes.io/name': 'other' };
    expect(renderChart({ ...REQUIRED, podLabels }).at(-1)?.spec.template).toMatchObject({
      metadata: { labels: { team: 'shop', 'app.kubernetes.io/name': 'skein' } },
    });
  });

  it('renders the same without its newer values, as after --reuse-values', () => {
    // A null removes the default.
    const older = {
      ...REQUIRED,
      image: { ...REQUIRED.image, digest: null },
      nats: { ...REQUIRED.nats, urlsSecret: null },
      http: { publicUrl: null, login: null, loginSecret: null, trustedProxies: null },
      service: null,
      clusterDomain: null,
      sandbox: { podSecurity: null, userNamespaces: null, appArmorProfile: null },
      metrics: { serviceMonitor: null, rules: null },
      scaleDown: null,
      autoscaling: null,
      networkPolicy: null,
    };
    expect(renderChart(older)).toEqual(renderChart(REQUIRED));
  });

  it('passes the optional values to the pod', () => {
    const scheduling = {
      nodeSelector: { pool: 'skein' },
      tolerations: [{ key: 'dedicated', operator: 'Exists' }],
      serviceAccountName: 'skein',
      affinity: { nodeAffinity: {} },
    };
    const values = {
      ...REQUIRED,
      ...scheduling,
      persistence: { enabled: false },
      extraArgs: ['--threads', '4'],
      extraEnv: [{ name: 'SKEIN_LOG', value: 'warn' }],
      extraEnvFrom: [{ secretRef: { name: 'skill-secrets' } }],
      extraVolumes: [{ name: 'policy', configMap: { name: 'policy' } }],
      extraVolumeMounts: [{ name: 'policy', mountPath: '/etc/skein/policy' }],
    };
    const pod = podOf(renderChart(values));
    const [container] = pod.containers;
    expect(pod).toMatchObject(scheduling);
    expect(container).toMatchObject({
      args: ['node', '--threads', '4'],
      envFrom: values.extraEnvFrom,
    });
    expect(container.env.at(-1)).toEqual(values.extraEnv[0]);
    const names = (list: readonly { readonly name: string }[]) =>
      list.map(({ name }) => name).sort();
    expect(names(pod.volumes)).toEqual(['data', 'policy', 'secrets', 'tmp']);
    expect(names(container.volumeMounts)).toEqual(names(pod.volumes));
  });
});

describe.skipIf(!(await isInstalled('docker-compose')))('the Compose file', () => {
  it('gives three nodes known settings, a volume each, time to drain and ports on loopback', () => {
    const nodes = Object.values(renderCompose()).filter(({ image }) => image.startsWith('skein:'));
    expect(new Set(nodes.map(({ volumes }) => volumes[0]?.source)).size).toBe(3);
    for (const { environment = {}, secrets, ports, stop_grace_period: grace = '' } of nodes) {
      expect(unknownAmong(Object.keys(environment))).toEqual([]);
      expect(secrets).toMatchObject([{ target: environment.SKEIN_JOIN_SECRET_FILE }]);
      expect(ports).toMatchObject([
        { host_ip: '127.0.0.1', target: Number(environment.SKEIN_HTTP_PORT) },
      ]);
      expect(Number.parseInt(grace, 10)).toBeGreaterThan(DRAIN_SECONDS);
    }
  });

  it.each([
    [undefined, 'http://127.0.0.1:7421'],
    ['https://api.example', 'https://api.example'],
  ])('gives every node a public URL with SKEIN_PUBLIC_URL=%s', (variable, url) => {
    vi.stubEnv('SKEIN_PUBLIC_URL', variable);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { nats: _, ...nodes } = renderCompose();
    expect(Object.values(nodes).map(({ environment }) => environment?.SKEIN_PUBLIC_URL)).toEqual([
      url,
      url,
      url,
    ]);
  });

  it('limits the memory of every service, and names a full version of NATS', () => {
    const services = renderCompose();
    for (const { mem_limit: limit } of Object.values(services))
      expect(Number(limit)).toBeGreaterThan(0);
    expect(services.nats?.image).toMatch(/:\d+\.\d+\.\d+-alpine$/);
  });
});

describe('the systemd units', async () => {
  it
    .skipIf(!(await isInstalled('systemd-analyze')))
    .each(['deploy/systemd/skein-node.service', 'examples/systemd/skein.service'])(
    '%s passes systemd-analyze verify',
    (unit) => {
      const { status, stderr } = spawnSync('systemd-analyze', ['verify', join(root, unit)]);
      // A mistake in a setting is only a warning. Versions before 254 ignore DelegateSubgroup.
      const warnings = String(stderr)
        .split('\n')
        .filter((line) => line.includes('skein') && !line.includes("'DelegateSubgroup'"));
      expect({ status, warnings }).toEqual({ status: 0, warnings: [] });
    },
  );

  it('the unit of a node restarts it after errors that pass', () => {
    const prevented =
      /^RestartPreventExitStatus=(.*)$/m.exec(read('systemd/skein-node.service'))?.[1] ?? '';
    for (const code of ['PORT_UNAVAILABLE', 'NODE_RUNNING', 'CLUSTER_NOT_UPGRADED'] as const)
      expect(prevented.split(' ')).not.toContain(String(ERROR_TABLE[code].exitCode));
  });

  it('the unit of a node sets known variables, and leaves time to drain', () => {
    const unit = read('systemd/skein-node.service');
    const names = unit.match(/(?<=^Environment=)SKEIN_\w+/gm) ?? [];
    expect(names).toContain('SKEIN_JOIN_SECRET_FILE');
    expect(unknownAmong(names)).toEqual([]);
    expect(Number(/^TimeoutStopSec=(\d+)$/m.exec(unit)?.[1])).toBeGreaterThan(DRAIN_SECONDS);
  });
});

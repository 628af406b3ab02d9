/**
 * The checklist of docs/guides/production.md. An item fails if the cluster would lose work, stop or
 * be exposed without it. It only warns if some installations can do without it.
 */
import { counted } from '../../contracts/index.ts';
import { groupDirOf } from '../../runtime/data-directory/index.ts';
import type { NodeSetup, NodeStatus } from '../../runtime/index.ts';
import { readLastBackup } from '../../store/index.ts';
import {
  type Check,
  type DoctorContext,
  type Finding,
  fail,
  type Layer,
  ok,
  skipped,
  warn,
} from './check.ts';

/** The fewest nodes and NATS servers that keep a majority when one of them fails. */
const REDUNDANT = 3;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** The nodes of a group have the same settings, unless its cluster file says otherwise. */
const statusOf = ({ status, asked }: DoctorContext): NodeStatus | undefined =>
  status ?? asked?.[0]?.status;

/** Returns a check of the settings with which the running node was started. */
function setupCheck(
  layer: Layer,
  judge: (setup: NodeSetup, context: DoctorContext) => Finding,
): Check {
  const run = async (context: DoctorContext): Promise<Finding> => {
    const status = statusOf(context);
    if (!status) return skipped(`no node is running on ${context.dataDir}`);
    if (status.setup) return judge(status.setup, context);
    return fail(
      'the running node is of an earlier release, which does not report its settings',
      'Upgrade the node, and repeat this command.',
    );
  };
  return { layer, needs: [], run };
}

const nodeCountCheck: Check = {
  layer: 'node count',
  needs: [],
  run: async ({ status, group, dataDir }) => {
    const advice = `Run \`skein node\` with one join secret on each of ${REDUNDANT} machines, so that the cluster survives the loss of one.`;
    if (group) return fail('the nodes are a group, which runs on one machine', advice);
    if (!status)
      return fail(
        `no node is running on ${dataDir}`,
        'The checklist asks a running node. Start it, or name its data directory with --data.',
      );
    if (!status.cluster) return fail('the node is not in a cluster', advice);
    const alive = status.cluster.members.filter((member) => member.status === 'alive').length;
    const found = `${counted(alive, 'node is', 'nodes are')} running`;
    if (alive < REDUNDANT) return fail(found, advice);
    const dead = status.cluster.unreachable.length;
    if (dead === 0) return ok(found);
    return warn(
      `${found}, and ${counted(dead, 'member is', 'members are')} dead`,
      'Start them again, or remove them with `skein members remove --stopped`.',
    );
  },
};

const dataCopiesCheck: Check = {
  layer: 'data copies',
  needs: [],
  run: async (context) => {
    const { configured, current } = statusOf(context)?.cluster?.replication ?? {};
    if (typeof configured !== 'number') return skipped('no running node is connected to NATS');
    if (configured < REDUNDANT)
      return fail(
        `JetStream keeps ${counted(configured, 'copy', 'copies')} of the runs and actors`,
        `Run ${REDUNDANT} NATS servers as a JetStream cluster, and list them all in --nats.`,
      );
    const found = `${current} of ${configured} copies are in sync`;
    if (current === configured) return ok(found);
    return fail(found, 'Start the NATS servers that are down, and wait until they have caught up.');
  },
};

const natsAccessCheck: Check = {
  layer: 'nats access',
  needs: ['server'],
  run: async ({ info }) => {
    if (!info?.isAuthRequired)
      return fail(
        'any client that reaches NATS can delete the streams of the cluster',
        'Require authentication on the NATS servers, and give the nodes --nats-creds or a password in SKEIN_NATS_URL.',
      );
    if (info.isTlsOffered) return ok('NATS requires credentials, and offers TLS');
    return warn(
      'NATS requires credentials, but has no TLS to protect them in transit',
      'Give the NATS servers a certificate, unless the network between them and the nodes is encrypted.',
    );
  },
};

const OF_SUPERVISOR = "a group's supervisor serves the HTTP API, and its nodes do not know how";

const httpCheck = setupCheck('http api', ({ servesHttp, publicUrl }, { group }) => {
  if (group) return skipped(OF_SUPERVISOR);
  if (!servesHttp)
    return warn(
      'the node was not started with `skein node --http-port`',
      'Applications connect through the HTTP API. Serve it on every node, so that they can fail over.',
    );
  if (publicUrl === 'reachable') return ok('served, with a public URL for callbacks and webhooks');
  return warn(
    `the URL of callbacks and webhooks ${publicUrl === 'missing' ? 'is not set' : 'is a loopback address'}`,
    'Set --public-url to the address of your load balancer.',
  );
});

const loginCheck = setupCheck('login', ({ servesHttp, hasLogin }, { group }) => {
  if (group) return skipped(OF_SUPERVISOR);
  if (!servesHttp) return skipped('the node serves no HTTP API');
  if (hasLogin) return ok('people log in with OpenID Connect');
  return warn(
    'people need API keys to use the console and the CLI',
    'Pass --login-file, so that they log in with your identity provider and the audit log names them.',
  );
});

const monitoringCheck = setupCheck('monitoring', ({ metrics, sendsAlerts }) => {
  if (sendsAlerts) return ok('the node sends its alerts to a channel');
  if (metrics === 'reachable') return ok('Prometheus can scrape the metrics');
  if (metrics === 'loopback')
    return warn(
      'the metrics are served on loopback only',
      'Set --metrics-host, unless Prometheus or its agent runs on this machine.',
    );
  return fail(
    'the node serves no metrics and sends no alerts, so a fault would go unnoticed',
    'Set --metrics-port and load `skein slo rules` into Prometheus, or set --alerts-to.',
  );
});

const retentionCheck = setupCheck('retention', ({ keepAuditMs }) =>
  keepAuditMs === null
    ? fail(
        'audit records are never deleted, so their stream will fill up',
        'Set --keep-audit on every node, such as 90d. To keep older records, add --audit-archive.',
      )
    : ok(`audit records are kept for ${ageText(keepAuditMs)}`),
);

const masterKeyCheck = setupCheck('master key', ({ hasMasterKey }) =>
  hasMasterKey
    ? ok("the cluster's keys are encrypted in the data directory")
    : warn(
        "a copy of the data directory reveals the cluster's keys",
        'Set --master-key-file or --master-key-command, unless the disk and its snapshots are encrypted.',
      ),
);

const backupCheck: Check = {
  layer: 'backup',
  needs: [],
  run: async ({ dataDir, ports }) => {
    const advice = 'Schedule `skein backup` daily, and rehearse a restore.';
    const last = readLastBackup(dataDir, groupDirOf(dataDir));
    if (!last) return fail('this node knows of no backup', advice);
    const ageMs = ports.clock.wallMs() - last.atMs;
    const found = `the last backup is ${ageText(ageMs)} old`;
    if (last.maxAgeMs === 0)
      return warn(
        `${found}, and no alert fires if the next is late`,
        'Remove --alert-after 0 from the scheduled `skein backup`.',
      );
    return ageMs > last.maxAgeMs ? fail(`${found}, so the next is overdue`, advice) : ok(found);
  },
};

function ageText(ms: number): string {
  if (ms < HOUR_MS) return 'less than an hour';
  if (ms < 2 * DAY_MS) return counted(Math.floor(ms / HOUR_MS), 'hour');
  return counted(Math.floor(ms / DAY_MS), 'day');
}

export const PRODUCTION_CHECKS: readonly Check[] = [
  nodeCountCheck,
  dataCopiesCheck,
  natsAccessCheck,
  httpCheck,
  loginCheck,
  monitoringCheck,
  retentionCheck,
  masterKeyCheck,
  backupCheck,
];

/**
 * Runs the checks from the bottom layer up. A check whose prerequisite failed is skipped, so the
 * first failure is the one to fix.
 */
import type { Log, Ports } from '../../contracts/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import type { NatsAccess, SlowConsumerCount } from '../../transport/index.ts';
import {
  type Check,
  type CheckReport,
  type DoctorContext,
  type Finding,
  fail,
  type Layer,
  NO_CLUSTER,
  type RespondingNode,
  skipped,
} from './check.ts';
import { clockCheck } from './clock.ts';
import { dataDirectoryCheck } from './data-directory.ts';
import { jetStreamCheck } from './jetstream.ts';
import { runningNodeCheck, sandboxCheck, slowConsumerCheck } from './node-checks.ts';
import { partitionsCheck } from './partitions.ts';
import { policyCheck } from './policy.ts';
import { PRODUCTION_CHECKS } from './production.ts';
import { nodeVersionCheck, programCheck } from './programs.ts';
import { replicasCheck } from './replicas.ts';
import { credentialsCheck, payloadCheck, serverCheck, tlsCheck } from './server.ts';
import { storesCheck } from './stores.ts';
import { subjectsCheck } from './subjects.ts';
import { wireVersionCheck } from './wire-version.ts';

export interface DoctorOptions {
  readonly dataDir: string;
  /** Without it, the cluster checks are skipped. */
  readonly access?: NatsAccess;
  readonly cluster: string;
  /** The status of the node that runs on the data directory, if there is one. */
  readonly status?: NodeStatus;
  /** The nodes of the group that runs on the data directory. */
  readonly group?: readonly GroupNode[];
  /**
   * The slow consumers that the managed nats-server disconnected. Null if there is no managed
   * server.
   */
  readonly slowConsumers?: SlowConsumerCount | null;
  /** The last node or group on the directory did not shut down cleanly. Defaults to false. */
  readonly wasKilled?: boolean;
  /** The names of the group's nodes that are still running without a supervisor. */
  readonly unsupervised?: readonly string[];
  /** The group's nodes that responded. */
  readonly asked?: readonly RespondingNode[];
  readonly probeActors?: DoctorContext['probeActors'];
  /** Adds the checklist of docs/guides/production.md. */
  readonly isProduction?: boolean | undefined;
  readonly ports: Ports;
  readonly log: Log;
  readonly onCheck?: (report: CheckReport) => void;
}

export interface Diagnosis {
  readonly checks: readonly CheckReport[];
  /** The lowest failing layer, or null if none fails. */
  readonly failing: CheckReport | null;
  /** 0 if nothing fails, 3 if the cluster is unreachable, and 1 for any other failure. */
  readonly exitCode: 0 | 1 | 3;
}

const CHECKS: readonly Check[] = [
  nodeVersionCheck,
  dataDirectoryCheck,
  storesCheck,
  sandboxCheck,
  policyCheck,
  programCheck,
  serverCheck,
  tlsCheck,
  credentialsCheck,
  payloadCheck,
  subjectsCheck,
  jetStreamCheck,
  replicasCheck,
  clockCheck,
  wireVersionCheck,
  slowConsumerCheck,
  partitionsCheck,
  runningNodeCheck,
];

/** Runs all checks of `skein doctor`. Never rejects. */
export async function runDoctor(options: DoctorOptions): Promise<Diagnosis> {
  const { onCheck, access, status, group, asked, ports, wasKilled = false, ...rest } = options;
  const random = ports.random.fork('doctor');
  const context: DoctorContext = {
    ...rest,
    access,
    status,
    group,
    asked,
    ports,
    random,
    wasKilled,
  };
  const checks: CheckReport[] = [];
  const passed = new Set<Layer>();
  for (const check of options.isProduction ? [...CHECKS, ...PRODUCTION_CHECKS] : CHECKS) {
    const sinceMs = ports.clock.monotonicMs();
    const finding = await findingOf(check, context, passed);
    const { layer } = check;
    if (finding.verdict === 'ok' || finding.verdict === 'warn') passed.add(layer);
    const report = { layer, ...finding, elapsedMs: ports.clock.monotonicMs() - sinceMs };
    checks.push(report);
    onCheck?.(report);
  }
  await context.nats?.close();
  const failing = checks.find(({ verdict }) => verdict === 'fail') ?? null;
  const isUnreached = checks.some(({ layer, verdict }) => layer === 'server' && verdict === 'fail');
  return { checks, failing, exitCode: failing === null ? 0 : isUnreached ? 3 : 1 };
}

async function findingOf(
  { needs, run }: Check,
  context: DoctorContext,
  passed: ReadonlySet<Layer>,
): Promise<Finding> {
  const missing = needs.find((layer) => !passed.has(layer));
  if (missing !== undefined)
    return skipped(context.access ? `requires the ${missing} check to pass` : NO_CLUSTER);
  try {
    return await run(context);
  } catch (thrown) {
    return fail(
      `the check itself failed: ${thrown instanceof Error ? thrown.message : String(thrown)}`,
      'This is a bug in Skein. Please report it.',
    );
  }
}

/** Converts settings from flags, environment variables and files into node options. */
import { failure, type Result, type Settings, success } from '../contracts/index.ts';
import { checkTerms } from '../contracts/schemas.ts';
import { readConfig } from '../host/config-file.ts';
import { readSchedules } from '../runs/index.ts';
import { isPolicyFile, readPolicyFile } from '../sandbox/index.ts';
import { readEffects } from './config-files/effects-file.ts';
import { readCeiling } from './config-files/resource-limits-file.ts';
import type { ClusterMembership, EffectSettings, NodeOptions } from './node-options.ts';

/**
 * Reads the files that the settings name, so that an invalid one is reported before a node starts
 * and denies everything. Fails with FILE_UNREADABLE, POLICY_INVALID or CONFIG_INVALID.
 */
export async function nodeOptionsOf(settings: Settings): Promise<Result<Partial<NodeOptions>>> {
  const policy = await policyOf(settings.policy);
  if (!policy.ok) return policy;
  const effects = await effectsOf(settings);
  if (!effects.ok) return effects;
  const terms =
    settings.terms === undefined
      ? success(undefined)
      : await readConfig(settings.terms, checkTerms);
  if (!terms.ok) return terms;
  const { alertsTo } = settings;
  const channels = Object.keys(effects.value?.notify ?? {});
  if (alertsTo !== undefined && !channels.includes(alertsTo)) {
    const expected = `a channel defined in --effects: ${channels.join(', ') || 'none is configured'}`;
    return failure('ARGUMENT_INVALID', { argument: '--alerts-to', found: alertsTo, expected });
  }
  const schedules =
    settings.schedules === undefined ? success(undefined) : await readSchedules(settings.schedules);
  if (!schedules.ok) return schedules;
  const { sandboxLevel: level, jitless, metricsPort, metricsHost: host } = settings;
  return success({
    ...policy.value,
    effects: effects.value,
    terms: terms.value,
    alertsTo,
    alertBacklogMs: settings.alertBacklog,
    publicUrl: settings.publicUrl,
    legacy: settings.legacy,
    exportAudit: settings.exportAudit,
    exportSpans: settings.exportSpans,
    store: settings.store,
    storeMiB: settings.streamStorageMiB?.blobs,
    signersFile: settings.signers,
    requireSigned: settings.requireSigned,
    sandbox: { level, jitless },
    threads: settings.threads,
    slotsPerThread: settings.slots,
    hostMemoryMiB: settings.hostMemoryMiB,
    warmHosts: settings.warmHosts,
    threadHeapMiB: settings.threadHeapMiB,
    skillFolders: settings.skills,
    metrics:
      metricsPort === undefined
        ? undefined
        : { port: metricsPort, ...(host === undefined ? {} : { host }) },
    recoverJournal: settings.recoverJournal,
    schedules: schedules.value,
    schedulesFile: settings.schedules,
    ownConfig: settings.ownConfig,
    ...(settings.separateReplicas && { virtual: { terms: { mayLoseWrites: false } } }),
    keep: {
      succeededMs: settings.keepRuns,
      failedMs: settings.keepFailedRuns,
      actorKeysMs: settings.keepActorKeys,
      auditMs: settings.keepAudit,
      auditArchive: settings.auditArchive,
      journalMiB: settings.journalMiB,
    },
  });
}

/** Returns the cluster options in the settings. */
export const membershipOf = (settings: Settings): ClusterMembership => ({
  name: settings.cluster,
  nodeName: settings.nodeName,
  join: settings.join,
  joinSecret: settings.joinSecret,
  keepMembersMs: settings.keepMembers,
  joinSecretFile: settings.joinSecretFile,
  masterKey: settings.masterKey,
  masterKeyFile: settings.masterKeyFile,
  masterKeyCommand: settings.masterKeyCommand,
  sharesDevice: settings.shareDevice,
  natsUrl: settings.nats,
  natsCredsFile: settings.natsCreds,
  natsCaFile: settings.natsCa,
  natsSync: settings.natsSync,
  replicas: settings.replicas,
  storageMiB: settings.clusterStorageMiB,
  streamStorageMiB: settings.streamStorageMiB,
  directHost: settings.directHost,
  trustedKeys: settings.trustedKeys,
  memberKeysFile: settings.memberKeys,
  controlLeaseMs: settings.controlLease,
  auditPercent: settings.audit,
  labels: settings.labels,
});

async function policyOf(
  file: string | undefined,
): Promise<Result<Pick<NodeOptions, 'policy' | 'policyFile'>>> {
  if (file === undefined) return success({});
  if (isPolicyFile(file)) {
    const read = await readPolicyFile(file);
    return read.ok ? success({ policyFile: file }) : read;
  }
  const ceiling = await readCeiling(file);
  return ceiling.ok ? success({ policy: ceiling.value }) : ceiling;
}

async function effectsOf({
  effects: file,
  secrets,
}: Settings): Promise<Result<EffectSettings | undefined>> {
  if (file === undefined)
    return success(secrets === undefined ? undefined : { secretsFile: secrets });
  const read = await readEffects(file);
  return read.ok && secrets !== undefined ? success({ ...read.value, secretsFile: secrets }) : read;
}

/** Operating a cluster: node groups, diagnostics, validation, backups and alerts. */

export { grafanaDashboard } from './alerts/grafana-dashboard.ts';
export { objectivesOf } from './alerts/objectives.ts';
export { prometheusRules, type RuleOptions } from './alerts/prometheus-rules.ts';
export type { OutcomeCounts, ServiceLevel } from './alerts/service-levels.ts';
export {
  failureCauses,
  latencyLevelOf,
  SLO_WINDOW_DAYS,
  serviceLevelOf,
} from './alerts/service-levels.ts';
export { DEFAULT_TARGETS, type Targets } from './alerts/targets.ts';
export { archiveAt } from './backup/archive-location.ts';
export type { BlobObjects } from './backup/blobs.ts';
export { createBackup } from './backup/create-backup.ts';
export {
  backUp,
  refuseInside,
  STAGING_FOLDER,
  stagingFolderIn,
  stoppedNodes,
} from './backup/data-directory.ts';
export { encrypting, readBackupKey } from './backup/encryption.ts';
export type { BackupSummary } from './backup/manifest.ts';
export { Backup, refuseUsedFolder } from './backup/restore-backup.ts';
export type { NodeAccess } from './backup/upload-databases.ts';
export type { CheckReport } from './doctor/check.ts';
export { runDoctor } from './doctor/run-doctor.ts';
export { readClusterFile } from './groups/cluster-file.ts';
export type { GroupStatus, RedeployRequest } from './groups/group-operator.ts';
export { GroupOperator } from './groups/group-operator.ts';
export type { StartGroupOptions } from './groups/group-options.ts';
export { equalNodes } from './groups/group-options.ts';
export type { RunningGroup } from './groups/start-group.ts';
export { startGroupWith } from './groups/start-group.ts';
export {
  admissionOf,
  type ClusterAccess,
  type ClusterMember,
  type DataKeyStatus,
  dataKeyStatus,
  listMembers,
  removeMembers,
  startKeyRotation,
  withClusterAccess,
} from './members/index.ts';
export type { Nuked } from './nuke/index.ts';
export { dataDirsIn, nuke, refuseInUse } from './nuke/index.ts';
export type { NukePlan } from './nuke/plan.ts';
export { planNuke } from './nuke/plan.ts';
export { OPERATIONS_FEATURE } from './operations-feature.ts';
export type { OperatorReport, ReportFiles } from './operator-report.ts';
export type { ValidationReport } from './validate/check.ts';
export { failed, pass, skip, type ValidationCheck } from './validate/check.ts';
export { validate } from './validate/index.ts';

export { adminKubeconfigPath } from './authn/admin-kubeconfig.ts';
export { releaseServerNames } from './authn/identity-records.ts';
export { grantsOf } from './authz/role-grants.ts';
export { contentDirectory, contentFiles, isOfCluster, readManifest } from './backup/backup-catalog.ts';
export { type BackupContext, ObjectWriter } from './backup/backup-context.ts';
export { expireBackups } from './backup/backup-expiry.ts';
export { restoredClusterChanges } from './backup/cluster-restore.ts';
export { logLimitMs } from './backup/log-choice.ts';
export { OpenedTarget } from './backup/opened-target.ts';
export { TargetTaskRunner } from './backup/target-task-runner.ts';
export { taskWithCredentials } from './backup/task-credentials.ts';
export { ServerClients } from './cluster/server-clients.ts';
export { SessionDirectory } from './cluster/session-directory.ts';
export { storedSettings } from './cluster/stored-settings.ts';
export { type Core, openCore } from './composition/core.ts';
export { startCoreLoops } from './composition/core-loops.ts';
export { type ForkApi, openForkApi } from './composition/fork-api.ts';
export { type GatewayCoreOptions, openGatewayCore } from './composition/gateway-core.ts';
export type { ServerEnvironment } from './composition/server-context.ts';
export { setAsideDifferingHome } from './composition/server-data-directory.ts';
export { markerFileOf } from './composition/server-marker.ts';
export { storeFolder } from './composition/server-store.ts';
export { placeholderSigner } from './composition/signer-port.ts';
export { maintenanceApi } from './coordination/maintenance-api.ts';
export type { DrillPorts } from './drill/cluster-driver.ts';
export { DrillLoop } from './drill/drill-loop.ts';
export { defaultGatewayLimits, silenceTickMs } from './gateway/gateway-limits.ts';
export { LocalVolumeReports, mustRemove } from './gateway/local-volume-reports.ts';
export { mergedNodeStatus } from './gateway/node-description.ts';
export { PodStatusWriter, type Reporter } from './gateway/pod-status-writer.ts';
export { writeReport } from './gateway/report-write.ts';
export { assignCaller } from './gateway/rpc-caller.ts';
export { JoinError, joinCluster } from './join/join-client.ts';
export { whileLeader } from './loops/while-leader.ts';
export type { ModelledNetwork } from './overlay/network-status-route.ts';
export { printKubeconfig } from './pki/kubeconfig.ts';
export { createCaCertificate, createCertificateRequest, generateKeyPair } from './pki/x509.ts';
export { revocations, validAccounts } from './recovery/earlier-accounts.ts';
export { recoverState, restoreState } from './recovery/new-epoch.ts';
export {
  blankSecret,
  type ClusterExport,
  decodeExport,
  type ExportedServer,
  type ExportedValue,
  type ExportHeader,
} from './rest/export/export-format.ts';
export type { Planner } from './rest/export/export-routes.ts';
export { serverVersion } from './rest/server-version.ts';
export { standardSchedulers } from './scheduling/placement-engine.ts';
export { PlacementQuestions } from './scheduling/placement-questions.ts';
export { parseSchedulers } from './scheduling/scheduler-configuration.ts';
export { giveUpSecretKeys, missingSecretKeys } from './secrets/restored-secrets.ts';
export { type Server, startServer } from './server.ts';
export { parseServerOptions, type ServerOptions, serverFlags } from './server-options.ts';
export { runServer } from './server-process.ts';
export { type KnownUsage, UsageDirectory } from './usage/usage-directory.ts';
export type { RouteBackend } from './usage-history/traffic-sampler.ts';
export { UsageHistory } from './usage-history/usage-history.ts';
export { reattachClaim } from './volume-copy/claim-reattachment.ts';
export { recordVolumeTasks } from './volume-copy/volume-task-section.ts';

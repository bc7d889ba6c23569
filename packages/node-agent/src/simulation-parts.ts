// The parts from which the cluster simulation assembles an agent. The package exports them as `agentParts`.

export { StartLimiter } from './concurrency/start-limiter.ts';
export { type TaskContext, TaskRunner } from './concurrency/task-runner.ts';
export type { ContainerRecord } from './engine/container-record.ts';
export type { ContainerSpec } from './engine/container-spec.ts';
export type { Engine } from './engine/engine.ts';
export { EngineError } from './engine/engine-error.ts';
export type { RecordFiles } from './host/record-files.ts';
export type { NodeIdentity } from './identity/node-identity.ts';
export { DemandMeter } from './ingress/demand-meter.ts';
export type { Log } from './logging/log.ts';
export { agentInstruments } from './metrics/agent-metrics.ts';
export { AddressPool } from './network/address-pool.ts';
export { chooseEndpoints } from './network/endpoint-choice.ts';
export { wholeTable } from './network/network-update.ts';
export { NodeReach } from './network/node-reach.ts';
export { offersOf } from './network/service-targets.ts';
export { type NodeFacts, nodeStatus } from './node/node-status.ts';
export type { GenerationDisk } from './offline/generation-file.ts';
export { OfflineStart } from './offline/offline-start.ts';
export { tickMs as probeTickMs } from './overlay/path-health.ts';
export { ReachTracker } from './overlay/reach-tracker.ts';
export { configHash } from './pod-model/config-hash.ts';
export { containerName, identityLabels, parseIdentity } from './pod-model/container-identity.ts';
export { ContainerTable } from './pod-model/container-table.ts';
export { isMember, isRunningMember, observe } from './pod-model/observed-container.ts';
export { type PodPorts, PodStepError } from './pod-model/pod-ports.ts';
export { lastRunOf } from './pod-model/restart-record.ts';
export { openPodRuntime } from './pod-runtime.ts';
export { ConfigStore } from './pod-spec/config-store.ts';
export { resourceSettings } from './pod-spec/resource-settings.ts';
export { HostHealthChecker } from './probe/health-check.ts';
export { LifecycleHooks } from './probe/lifecycle-hooks.ts';
export { pauseAwareChecker } from './probe/pause-aware-checker.ts';
export { type LinkedMachine, openServerLink } from './server-link.ts';
export type { CheckpointStore } from './session/checkpoint.ts';
export { EndpointDrain } from './session/endpoint-drain.ts';
export { KnownServers } from './session/known-servers.ts';
export { NodeEpoch } from './session/node-epoch.ts';
export { NodeSections } from './session/node-sections.ts';
export { ReportQueue } from './session/report-queue.ts';
export { SessionClient } from './session/session-client.ts';
export { PostHookRecords } from './suspension/hook-calls.ts';
export type { NodeFreezer } from './suspension/host-freezer.ts';
export { PodSuspension } from './suspension/pod-suspension.ts';
export { freezeFor } from './suspension/timed-freeze.ts';
export type { Watchdog, WatchdogOrder } from './suspension/watchdog.ts';
export { type CaptureRequest, CaptureRun } from './volume/capture/capture-run.ts';
export type { LocalCopy } from './volume/capture/local-copy.ts';
export type { Capture } from './volume/capture/volume-captures.ts';
export { copySpaceRequest } from './volume/copy/copy-receiver.ts';
export type { CopyResult } from './volume/copy/copy-records.ts';
export { FailoverSource, type FailoverSourceOptions } from './volume/copy/failover-source.ts';
export { describeCapture, RefreshCaptures } from './volume/copy/refresh-captures.ts';
export { fenceTickMs, VolumeFence } from './volume/copy/volume-fence.ts';
export { type ConversionMachine, ConversionRunner } from './volume/file-system/conversion-runner.ts';
export { FileSystemJournal, type Places } from './volume/file-system/file-system-journal.ts';
export type { FileSystemRecord, Observation, VolumePlace } from './volume/file-system/file-system-record.ts';
export { VolumeGate } from './volume/file-system/volume-gate.ts';
export { VolumeUsers } from './volume/file-system/volume-users.ts';
export { DirectoryReporter, directoryCheckMs } from './volume/records/directory-reporter.ts';
export {
  type DirectoryRecord,
  deletedRecord,
  lastVolumeOf,
  mayOverwrite,
  mayRemove,
  mountedRecord,
  mountRefusal,
  movedRecord,
  type RemovalReason,
  standbyFault,
  unrecorded,
} from './volume/records/directory-rules.ts';
export { type SpaceRequest, VolumeSpace } from './volume/space/volume-space.ts';

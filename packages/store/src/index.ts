export { runCore } from './consensus/core-runner.ts';
export { dataDirectoryId } from './consensus/data-directory.ts';
export { assertStopped } from './consensus/open-log.ts';
export type { OpenCoreLink } from './embedded/core-link.ts';
export { type EmbeddedStore, openEmbeddedStore } from './embedded/embedded-store.ts';
export type { Admission, MemberStatus, Members, NewMember } from './embedded/members.ts';
export type { EmbeddedMetrics } from './embedded/metrics.ts';
export { defaultRaftTimings, type EmbeddedStoreOptions, type LogLimits } from './embedded/options.ts';
export {
  type ScheduledSnapshots,
  type ScheduledSnapshotsOptions,
  scheduledSnapshots,
} from './embedded/scheduled-snapshots.ts';
export type { ScrubReport } from './embedded/scrubber.ts';
export { openEtcdStore } from './etcd/etcd-backend.ts';
export type { EtcdEndpoints } from './etcd/etcd-endpoints.ts';
export type { EtcdStoreOptions } from './etcd/etcd-store.ts';
export type { Disk, DiskFile, Level } from './host/disk.ts';
export { type BoundedRange, boundedRange, inRange, prefixRange } from './key-range.ts';
export type { CoreMetrics, CoreTimings } from './link/core-messages.ts';
export type { HistogramCounts } from './link/histogram.ts';
export type { StorageReport } from './link/storage-report.ts';
export type { MemberRecord } from './member-record.ts';
export { type MemoryStore, type MemoryStoreOptions, memoryStore } from './memory/memory-store.ts';
export { clockResetCause, gapAt } from './mvcc/history-breaks.ts';
export { type RecoverOptions, recoverMember } from './recovery/recover-member.ts';
export { type Restored, type RestoreOptions, restoreSnapshot } from './recovery/restore-snapshot.ts';
export { inspectMember, type MemberInspection, readStoppedMember } from './recovery/stopped-member.ts';
export { membersBeforeRecoveries, readEpoch, recoveryPrefix } from './recovery/stored-epoch.ts';
export { chooseSurvivor, type Survivor, type SurvivorChoice } from './recovery/survivor-choice.ts';
export { requestLimits } from './request-validation.ts';
export { defaultRetention, type Retention } from './retention.ts';
export { type Revision, revision } from './revision.ts';
export {
  inspectSnapshot,
  readSnapshotState,
  type SnapshotDescription,
  type SnapshotHeader,
  saveSnapshot,
  verifySnapshot,
} from './snapshot/snapshot-file.ts';
export { SnapshotError } from './snapshot/snapshot-format.ts';
export type {
  Compare,
  Consistency,
  Fence,
  HistoryPage,
  HistoryRequest,
  KeyRange,
  KeyValue,
  Leadership,
  MemberAddress,
  Operation,
  OperationResponse,
  RangeRequest,
  RangeResponse,
  Store,
  StoreEvent,
  StoreStatus,
  Transaction,
  TxnRequest,
  TxnResponse,
  WatchEnd,
  WatchRequest,
  WatchSink,
} from './store.ts';
export { StoreError, type StoreErrorCode, type StoreErrorFacts, storeErrors } from './store-error.ts';
export { PeerCredentials, type PeerTls, type RestrictedServers } from './transport/peer-credentials.ts';

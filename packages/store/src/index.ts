export { runCore } from './consensus/core-runner.ts';
export { dataDirectoryId } from './consensus/data-directory.ts';
export { assertStopped } from './consensus/open-log.ts';
export type { OpenCoreLink } from './embedded/core-link.ts';
export { type EmbeddedStore, openEmbeddedStore } from './embedded/embedded-store.ts';
export type { Admission, MemberStatus, Members, NewMember } from './embedded/members.ts';
export { defaultRaftTimings, type EmbeddedStoreOptions } from './embedded/options.ts';
export { type ScheduledSnapshots, scheduledSnapshots } from './embedded/scheduled-snapshots.ts';
export { openEtcdStore } from './etcd/etcd-backend.ts';
export type { Disk, DiskFile, Level } from './host/disk.ts';
export { boundedRange, inRange, prefixRange } from './key-range.ts';
export type { CoreTimings } from './link/core-messages.ts';
export { type MemoryStore, memoryStore } from './memory/memory-store.ts';
export { clockResetCause, gapAt } from './mvcc/history-breaks.ts';
export { type RecoverOptions, recoverMember } from './recovery/recover-member.ts';
export { type Restored, type RestoreOptions, restoreSnapshot } from './recovery/restore-snapshot.ts';
export { inspectMember, readStoppedMember } from './recovery/stopped-member.ts';
export { membersBeforeRecoveries, readEpoch } from './recovery/stored-epoch.ts';
export { chooseSurvivor, type Survivor } from './recovery/survivor-choice.ts';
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
export type {
  Compare,
  Consistency,
  Fence,
  HistoryPage,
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
  WatchSink,
} from './store.ts';
export { StoreError, type StoreErrorCode, storeErrors } from './store-error.ts';
export { PeerCredentials, type RestrictedServers } from './transport/peer-credentials.ts';

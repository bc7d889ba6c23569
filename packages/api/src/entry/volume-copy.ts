// `@berth/api/volume-copy`: volume snapshots, moves and standby copies.
export { snapshotsOn, snapshotText } from '../snapshot/node-snapshots.ts';
export { snapshotDefinitions } from '../snapshot/snapshot-definitions.ts';
export {
  snapshotGroup,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotClass,
  type VolumeSnapshotContent,
} from '../snapshot/snapshot-objects.ts';
export {
  awaitsClone,
  type CloneRecord,
  type CloneTask,
  cloneRecordOf,
  isSnapshotDirectory,
  parseSnapshotGroup,
  type SnapshotGroup,
  type SnapshotPart,
  type SnapshotTask,
  snapshotCheck,
  snapshotDirectory,
  snapshotGroupAnnotation,
  snapshotPartsDirectory,
  type TaskOwner,
  withCloneRecord,
} from '../storage/v1/clone-record.ts';
export {
  type CopyState,
  copyStateOf,
  isSameStandby,
  olderThanRestore,
  refreshLocation,
  type Standby,
  withAttempt,
  withChecks,
  withCopyState,
  withFailover,
  withInventory,
  withoutFailover,
  withStandbyInventory,
} from '../volume/standby-state.ts';
export {
  type CopyAttempt,
  copyLocations,
  type FoundCopy,
  hasSucceeded,
  standbyLocations,
  type VolumeCheck,
  type VolumeCopies,
  type VolumeMove,
  type VolumeStandby,
  volumeCopiesAnnotation,
  volumeCopiesOf,
  withVolumeCopies,
} from '../volume/volume-copies.ts';

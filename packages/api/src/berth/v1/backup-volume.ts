import { required } from '../../schema/field.ts';
import { choice, flag, int32, int64, list, text, texts, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import type { HostDirectoryCopy, OmittedPath } from '../../volume/host-directories.ts';
import type { TaskFailure } from './task-report.ts';

/** In the order in which a volume passes them. */
const states = [
  'Waiting',
  // The leader checks or creates the repository of the namespace.
  'Preparing',
  'Prepared',
  'Copying',
  // The node has reported its copy.
  'Uploaded',
  // The volume was not moved or replaced during the copy.
  'Copied',
  // The catalog of the target lists the copy.
  'Stored',
  'Verifying',
  'Verified',
  'VerificationFailed',
  'Failed',
] as const;

export interface BackupVolume {
  readonly namespace: string;
  readonly claim: string;
  readonly claimUid: string;
  readonly state: (typeof states)[number];
  readonly startedAt?: string;
  readonly node?: string;
  readonly directory?: string;
  readonly snapshot?: string;
  readonly files?: number;
  readonly bytes?: number;
  readonly consistency?: 'Consistent' | 'Inconsistent' | 'Unknown';
  readonly inconsistency?: string;
  readonly pauseWarning?: string;
  readonly message?: string;
  readonly reason?: TaskFailure;
  readonly repeats?: number;
  readonly waitingSince?: string;
  readonly isPin?: boolean;
  readonly hostPaths?: readonly string[];
  readonly hostDirectories?: readonly HostDirectoryCopy[];
  readonly omittedPaths?: readonly OmittedPath[];
  readonly onOtherDisk?: readonly string[];
  /** The `SavedServer`s as JSON. */
  readonly servers?: string;
}

const hostDirectory: Message<HostDirectoryCopy> = message({
  name: 'berth.v1.HostDirectoryCopy',
  description: 'The copy of a directory or a file of a node.',
  fields: {
    path: required(text(1, 'The path on the node.')),
    snapshot: required(text(2, 'The ID of the restic snapshot.')),
    bytes: required(int64<number>(3, 'The size of its files.', { min: 0 })),
    isFile: flag(4, 'The path is a single file.'),
    files: int64<number>(5, 'The number of its files.', { min: 0, keepZero: true }),
  },
});

const omittedPath: Message<OmittedPath> = message({
  name: 'berth.v1.OmittedPath',
  description: 'A path of a node that could not be copied.',
  fields: {
    path: required(text(1, 'The path on the node.')),
    reason: required(text(2, 'Why it could not be copied.')),
  },
});

export const backupVolume: Message<BackupVolume> = message({
  name: 'berth.v1.BackupVolume',
  description: 'The progress and the result of a backup for one claim.',
  fields: {
    namespace: required(text(1, 'The namespace of the claim.')),
    claim: required(text(2, 'The name of the claim.')),
    claimUid: required(text(3, 'The UID of the claim.')),
    state: required(choice(4, 'How far the copy is. It can be restored from the state Stored on.', { values: states })),
    startedAt: time(5, 'When the work on the namespace began.'),
    node: text(6, 'The node that copies the volume.'),
    directory: text(7, 'The directory of the volume on that node.'),
    snapshot: text(8, 'The ID of the restic snapshot.'),
    files: int64<number>(9, 'The number of files in the copy.', { min: 0 }),
    bytes: int64<number>(10, 'The size of those files.', { min: 0 }),
    consistency: choice(11, 'Whether the copy shows the volume at one instant. Older agents do not report it.', {
      values: ['Consistent', 'Inconsistent', 'Unknown'],
    }),
    inconsistency: text(12, 'Why the copy is not consistent.'),
    message: text(13, 'The progress of the node, or why the copy or its verification failed.'),
    repeats: int32(14, 'How often the copy began again, because a move or a failover interrupted it.', { min: 0 }),
    waitingSince: time(15, 'Since when the copy waits for a move or a failover.'),
    reason: choice(16, 'Why the copy failed, if the cause is one of these.', {
      values: ['NoRepository', 'TargetFull'],
    }),
    isPin: flag(17, 'The claim only keeps a service on its node, so its own volume does not count as data.'),
    hostPaths: texts(18, 'The directories and files of the node that are to be copied with the claim.'),
    hostDirectories: list(19, 'The copies of those that hold data.', hostDirectory),
    pauseWarning: text(20, 'Present if the pause of the pods has sufficed, but was near its limit.'),
    omittedPaths: list(21, 'Those paths, or paths inside them, that could not be copied.', omittedPath),
    onOtherDisk: texts(22, 'The paths that are on another disk than a target directory. A dot stands for the volume.'),
    servers: text(23, 'Until the backup is stored, its database servers and their tables, in an internal format.'),
  },
});

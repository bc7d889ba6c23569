import type { ResticTask } from '@berth/api';
import type { HostDirectoryCopy, OmittedPath } from '@berth/api/backup';
import type { StoredCopy } from './repository.ts';
import type { RepositoryAccess } from './restic-process.ts';

/**
 * How a server sends a task to the agent's own HTTP server. `nodes/proxy` reaches that server too, but does not forward
 * this method. The body is a `VolumeTask`, and the response is one `TaskEvent` per line. Closing the connection cancels.
 */
export const volumeTaskRequest = { method: 'REPORT', path: '/backup' } as const;

/** An agent sends an event at least this often. */
export const heartbeatMs = 1_000;

/** A task with its credentials. The result of `probe` is the ID of the repository as the node sees it. */
export type VolumeTask =
  | ResticTask<RepositoryAccess>
  | { readonly kind: 'probe'; readonly repository: RepositoryAccess }
  /** The result is whether the directory is on another disk than the volumes. */
  | { readonly kind: 'compare-disks'; readonly directory: string };

/** What a node needs to send PostgreSQL's log of one namespace to one target. */
export interface LogAccess {
  readonly repositories: Readonly<Record<'log' | 'volumes', RepositoryAccess>>;
  readonly namespaceUid: string;
  readonly epoch: number;
}

export interface CopiedVolume extends StoredCopy {
  readonly claim: string;
  readonly directory: string;
  readonly hostDirectories?: readonly HostDirectoryCopy[];
  /** A host path of the task that is in neither list holds no data. Agents before 0.7.0 copy all paths or none. */
  readonly omittedPaths?: readonly OmittedPath[];
  /** For a target that is a directory: `ownVolume` and the host paths, if the target is on another disk than they are. */
  readonly onOtherDisk?: readonly string[];
  /** Whether the copy shows the volume at one instant. Absent if the agent is too old to say. */
  readonly isConsistent?: boolean;
  /** Why the copy is not consistent. Present only if `isConsistent` is false. */
  readonly inconsistency?: string;
  /** Present if the pause has sufficed, but was near its limit. */
  readonly pauseWarning?: string;
  /** The `SavedServer`s of the volume and its host directories, as JSON. Absent before 0.7.0. */
  readonly servers?: string;
}

export type TaskEvent =
  | { readonly kind: 'progress'; readonly text: string }
  | { readonly kind: 'done'; readonly result?: unknown }
  | { readonly kind: 'failed'; readonly message: string };

/** How a server sends an archive to an agent, or asks for one. The query parameter `task` is an `ArchiveTask` as JSON. */
export const archiveRequest = { method: 'REPORT', path: '/volume-archive' } as const;

export type ArchiveTask =
  /** The body is for the `stage-local` task with this directory. */
  | { readonly kind: 'upload'; readonly directory: string }
  /** With `isNested`, the names in the archive begin with `volume` instead of a dot. */
  | {
      readonly kind: 'download';
      readonly directory: string;
      readonly pauseSeconds: number;
      readonly isNested: boolean;
    };

import type { TaskReport } from '../../berth/v1/task-report.ts';
import type { ApiObject } from '../../kind/api-object.ts';
import type { Kind } from '../../kind/kind.ts';
import type { Section } from '../../section/section.ts';
import type { LocalSource } from '../../volume/backup-annotations.ts';
import type { HostDirectoryCopy, HostPathRules, OmittedPath } from '../../volume/host-directories.ts';
import type { LogRecovery } from '../../wal/log-histories.ts';
import type { SnapshotTask, TaskOwner } from './clone-record.ts';
import type { ConversionTask } from './conversion-task.ts';
import { type VolumeTask, volumeTasksSection } from './volume-tasks.ts';

/** The repository of a namespace's volumes in a BackupTarget. The agent gets its credentials when it starts the task. */
export interface RepositoryName {
  readonly target: string;
  readonly namespace: string;
}

interface SavedDirectory<Repository> {
  readonly repository: Repository;
  readonly snapshot: string;
  /** The name of the directory in the snapshot. */
  readonly saved: string;
  readonly bytes: number;
  /** A server adds it together with the credentials. */
  readonly owner?: TaskOwner;
}

/** The host directories of a restore. The result of its `stage` and `commit` is a list of `RestoredHostDirectory`. */
export interface HostRestore {
  readonly id: string;
  readonly copies: readonly HostDirectoryCopy[];
  readonly rules?: HostPathRules;
}

export interface StagedLog<Repository> extends LogRecovery {
  /** The restore replaces data, so it fails instead of giving an earlier moment than was asked for. */
  readonly isExact: boolean;
  /** A server adds these together with the credentials. `intoUid` is that of the namespace of the Restore. */
  readonly access?: { readonly repository: Repository; readonly intoUid: string };
}

/** The staged data has every commit from before this time. */
export interface RecoveredLog {
  readonly recoveredMs: number;
}

/** A task fails unless its result names its host directories, so that none counts as stored or restored by mistake. */
export const hostDirectoriesIgnored = 'its result does not include all host directories';

/** As `stage`, from a snapshot on the node or from an upload. */
export interface LocalStageTask {
  readonly kind: 'stage-local';
  readonly directory: string;
  readonly id: string;
  readonly isNew: boolean;
  readonly host?: HostRestore;
  readonly source: LocalSource;
  /** The expected size of an upload; 0 if it is not known. */
  readonly bytes: number;
  /** A server adds this field and the next when the node starts the task. */
  readonly owner?: TaskOwner;
  /** Where a snapshot has the files of the claim, and those of each host path, relative to `volumes`. */
  readonly saved?: { readonly claim: string; readonly host: Readonly<Record<string, string>> };
}

export type ResticTask<Repository = RepositoryName> =
  /** Copies the volumes between the hooks of the pods that use them. The result is a list of `CopiedVolume`. */
  | {
      readonly kind: 'backup';
      readonly repository: Repository;
      readonly namespace: string;
      readonly tags: readonly string[];
      /** The name of the target. A server adds it together with the credentials. */
      readonly target?: string;
      readonly hostRules?: HostPathRules;
      readonly volumes: readonly {
        readonly claim: string;
        readonly directory: string;
        readonly hostPaths?: readonly string[];
        /** The paths that a server has removed from `hostPaths`. */
        readonly refused?: readonly OmittedPath[];
      }[];
    }
  /** Restores into a temporary directory, compares the files with the snapshot, and removes them. The result is `hostDirectories`. */
  | ({ readonly kind: 'verify'; readonly hostDirectories?: readonly HostDirectoryCopy[] } & SavedDirectory<Repository>)
  /** Restores beside the volume's directory, which stays as it is. With `log`, its result has a `RecoveredLog` too. */
  | ({
      readonly kind: 'stage';
      readonly directory: string;
      readonly id: string;
      readonly isNew?: boolean;
      readonly host?: HostRestore;
      readonly log?: StagedLog<Repository>;
    } & SavedDirectory<Repository>)
  | LocalStageTask
  /** Gives the staged files the name of the directory. Fails while a pod runs with the claim. */
  | {
      readonly kind: 'commit';
      readonly directory: string;
      readonly id: string;
      readonly namespace: string;
      readonly claim: string;
      readonly host?: HostRestore;
      /** The data comes from another stack, so its project files are those of that stack. */
      readonly isRefill?: boolean;
      /** Only this restore uses the name, so an existing directory is its result. Otherwise that becomes an orphan. */
      readonly isNew?: boolean;
    }
  | { readonly kind: 'discard'; readonly directory: string; readonly host?: HostRestore };

export type NodeTask = VolumeTask | SnapshotTask | ResticTask | ConversionTask;

export function isResticTask(task: NodeTask): task is ResticTask {
  return ['backup', 'verify', 'stage', 'stage-local', 'commit', 'discard'].includes(task.kind);
}

/** The section `volume-tasks`, with the tasks of all sources. */
export const nodeTasksSection: Section<NodeTask, Readonly<Record<string, TaskReport>>> = {
  name: volumeTasksSection.name,
};

/** Followed by the ID of a restic task. It returns the task with its credentials, to the node that it is assigned to. */
export const nodeTaskPath = '/berth/v1/node-tasks/';

/** Followed by `NAMESPACE/CLAIM`. It takes the archive of an import, and returns that of an export. */
export const volumeArchivesPath = '/berth/v1/volume-archives/';

export interface AssignedTask<Task extends NodeTask = NodeTask> {
  /** Unique in the cluster. An agent runs an ID once, so a new attempt needs a new one. */
  readonly id: string;
  readonly nodeName: string;
  readonly task: Task;
}

/** Derives the tasks of nodes from the objects of one kind, and records the nodes' reports in those objects. */
export interface TaskSource<T extends ApiObject = ApiObject, Task extends NodeTask = NodeTask> {
  /** A custom resource is written with the definition that is served at that time. */
  readonly kind: Pick<Kind<T>, 'resource'>;
  /** The part of the object that `withReports` changes. */
  readonly part: 'object' | 'status';
  /** What nodes have to do for the object now. A task that is no longer listed is stopped. */
  tasks(object: T): readonly AssignedTask<Task>[];
  /** `reports` covers only current tasks of this object on this node, by ID. Undefined if nothing changes. */
  withReports(object: T, nodeName: string, reports: ReadonlyMap<string, TaskReport>, nowMs: number): T | undefined;
}

import type { StoredCopy } from './repository.ts';
import type { RepositoryAccess } from './restic-process.ts';

/**
 * How a server sends a task to the agent's own HTTP server. `nodes/proxy` reaches that server too, but does not forward
 * this method. The body is a `VolumeTask`, and the response is one `TaskEvent` per line. Closing the connection cancels.
 */
export const volumeTaskRequest = { method: 'REPORT', path: '/backup' } as const;

/** An agent sends an event at least this often. */
export const heartbeatMs = 1_000;

interface SavedDirectory {
  readonly repository: RepositoryAccess;
  readonly snapshot: string;
  /** The name of the directory in the snapshot. */
  readonly saved: string;
  readonly bytes: number;
}

export type VolumeTask =
  /** Copies the volumes between the hooks of the pods that use them. The result is a list of `CopiedVolume`. */
  | {
      readonly kind: 'backup';
      readonly repository: RepositoryAccess;
      readonly namespace: string;
      readonly tags: readonly string[];
      readonly volumes: readonly { readonly claim: string; readonly directory: string }[];
    }
  /** The result is the ID of the repository as the node sees it. */
  | { readonly kind: 'probe'; readonly repository: RepositoryAccess }
  /** Restores into a temporary directory, compares the files with the snapshot, and removes them. */
  | ({ readonly kind: 'verify' } & SavedDirectory)
  /** Restores beside the volume's directory, which stays as it is. */
  | ({ readonly kind: 'stage'; readonly directory: string; readonly id: string } & SavedDirectory)
  /** Replaces the volume's directory with the staged one. Fails while a pod runs with the claim. */
  | {
      readonly kind: 'commit';
      readonly directory: string;
      readonly id: string;
      readonly namespace: string;
      readonly claim: string;
    }
  | { readonly kind: 'discard'; readonly directory: string };

export interface CopiedVolume extends StoredCopy {
  readonly claim: string;
  readonly directory: string;
  /** Whether the copy shows the volume at one instant. Absent if the agent is too old to say. */
  readonly isConsistent?: boolean;
  /** Why the copy is not consistent. Present only if `isConsistent` is false. */
  readonly inconsistency?: string;
}

export type TaskEvent =
  | { readonly kind: 'progress'; readonly text: string }
  | { readonly kind: 'done'; readonly result?: unknown }
  | { readonly kind: 'failed'; readonly message: string };

import type { SavedContent } from '../../databases/saved-servers.ts';
import type { ApiObject } from '../../kind/api-object.ts';
import type { CopyCaveats } from '../../volume/backup-annotations.ts';
import { type BackupStatus, inconsistencyOf } from './backup.ts';

/**
 * The backups in a target. They are not objects of the store, so that they outlive their namespace and their cluster,
 * but RBAC treats them as a resource with the subresources `verify` and `restore`.
 */
export const storedBackups = { group: 'berth.dev', plural: 'storedbackups' } as const;

export interface StoredBackup {
  readonly name: string;
  /** The namespace of the Backup that made it. */
  readonly namespace: string;
  readonly scope: string;
  readonly schedule: string;
  readonly target: string;
  /** When it began, in RFC 3339. */
  readonly time: string;
  /** False if some volumes failed, or some mounts were omitted. */
  readonly isComplete: boolean;
  /** It is incomplete only because of omitted mounts, which later backups may lack too. */
  readonly hasOnlyOmissions?: boolean;
  /** A cluster has written it after another had taken the target over, so it is never `latest`. */
  readonly isAbandoned?: boolean;
  readonly volumes: number;
  /** How many of them are known not to show one instant. A team gets the number for its namespace, and 0 `volumes`. */
  readonly inconsistentVolumes?: number;
  readonly bytes: number;
  /** The ID of its snapshot in the restic repository `cluster`. */
  readonly snapshot: string;
}

/** The phase in lists. `status` is that of its Backup object, if that still exists. */
export function storedBackupPhase(
  { inconsistentVolumes = 0, isComplete }: StoredBackup,
  status: BackupStatus = {},
): 'Completed' | 'PartiallyFailed' | 'Running' {
  if (status.phase === 'Running') return 'Running';
  return isComplete && inconsistentVolumes === 0 ? 'Completed' : 'PartiallyFailed';
}

/** What lists say about a stored backup. `status` is that of its Backup object, if that still exists. */
export function storedBackupNote(
  { inconsistentVolumes = 0, isAbandoned, isComplete, volumes }: StoredBackup,
  status: BackupStatus = {},
): string | undefined {
  const total = volumes === 0 ? "the namespace's" : volumes;
  const counted = inconsistentVolumes > 0 ? `not consistent: ${inconsistentVolumes} of ${total} volumes` : undefined;
  const notes = [status.warning ?? (isComplete ? undefined : status.message), inconsistencyOf(status) ?? counted];
  return (
    status.progress ??
    ([isAbandoned && 'written by a replaced cluster', ...notes].filter(Boolean).join('; ') || undefined)
  );
}

/** A writable mount that a backup lacks, although its owner has not excluded it. */
export interface BackupOmission {
  readonly namespace: string;
  readonly stack?: string;
  /** As in `mountCoverage`. */
  readonly source: string;
  /** With the remedies. */
  readonly message: string;
}

/** The response of `storedbackups/restore`. The client creates the objects, so that its own permissions apply. */
export interface BackupContents {
  readonly time: string;
  readonly namespace: ApiObject;
  readonly objects: readonly ApiObject[];
  /** The value for the parameter `restoreSnapshot`. Servers before 0.3.0 omit it. */
  readonly snapshot?: string;
  /** By UID: why the user may not restore the status of a custom resource. */
  readonly deniedStatus?: Readonly<Record<string, string>>;
  /** For each kind or Secret that is left out, the reason. */
  readonly withheld: readonly string[];
  /** By claim: the value for `berth.dev/restore-from`. It is empty while the destination namespace does not exist. */
  readonly sources: Readonly<Record<string, string>>;
  /** By claim. Servers of earlier releases omit it. */
  readonly caveats?: Readonly<Record<string, CopyCaveats>>;
  /** By claim: the host directories that are restored with it. Servers before 0.4.0 omit it. */
  readonly hostPaths?: Readonly<Record<string, readonly string[]>>;
  /** The loaded images that a second request with `images=true` restores. Servers before 0.3.0 omit it. */
  readonly images?: readonly string[];
  /** Those of `images` that overwrite another build with the same name. */
  readonly replacedImages?: readonly string[];
  /** By claim: why its data is not in the backup. */
  readonly failed: Readonly<Record<string, string>>;
  /** Servers before 0.7.0 omit it. */
  readonly omissions?: readonly BackupOmission[];
  /** By claim or host path. Backups before 0.7.0 have none. */
  readonly contents?: Readonly<Record<string, SavedContent>>;
  /** By each claim whose backup PostgreSQL's archived log can continue: whether its source asks for that. */
  readonly logs?: Readonly<Record<string, boolean>>;
}

/** One line of the response of `storedbackups/verify`. The last one is `finished`. */
export type VerificationEvent =
  { readonly kind: 'progress' | 'passed' | 'failed'; readonly text: string } | { readonly kind: 'finished' };

/** Tells a backup of a namespace from one of the cluster with the same name. */
export function qualifiedBackupName({ name, scope }: Pick<StoredBackup, 'name' | 'scope'>): string {
  return `${name}@${scope.toLowerCase()}`;
}

export function hasBackupName(backup: Pick<StoredBackup, 'name' | 'scope'>, name: string | undefined): boolean {
  return name === backup.name || name === qualifiedBackupName(backup);
}

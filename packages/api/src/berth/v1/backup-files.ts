export interface BackupFile {
  /** Absolute. */
  readonly path: string;
  readonly type: 'directory' | 'file' | 'link' | 'other';
  /** Only a file has a size. */
  readonly bytes?: number;
  /** In RFC 3339. A mount that is only named has none. */
  readonly modifiedAt?: string;
  /** The permissions of the owner, the group and others. */
  readonly mode?: number;
}

/** The response of `storedbackups/restore?files=list`. Its paths are those in the service's container. */
export interface BackupFileList {
  /** When the backup began. */
  readonly time: string;
  /** The requested file or directory, and its name in a downloaded archive. Absent above the saved mounts. */
  readonly found?: BackupFile & { readonly archivePath: string };
  /** The entries of a directory, or the file itself. */
  readonly items: readonly BackupFile[];
  /** The directory has more entries than `items`. */
  readonly isTruncated: boolean;
  /** The saved mounts below the path. A download does not include them. */
  readonly mounts: readonly string[];
  /** Why the copy does not show one instant. */
  readonly inconsistency?: string;
}

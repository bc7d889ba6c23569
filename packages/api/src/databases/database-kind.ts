/** A server that has an application's data, as far as its image and its ports show it. */
export interface DataStore {
  /** For messages. Products that share a kind are joined with ` or `. */
  readonly title: string;
  /** A `secondary` store has a cache, a search index or statistics, so the application's records are elsewhere. */
  readonly role: 'primary' | 'secondary' | 'queue';
  /** Matches the last part of a repository. Such an image may also run only a client, and others may run the server. */
  readonly images?: RegExp;
  /** Those of the server and its connection poolers. */
  readonly ports: readonly number[];
  /** Hosting providers also use these ports. In a container, they belong to other programs. */
  readonly hostedPorts?: readonly number[];
}

/** A store whose running server Berth recognizes, and whose files it protects from a second server. */
export interface DatabaseKind extends DataStore {
  /** A DNS label. It is stored in the conditions of pods, so it must not change. */
  readonly name: string;
  readonly images: RegExp;
  /** The common images keep their data in one of these directories, or below it. */
  readonly directories: readonly string[];
  /** The environment variable that moves the data directory, and the directory without it. */
  readonly directoryVariable?: { readonly name: string; readonly default: string };
  /** A directory with one of these files is a data directory. */
  readonly markers: readonly string[];
  /** Only for a server that does not lock its files: a file that each start leaves, and that its backups lack. */
  readonly runMarker?: string;
  /** The file names of the server's executable. */
  readonly programs: readonly string[];
  /** A directory outside the search path that has the programs in `VERSION/bin`. */
  readonly versionsDirectory?: string;
  /** Other programs that start the server. */
  readonly launchers: readonly string[];
  /** The server holds a lock of the kernel on its files, which a second server in another container sees. */
  readonly locksFiles: boolean;
  /**
   * How a running server shows its data directory: as its `working directory`, or by `open files` with the name of a
   * marker. A server that `keeps data in memory` also has it as its working
   * directory, which may not have a marker yet.
   */
  readonly evidence: 'working directory' | 'open files' | 'keeps data in memory';
}

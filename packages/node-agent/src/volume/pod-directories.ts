import { join } from 'node:path';

/** Where log shippers look: the parent of `pods` and `containers`. */
export const defaultLogDir = '/var/log';

/**
 * The host paths of pod files, as the engine sees them. An agent in a container reaches them through `root`
 * (`/proc/1/root`), so that nothing has to be mounted into it.
 */
export class PodDirectories {
  /** Prefix of the agent's own view of the machine's files; empty when they are the same. */
  readonly root: string;
  readonly #dataDir: string;
  readonly #runtimeDir: string;
  readonly #logDir: string;

  /** Both directories are absolute. `runtimeDir` must be a tmpfs, because Secrets are written below it. */
  constructor(options: {
    readonly root: string;
    readonly dataDir: string;
    readonly runtimeDir: string;
    readonly containerLogDir?: string | undefined;
  }) {
    this.root = options.root;
    this.#dataDir = options.dataDir;
    this.#runtimeDir = options.runtimeDir;
    this.#logDir = options.containerLogDir ?? defaultLogDir;
  }

  get onDisk(): string {
    return join(this.#dataDir, 'pods');
  }

  /** The directory of local persistent volumes, which outlive pods. */
  get persistent(): string {
    return join(this.#dataDir, 'volumes');
  }

  /** Exists once `persistent` has its marker file. */
  get volumesRecord(): string {
    return join(this.#dataDir, 'volumes-marked');
  }

  /** A record for each host directory that a restore has replaced. */
  get hostRestores(): string {
    return join(this.#dataDir, 'host-restores');
  }

  /** By namespace: the records of delivered project files, and the copies of the files that they have replaced. */
  get projectFiles(): string {
    return join(this.#dataDir, 'project-files');
  }

  /** The unpacked images of image volumes. */
  get imageVolumes(): string {
    return join(this.#dataDir, 'image-volumes');
  }

  /** The logs of removed containers. */
  get retainedLogs(): string {
    return join(this.#dataDir, 'retained-logs');
  }

  get inMemory(): string {
    return join(this.#runtimeDir, 'pods');
  }

  /** Maps a host path to the path at which the agent reaches it. */
  own(path: string): string {
    return this.root + path;
  }

  /**
   * The source of a `hostPath` volume. Log shippers that mount `/var/log` get this node's logs even if they are
   * elsewhere.
   */
  hostPath(path: string): string {
    const found = /^\/var\/log(\/(?:pods|containers)(?:\/.*)?|\/?)$/.exec(path);
    return found === null || this.#logDir === defaultLogDir ? path : join(this.#logDir, found[1] ?? '');
  }

  podOnDisk(uid: string): string {
    return join(this.onDisk, uid);
  }

  podInMemory(uid: string): string {
    return join(this.inMemory, uid);
  }

  volumeOnDisk(uid: string, volume: string): string {
    return join(this.podOnDisk(uid), 'volumes', volume);
  }

  /** The directory with the records of a pod's CSI mounts. */
  csiMountRecords(uid: string): string {
    return join(this.podOnDisk(uid), 'drivers');
  }

  persistentVolume(directory: string): string {
    return join(this.persistent, directory);
  }

  /** Holds the files from a backup until they replace the volume's directory. */
  restoreStaging(directory: string): string {
    return join(this.persistent, `.restore-${directory}`);
  }

  volumeInMemory(uid: string, volume: string): string {
    return join(this.podInMemory(uid), 'volumes', volume);
  }

  /** The mount points of a container's subPaths. They are on tmpfs, because mounts do not survive a reboot either. */
  subPaths(uid: string, container: string): string {
    return join(this.podInMemory(uid), 'sub-paths', container);
  }

  /** A container's own copies of the files of Secrets and ConfigMaps. */
  containerFiles(uid: string, container: string): string {
    return join(this.podInMemory(uid), 'files', container);
  }

  identityFile(uid: string, file: 'hosts' | 'hostname' | 'resolv.conf'): string {
    return join(this.podOnDisk(uid), 'etc', file);
  }

  stopCauseFile(uid: string, container: string): string {
    return join(this.podOnDisk(uid), `stop-cause-${container}.json`);
  }

  terminationFile(uid: string, container: string, attempt: number): string {
    return join(this.podOnDisk(uid), 'termination', container, String(attempt));
  }
}

import type { Readable } from 'node:stream';
import type { ImageHealthcheck } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { ContainerRecord } from './container-record.ts';
import type { ContainerLimits, ContainerSpec } from './container-spec.ts';
import type { StoredBlob } from './layer-blobs.ts';
import type { EngineLogFile } from './log-format.ts';

/**
 * The agent's interface to the container engine. Every method rejects with an `EngineError`. Production uses Docker;
 * tests and the simulation use a deterministic fake.
 */
export interface Engine {
  info(): Promise<EngineInfo>;

  /** All containers that carry these labels, whatever their state, as they are now. */
  list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerRecord[]>;
  inspect(containerId: string): Promise<ContainerRecord>;
  /**
   * Returns the container ID. Rejects with `conflict` if the name is taken, and `not-found` if the image is missing.
   */
  create(spec: ContainerSpec): Promise<string>;
  /** Also starts an exited container again, with its files and its log. */
  start(containerId: string): Promise<void>;
  /** Rejects with `conflict` if the name is taken. */
  rename(containerId: string, name: string): Promise<void>;
  /** Changes the limits of a running container without a restart. Rejects if the kernel does not accept them. */
  resize(containerId: string, limits: ContainerLimits): Promise<void>;
  /** The current size of the container's writable layer. */
  writtenBytes(containerId: string): Promise<number>;
  /** Sends a signal, e.g. `SIGTERM`; nothing happens when the container does not run (any more). */
  signal(containerId: string, signal: string): Promise<void>;
  /** Whether the engine itself has paused the container. It does not know of Berth's pauses. */
  isPaused(containerId: string): Promise<boolean>;
  /** Ends a pause of the engine. Rejects unless the container's cgroup is frozen. */
  unpause(containerId: string): Promise<void>;
  /** Kills and removes a container. Does nothing if it does not exist. */
  remove(containerId: string): Promise<void>;
  /** Runs a command in the container and waits for it to exit, or ends it after `timeoutMs`. */
  exec(containerId: string, request: ExecRequest): Promise<ExecResult>;
  /** Starts a command in the container with its streams attached. */
  openExec(containerId: string, request: OpenExecRequest): Promise<LiveProcess>;
  /** Attaches to the main process of a running container. Detaching never kills that process. */
  attach(containerId: string, request: AttachRequest): Promise<LiveProcess>;
  /** Output of a container, in the order the engine recorded it. Ends with the container when `follow` is set. */
  logs(containerId: string, request: LogRequest, signal: AbortSignal): AsyncIterable<LogChunk>;
  /** Undefined when the engine keeps the container's output in no file. */
  logFile(containerId: string): Promise<EngineLogFile | undefined>;

  /** Returns undefined if the image is not on this host. */
  inspectImage(reference: string): Promise<ImageRecord | undefined>;
  pullImage(reference: string, credentials: RegistryCredentials | undefined, watcher?: PullWatcher): Promise<void>;
  /** The digest that a tag has in its registry. It pulls nothing, and rejects as a pull does. */
  resolveImage?(reference: string, credentials: RegistryCredentials | undefined): Promise<string>;
  listImages(): Promise<readonly ImageRecord[]>;
  /**
   * Removes an image with all its tags, unless any container uses it, including stopped ones and those of other tools.
   */
  removeImage(imageId: string): Promise<'removed' | 'in-use' | 'missing'>;
  /**
   * A directory of an image as a tar archive, or undefined if it does not exist. The archive of `/` has no top-level
   * directory. `labels` are set on a temporary container, which is removed once the archive has been read. A leftover
   * container is removed by the next call with the same labels.
   */
  imageFiles(
    reference: string,
    path: string,
    labels: Readonly<Record<string, string>>,
  ): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** Whether one of the paths exists in the image. `labels` are those of `imageFiles`. */
  imageHasFile(reference: string, paths: readonly string[], labels: Readonly<Record<string, string>>): Promise<boolean>;
  /** Loads images and their tags from a `docker save` archive. */
  loadImages(archive: Readable): Promise<void>;
  /** The output of `docker save`, without the image's names. */
  saveImage(imageId: string): Promise<Readable>;
  /** Makes an image of one layer out of a tar archive. */
  importImage(archive: Uint8Array | Readable, reference: string, content: ImageContent): Promise<void>;
  /** Gives an image another name, with a tag. */
  tagImage(reference: string, name: string): Promise<void>;
  /** A directory of a container, including its volumes, as a tar archive; undefined when it has none at this path. */
  containerFiles(containerId: string, path: string): Promise<AsyncIterable<Uint8Array> | undefined>;

  /**
   * Emits events for containers with these labels, and resolves when `signal` fires or the stream breaks. Earlier
   * events are not replayed, so list the containers after the watch has opened.
   */
  watch(labels: Readonly<Record<string, string>>, watcher: EngineWatcher, signal: AbortSignal): Promise<void>;
}

export interface PullWatcher {
  /** Cancels the pull. */
  readonly signal: AbortSignal;
  /** Called when the pull has advanced; not when the engine only repeats itself. */
  readonly onProgress: () => void;
}

/** The metadata of an imported image. */
export interface ImageContent {
  readonly entrypoint: readonly string[];
  /** The value of the label `berth.dev/image`, by which cleanup finds the image. */
  readonly purpose: string;
}

export interface EngineWatcher {
  /** Called once the watch is established. No later event is missed. */
  opened(): void;
  event(event: EngineEvent): void;
}

/** A hint that a container has changed. Call `inspect` for its current state. */
export interface EngineEvent {
  /** `stopped` follows `died` if a client stopped the container, possibly as part of a restart. */
  readonly kind: 'started' | 'signalled' | 'died' | 'stopped' | 'removed';
  readonly containerId: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Set for `signalled`, which precedes `died`. */
  readonly signal?: number;
  /** Set for `died`. */
  readonly exitCode?: number;
  readonly atMs: number;
}

/** What the engine enforces through the kernel's cgroup controllers. */
export type CgroupFeature = 'cpu-requests' | 'cpu-limits' | 'memory-limits' | 'process-limits';

export interface EngineInfo {
  /** e.g. `docker`. */
  readonly name: string;
  readonly version: string;
  /** Distinguishes engines on one host. */
  readonly engineId: string;
  readonly architecture: 'amd64' | 'arm64';
  readonly operatingSystem: string;
  readonly kernelVersion: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** Where images and writable layers are stored. */
  readonly rootDirectory: string;
  /** Images are stored in the host's containerd instead. */
  readonly hasSystemContainerdStore: boolean;
  /** The engine has the older image store, which loads an archive without the files of the layers that it has. */
  readonly reusesLayers?: boolean;
  /** The `host[:port]` of the registry for image references without one. */
  readonly defaultRegistry: string;
  /** The cgroup driver: `cgroupfs` or `systemd`. */
  readonly cgroupDriver: string;
  /** The parent cgroup for pods that the engine's label `berth.dev/cgroup-parent` names. */
  readonly cgroupParent?: string | undefined;
  /** The engine drops these settings of a container without an error, because the kernel lacks their controller. */
  readonly unenforced: readonly CgroupFeature[];
  /** Whether the engine accepts devices by their names in the Container Device Interface. */
  readonly hasCdi: boolean;
  /** Those names. Undefined if the engine is too old to list them. */
  readonly cdiDevices?: readonly string[] | undefined;
  /** The names of the configured runtimes, e.g. `runc`. */
  readonly runtimes: readonly string[];
  /** Those that can make a mount recursively read-only. The empty name stands for the default runtime. */
  readonly recursiveReadOnlyRuntimes?: readonly string[];
  /** The enabled security features, such as `seccomp`, `apparmor` and `selinux`. */
  readonly securityFeatures: readonly string[];
  /** Why it cannot run pods, and what to do about it; empty when it can. */
  readonly hindrances: readonly string[];
}

export interface CommandRequest {
  readonly command: readonly string[];
  /** Called when the engine reports that the command has started or never will, unless the request rejects before. */
  readonly onStart?: () => void;
}

export interface ExecRequest extends CommandRequest {
  readonly timeoutMs: number;
  /** Further output is discarded. */
  readonly outputBytesMax: number;
}

export type ExecResult =
  | { readonly kind: 'exited'; readonly exitCode: number; readonly output: string }
  /** `ended` is present if some of its processes cannot be ended safely yet, and resolves when they are gone. */
  | { readonly kind: 'timed-out'; readonly output: string; readonly ended?: Promise<void> };

/** The streams to attach. */
export interface AttachRequest {
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
}

export interface OpenExecRequest extends AttachRequest, CommandRequest {
  readonly tty: boolean;
  readonly settings?: agentV1.ExecSettings | undefined;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** A handle to a running process in a container. */
export interface LiveProcess {
  /** Can be read once, and applies backpressure to the process. Ends when the process exits. */
  readonly output: AsyncIterable<LogChunk>;
  /** Whether the process may keep running after its client closes cleanly. If false, it is abandoned. */
  readonly outlivesClient: boolean;
  /** Returns undefined if more input can be written at once, otherwise a promise that resolves on drain. */
  write(bytes: Uint8Array): Promise<void> | undefined;
  endInput(): void;
  resize(size: TerminalSize): Promise<void>;
  /** Call after the output has ended. Undefined for an attached main process. */
  exitCode(): Promise<number | undefined>;
  /** Call when the client is gone. Closes the input; an exec process also gets SIGHUP, then SIGKILL. Never rejects. */
  abandon(): Promise<void>;
}

export interface LogRequest {
  readonly follow: boolean;
  /** Puts the time (RFC 3339 with nanoseconds) and a space before every line. */
  readonly timestamps: boolean;
  /** Lines from the end; absent = all. */
  readonly tailLines?: number;
  /** Milliseconds since the Unix epoch; absent = from the start. */
  readonly sinceMs?: number;
  /** Lines from this time on are left out, also for `tailLines`. */
  readonly untilMs?: number;
}

export interface LogChunk {
  readonly stream: 'stdout' | 'stderr';
  readonly bytes: Uint8Array;
}

export interface ImageRecord {
  readonly id: string;
  /** Tags and digests, e.g. `web:1`, `web@sha256:…`. */
  readonly names: readonly string[];
  /** The engine has computed the digests among its names itself, and no registry is known to have them. */
  readonly isLocal?: true;
  /** As `ListedImage.contentId`; only known from `inspectImage`. */
  readonly contentId?: string;
  /** As `ListedImage.layers`; only known from `inspectImage`. */
  readonly layers?: readonly string[];
  /** The stored form of `layers`, for an image that an agent has loaded into the containerd image store. */
  readonly layerBlobs?: readonly StoredBlob[];
  /** When the image last got a name. Only known from `inspectImage`, and not after a plain `docker load`. */
  readonly taggedAtMs?: number;
  readonly sizeBytes: number;
  /** `uid[:gid]`, a user's name, or empty. Only known from `inspectImage`. */
  readonly user: string;
  /** The image's default command. Set only by `inspectImage`. */
  readonly entrypoint?: readonly string[];
  readonly arguments?: readonly string[];
  /** `NAME=value`; only known from `inspectImage`. */
  readonly environment?: readonly string[];
  /** Paths of its `VOLUME` instructions; only known from `inspectImage`, as is its `HEALTHCHECK`. */
  readonly volumes?: readonly string[];
  readonly healthcheck?: ImageHealthcheck;
  /** The TCP ports of its `EXPOSE` instructions. */
  readonly ports?: readonly number[];
}

export interface RegistryCredentials {
  readonly server: string;
  readonly username: string;
  readonly password: string;
}

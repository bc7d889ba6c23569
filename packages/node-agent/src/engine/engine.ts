import type { Readable } from 'node:stream';
import type { ImageHealthcheck } from '@berth/api';
import type { ContainerRecord } from './container-record.ts';
import type { ContainerLimits, ContainerSpec } from './container-spec.ts';
import type { EngineLogFile } from './log-format.ts';

/**
 * The container engine as the agent needs it. Every method rejects with an `EngineError`. Docker stands behind it in production, a
 * deterministic fake in tests and in the simulation.
 */
export interface Engine {
  info(): Promise<EngineInfo>;

  /** All containers that carry these labels, whatever their state, as they are now. */
  list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerRecord[]>;
  inspect(containerId: string): Promise<ContainerRecord>;
  /** Answers the new container's id. `conflict` when the name is taken, `not-found` when the image is missing. */
  create(spec: ContainerSpec): Promise<string>;
  start(containerId: string): Promise<void>;
  /** Limits a container that runs otherwise, without a restart. Rejects when the kernel refuses. */
  resize(containerId: string, limits: ContainerLimits): Promise<void>;
  /** What its program has written beside its volumes, as it lies on the disk now. */
  writtenBytes(containerId: string): Promise<number>;
  /** Sends a signal, e.g. `SIGTERM`; nothing happens when the container does not run (any more). */
  signal(containerId: string, signal: string): Promise<void>;
  /** Ends and removes; nothing happens when it does not exist (any more). */
  remove(containerId: string): Promise<void>;
  /** Runs a command inside and waits for its end, or kills it after `timeoutMs`. */
  exec(containerId: string, request: ExecRequest): Promise<ExecResult>;
  /** Starts a command inside whose streams are open to us. */
  openExec(containerId: string, request: OpenExecRequest): Promise<LiveProcess>;
  /** Opens the streams of a running container's own program; that is not ours to end. */
  attach(containerId: string, request: AttachRequest): Promise<LiveProcess>;
  /** Output of a container, in the order the engine recorded it. Ends with the container when `follow` is set. */
  logs(containerId: string, request: LogRequest, signal: AbortSignal): AsyncIterable<LogChunk>;
  /** Undefined when the engine keeps the container's output in no file. */
  logFile(containerId: string): Promise<EngineLogFile | undefined>;

  /** Answers undefined when the image is not on this machine. */
  inspectImage(reference: string): Promise<ImageRecord | undefined>;
  pullImage(reference: string, credentials: RegistryCredentials | undefined, watcher?: PullWatcher): Promise<void>;
  listImages(): Promise<readonly ImageRecord[]>;
  /** Removes an image with all its names, unless a container uses it, whoever made that and whether it runs or not. */
  removeImage(imageId: string): Promise<'removed' | 'in-use' | 'missing'>;
  /**
   * The folder that an image has at a path, as a tar archive; undefined when it has none. The archive of `/` has no top directory. `labels` are those of a container that is made for it, and
   * removed when the archive was read; one that is left over goes with the next call for the same labels.
   */
  imageFiles(
    reference: string,
    path: string,
    labels: Readonly<Record<string, string>>,
  ): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** Takes images with their names from an archive as `docker save` writes it. */
  loadImages(archive: Readable): Promise<void>;
  /** Makes an image of one layer out of a tar archive. */
  importImage(archive: Uint8Array | Readable, reference: string, content: ImageContent): Promise<void>;
  /** Gives an image another name, with a tag. */
  tagImage(reference: string, name: string): Promise<void>;
  /** A directory of a container, including its volumes, as a tar archive; undefined when it has none at this path. */
  containerFiles(containerId: string, path: string): Promise<AsyncIterable<Uint8Array> | undefined>;

  /**
   * Tells of containers with these labels until `signal` fires or the stream breaks, then resolves. What happened before the call
   * or between two calls is not told: list afterwards.
   */
  watch(labels: Readonly<Record<string, string>>, watcher: EngineWatcher, signal: AbortSignal): Promise<void>;
}

export interface PullWatcher {
  /** Cancels the pull. */
  readonly signal: AbortSignal;
  /** Called when the pull has advanced; not when the engine only repeats itself. */
  readonly onProgress: () => void;
}

/** What an imported image is besides its files. */
export interface ImageContent {
  readonly entrypoint: readonly string[];
  /** Its label `berth.dev/image`, by which whoever cleans up finds it. */
  readonly purpose: string;
}

export interface EngineWatcher {
  /** From now on nothing is missed. */
  opened(): void;
  event(event: EngineEvent): void;
}

/** A hint that a container has changed. What it is like now is asked with `inspect`. */
export interface EngineEvent {
  /** `stopped` follows `died` when somebody asked the engine for it, perhaps only to start the container again. */
  readonly kind: 'started' | 'died' | 'stopped' | 'removed';
  readonly containerId: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Of `died`. */
  readonly exitCode?: number;
  readonly atMs: number;
}

export interface EngineInfo {
  /** e.g. `docker`. */
  readonly name: string;
  readonly version: string;
  /** Tells two engines on one machine apart. */
  readonly engineId: string;
  readonly architecture: 'amd64' | 'arm64';
  readonly operatingSystem: string;
  readonly kernelVersion: string;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** Where images and writable layers lie. */
  readonly rootDirectory: string;
  /** Images lie in the machine's containerd instead. */
  readonly hasSystemContainerdStore: boolean;
  /** `host[:port]` of the registry of images that name none. */
  readonly defaultRegistry: string;
  /** Who keeps its control groups: `cgroupfs` (itself) or `systemd`. */
  readonly groupKeeper: string;
  /** Names of the ways in which it can run containers, e.g. `runc`. */
  readonly runtimes: readonly string[];
  /** The enabled ones of `seccomp`, `apparmor`, `selinux` and others. */
  readonly securityFeatures: readonly string[];
  /** Why it cannot run pods, and what to do about it; empty when it can. */
  readonly hindrances: readonly string[];
}

export interface ExecRequest {
  readonly command: readonly string[];
  readonly timeoutMs: number;
  /** What is beyond is thrown away. */
  readonly outputBytesMax: number;
}

export type ExecResult =
  | { readonly kind: 'exited'; readonly exitCode: number; readonly output: string }
  | { readonly kind: 'timed-out'; readonly output: string };

/** Which streams of a program are wanted. */
export interface AttachRequest {
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
}

export interface OpenExecRequest extends AttachRequest {
  readonly command: readonly string[];
  readonly tty: boolean;
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** A program that runs, seen from outside. */
export interface LiveProcess {
  /** To be read once; whoever does not read holds the program back. Ends with the program. */
  readonly output: AsyncIterable<LogChunk>;
  /** Whether it is left to finish after its client has closed in order. Otherwise it is abandoned then. */
  readonly outlivesClient: boolean;
  /** Undefined when it takes more at once; otherwise a promise of when. */
  write(bytes: Uint8Array): Promise<void> | undefined;
  endInput(): void;
  resize(size: TerminalSize): Promise<void>;
  /** After the output has ended. Undefined for a program that is not ours. */
  exitCode(): Promise<number | undefined>;
  /** Nobody is there any more: its input ends, and a program of ours is hung up, then killed. Resolves when it is over; never rejects. */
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
}

export interface LogChunk {
  readonly stream: 'stdout' | 'stderr';
  readonly bytes: Uint8Array;
}

export interface ImageRecord {
  readonly id: string;
  /** Tags and digests, e.g. `web:1`, `web@sha256:…`. */
  readonly names: readonly string[];
  readonly sizeBytes: number;
  /** `uid[:gid]`, a user's name, or empty. Only known from `inspectImage`. */
  readonly user: string;
  /** What a container of it runs that does not say; only known from `inspectImage`. */
  readonly entrypoint?: readonly string[];
  readonly arguments?: readonly string[];
  /** `NAME=value`; only known from `inspectImage`. */
  readonly environment?: readonly string[];
  /** Paths of its `VOLUME` instructions; only known from `inspectImage`, as is its `HEALTHCHECK`. */
  readonly volumes?: readonly string[];
  readonly healthcheck?: ImageHealthcheck;
}

export interface RegistryCredentials {
  readonly server: string;
  readonly username: string;
  readonly password: string;
}

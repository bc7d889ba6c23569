import { Readable } from 'node:stream';
import { realWorld, type World } from '@berth/world';
import type { ContainerRecord } from './container-record.ts';
import type { ContainerLimits, ContainerSpec } from './container-spec.ts';
import { connectDocker, type DockerConnection, negotiateVersion } from './docker-connection.ts';
import { dockerContainerBody, dockerLimits } from './docker-container-body.ts';
import { engineErrorOf } from './docker-error.ts';
import { runDockerExec } from './docker-exec.ts';
import { DockerImageFiles, directoryArchive } from './docker-image-files.ts';
import {
  imageRecordOf,
  importDockerImage,
  listDockerImages,
  loadDockerImages,
  pullDockerImage,
  resolveDockerImage,
  tagParameters,
} from './docker-images.ts';
import { engineInfoOf } from './docker-info.ts';
import { type DockerLogContext, dockerLogFile, dockerLogs } from './docker-logs.ts';
import { attachDocker, openDockerExec } from './docker-process.ts';
import { containerRecord } from './docker-record.ts';
import { watchDocker } from './docker-watch.ts';
import type {
  AttachRequest,
  Engine,
  EngineInfo,
  EngineWatcher,
  ExecRequest,
  ExecResult,
  ImageContent,
  ImageRecord,
  LiveProcess,
  LogChunk,
  LogRequest,
  OpenExecRequest,
  PullWatcher,
  RegistryCredentials,
} from './engine.ts';
import { EngineError, isNotFound } from './engine-error.ts';
import { ImageDigests } from './image-digest.ts';
import type { EngineLogFile } from './log-format.ts';
import type { PulledImages } from './pulled-images.ts';

export interface DockerEngineOptions {
  /** Path of the engine's socket, e.g. `/var/run/docker.sock`. */
  readonly socketPath: string;
  /** The prefix through which this process reaches the engine's paths. Absent if both see the same files. */
  readonly filePrefix?: string;
  /** The request timeout. Defaults to one minute for queries and five minutes for slow operations. */
  readonly requestTimeoutMs?: number;
  /** The engine's data root, from the agent's `EngineFacts`. If absent, the engine is asked for it each time. */
  readonly rootDirectory?: string;
  /** If absent, no image of the containerd image store counts as coming from a registry. */
  readonly pulled?: PulledImages;
  /** Lets several instances share one connection. */
  readonly connection?: DockerConnection;
  readonly world: World;
}

/** Docker Engine (API 1.41 and later) through dockerode. */
export class DockerEngine implements Engine {
  readonly #docker: DockerConnection;
  readonly #world: World;
  readonly #filePrefix: string;
  readonly #imageFiles: DockerImageFiles;
  readonly #digests = new ImageDigests(this);
  readonly #rootDirectory: string | undefined;
  readonly #pulled: PulledImages | undefined;

  constructor(options: DockerEngineOptions) {
    this.#docker = options.connection ?? connectDocker(options.socketPath, options.requestTimeoutMs);
    this.#world = options.world;
    this.#filePrefix = options.filePrefix ?? '';
    this.#rootDirectory = options.rootDirectory;
    this.#pulled = options.pulled;
    this.#imageFiles = new DockerImageFiles(this.#docker, options.world);
  }

  info(): Promise<EngineInfo> {
    return this.#call('reading the engine info', async () => {
      const apiVersion = await negotiateVersion(this.#docker);
      return engineInfoOf(await this.#docker.queries.info(), apiVersion);
    });
  }

  async list(labels: Readonly<Record<string, string>>): Promise<readonly ContainerRecord[]> {
    const filters = { label: labelFilter(labels) };
    const found = await this.#call('listing containers', () =>
      this.#docker.queries.listContainers({ all: true, filters }),
    );
    const records = await Promise.all(
      found.map(({ Id }) =>
        this.inspect(Id).catch((error: unknown) => {
          if (isNotFound(error)) return undefined;
          throw error;
        }),
      ),
    );
    return records.filter((record) => record !== undefined);
  }

  async inspect(containerId: string): Promise<ContainerRecord> {
    const inspect = () => this.#docker.queries.getContainer(containerId).inspect();
    return await this.#digests.addTo(containerRecord(await this.#call('inspecting a container', inspect)));
  }

  async create(spec: ContainerSpec): Promise<string> {
    const created = await this.#call(`creating container ${spec.name}`, () =>
      this.#docker.work.createContainer(dockerContainerBody(spec)),
    );
    return created.id;
  }

  async start(containerId: string): Promise<void> {
    try {
      await this.#docker.work.getContainer(containerId).start();
    } catch (thrown) {
      const error = engineErrorOf(thrown, 'starting a container');
      // 304 means already running. Docker has no status code for a failed start, so all other errors count as one.
      if ((thrown as { statusCode?: unknown }).statusCode === 304) return;
      if (error.code === 'unreachable' || (error.code === 'not-found' && /no such container/i.test(error.message))) {
        throw error;
      }
      throw new EngineError('start-failed', error.message, { cause: thrown });
    }
  }

  async rename(containerId: string, name: string): Promise<void> {
    await this.#call('renaming a container', () => this.#docker.work.getContainer(containerId).rename({ name }));
  }

  async resize(containerId: string, limits: ContainerLimits): Promise<void> {
    await this.#call('resizing a container', () =>
      this.#docker.work.getContainer(containerId).update(dockerLimits(limits)),
    );
  }

  async writtenBytes(containerId: string): Promise<number> {
    // The typings lack this option and its result. Docker walks the files to compute it, which can be slow.
    const question: object = { size: true };
    const response: object = await this.#call('measuring a container', () =>
      this.#docker.work.getContainer(containerId).inspect(question),
    );
    return 'SizeRw' in response ? Number(response.SizeRw) : 0;
  }

  async signal(containerId: string, signal: string): Promise<void> {
    try {
      await this.#call(`sending ${signal}`, () => this.#docker.work.getContainer(containerId).kill({ signal }));
    } catch (error) {
      if (error instanceof EngineError && (error.code === 'conflict' || error.code === 'not-found')) return;
      throw error;
    }
  }

  async isPaused(containerId: string): Promise<boolean> {
    const inspect = () => this.#docker.queries.getContainer(containerId).inspect();
    return (await this.#call('inspecting a container', inspect)).State.Paused;
  }

  async unpause(containerId: string): Promise<void> {
    await this.#call('resuming a container', () => this.#docker.work.getContainer(containerId).unpause());
  }

  async remove(containerId: string): Promise<void> {
    try {
      await this.#call('removing a container', () =>
        this.#docker.work.getContainer(containerId).remove({ force: true, v: true }),
      );
    } catch (error) {
      // 409: another call is removing it right now.
      if (error instanceof EngineError && (error.code === 'conflict' || error.code === 'not-found')) return;
      throw error;
    }
  }

  exec(containerId: string, request: ExecRequest): Promise<ExecResult> {
    return this.#call('running a command in a container', () =>
      runDockerExec(this.#docker.streams, this.#world, containerId, request),
    );
  }

  openExec(containerId: string, request: OpenExecRequest): Promise<LiveProcess> {
    return this.#call('running a command in a container', () =>
      openDockerExec(this.#docker.streams, this.#world, containerId, request),
    );
  }

  attach(containerId: string, request: AttachRequest): Promise<LiveProcess> {
    return this.#call('attaching to a container', () =>
      attachDocker(this.#docker.streams, this.#world, containerId, request),
    );
  }

  logs(containerId: string, request: LogRequest, signal: AbortSignal): AsyncIterable<LogChunk> {
    return dockerLogs(this.#logContext(this.#docker.streams), containerId, request, signal);
  }

  logFile(containerId: string): Promise<EngineLogFile> {
    return this.#call('finding a log', () => dockerLogFile(this.#logContext(this.#docker.queries), containerId));
  }

  #logContext(docker: DockerLogContext['docker']): DockerLogContext {
    return {
      docker,
      filePrefix: this.#filePrefix,
      rootDirectory: async () => this.#rootDirectory ?? (await this.info()).rootDirectory,
      world: this.#world,
    };
  }

  async inspectImage(reference: string): Promise<ImageRecord | undefined> {
    try {
      const image = await this.#call(`inspecting image ${reference}`, () =>
        this.#docker.queries.getImage(reference).inspect(),
      );
      return imageRecordOf(image, this.#pulled);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  async pullImage(
    reference: string,
    credentials: RegistryCredentials | undefined,
    watcher?: PullWatcher,
  ): Promise<void> {
    await pullDockerImage(this.#docker.streams, reference, credentials, watcher);
    await this.#pulled?.add((await this.inspectImage(reference))?.id);
  }

  resolveImage(reference: string, credentials: RegistryCredentials | undefined): Promise<string> {
    return resolveDockerImage(this.#docker.work, reference, credentials);
  }

  listImages(): Promise<readonly ImageRecord[]> {
    return this.#call('listing images', () => listDockerImages(this.#docker.queries, this.#pulled));
  }

  async removeImage(imageId: string): Promise<'removed' | 'in-use' | 'missing'> {
    const image = await this.inspectImage(imageId);
    if (image === undefined) return 'missing';
    // Docker would remove all tags but the last from an image that is in use.
    const filters = { ancestor: [imageId] };
    const users = await this.#call(`looking for containers of image ${imageId}`, () =>
      this.#docker.queries.listContainers({ all: true, filters }),
    );
    if (users.length > 0) return 'in-use';
    // Removing an image with several tags by ID needs `force`, which would also remove an image that is in use.
    const names = image.names.filter((name) => !name.includes('<none>'));
    try {
      for (const name of [...names, imageId]) await this.removeImageName(name);
      return 'removed';
    } catch (error) {
      if (error instanceof EngineError && error.code === 'conflict') return 'in-use';
      throw error;
    }
  }

  /** The image goes with its last name. Rejects with `conflict` if a container then still uses it. */
  async removeImageName(name: string): Promise<void> {
    await this.#call(`removing image ${name}`, () => this.#docker.work.getImage(name).remove()).catch(ignoreNotFound);
  }

  imageFiles(
    reference: string,
    path: string,
    labels: Readonly<Record<string, string>>,
  ): Promise<AsyncIterable<Uint8Array> | undefined> {
    return this.#call(`reading ${path} of image ${reference}`, () => this.#imageFiles.open(reference, path, labels));
  }

  imageHasFile(
    reference: string,
    paths: readonly string[],
    labels: Readonly<Record<string, string>>,
  ): Promise<boolean> {
    return this.#call(`searching image ${reference}`, () => this.#imageFiles.hasAny(reference, paths, labels));
  }

  async saveImage(imageId: string): Promise<Readable> {
    return (await this.#call(`saving image ${imageId}`, () =>
      this.#docker.streams.getImage(imageId).get(),
    )) as Readable;
  }

  loadImages(archive: Readable): Promise<void> {
    return this.#call('loading images', () => loadDockerImages(this.#docker.streams, archive));
  }

  async importImage(archive: Uint8Array | Readable, reference: string, content: ImageContent): Promise<void> {
    // A stream may take longer than the time limit of ordinary work.
    const [docker, stream] =
      archive instanceof Readable
        ? [this.#docker.streams, archive]
        : [this.#docker.work, Readable.from([Buffer.from(archive)])];
    await this.#call(`importing image ${reference}`, () => importDockerImage(docker, stream, reference, content));
  }

  async tagImage(reference: string, name: string): Promise<void> {
    const wanted = tagParameters(name);
    await this.#call(`tagging image ${reference}`, () => this.#docker.work.getImage(reference).tag(wanted));
  }

  async containerFiles(containerId: string, path: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    try {
      return await this.#call(`reading ${path}`, () =>
        directoryArchive(this.#docker.streams.getContainer(containerId), path),
      );
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  watch(labels: Readonly<Record<string, string>>, watcher: EngineWatcher, signal: AbortSignal): Promise<void> {
    const sinceSeconds = Math.floor(this.#world.clock.wallMs() / 1000) - 1;
    return this.#call('watching containers', async () => {
      await negotiateVersion(this.#docker);
      await watchDocker(this.#docker.streams, { labels: labelFilter(labels), sinceSeconds }, watcher, signal);
    });
  }

  async #call<T>(during: string, run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (thrown) {
      throw engineErrorOf(thrown, during);
    }
  }
}

function ignoreNotFound(error: unknown): void {
  if (!isNotFound(error)) throw error;
}

/** Inspects the engine at a socket without starting an agent. Rejects if the engine does not respond. */
export async function inspectEngine(socketPath: string): Promise<EngineInfo> {
  return await new DockerEngine({ socketPath, world: realWorld }).info();
}

function labelFilter(labels: Readonly<Record<string, string>>): string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${value}`);
}

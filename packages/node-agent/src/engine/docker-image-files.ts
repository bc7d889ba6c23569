import type { IncomingMessage } from 'node:http';
import type { World } from '@berth/world';
import type Docker from 'dockerode';
import type { DockerConnection } from './docker-connection.ts';
import { engineErrorOf } from './docker-error.ts';
import { isNotFound } from './engine-error.ts';

type Labels = Readonly<Record<string, string>>;

/** Marks a temporary container that was created to read an image's files. The value identifies the read. */
const readingLabel = 'berth.dev/reading';

/** Reads files of images, each time through a container that never runs. */
export class DockerImageFiles {
  readonly #docker: DockerConnection;
  readonly #world: Pick<World, 'random'>;
  /** The IDs of the reads in progress. */
  readonly #readings = new Set<string>();

  constructor(docker: DockerConnection, world: Pick<World, 'random'>) {
    this.#docker = docker;
    this.#world = world;
  }

  async open(reference: string, path: string, labels: Labels): Promise<AsyncIterable<Uint8Array> | undefined> {
    await using stack = new AsyncDisposableStack();
    const container = await this.#create(stack, reference, labels);
    const archive = await directoryArchive(container, path).catch(undefinedIfMissing);
    if (archive === undefined) return undefined;
    const kept = stack.move();
    return untilEnd(archive, () => kept.disposeAsync());
  }

  async hasAny(reference: string, paths: readonly string[], labels: Labels): Promise<boolean> {
    await using stack = new AsyncDisposableStack();
    const container = await this.#create(stack, reference, labels);
    for (const path of paths) {
      const response = (await container.infoArchive({ path }).catch(undefinedIfMissing)) as IncomingMessage | undefined;
      response?.destroy();
      if (response !== undefined) return true;
    }
    return false;
  }

  async #create(stack: AsyncDisposableStack, reference: string, labels: Labels): Promise<Docker.Container> {
    await this.#removeLeftovers(labels);
    const reading = this.#world.random.uuid();
    this.#readings.add(reading);
    stack.defer(() => void this.#readings.delete(reading));
    const container = await this.#docker.work.createContainer({
      Image: reference,
      // Some images define no command.
      Cmd: ['-'],
      Labels: { ...labels, [readingLabel]: reading },
      HostConfig: { NetworkMode: 'none' },
    });
    return stack.adopt(container, remove);
  }

  /** Removes containers left by a lost response or a killed agent. They would prevent the removal of their images. */
  async #removeLeftovers(labels: Labels): Promise<void> {
    const label = [readingLabel, ...Object.entries(labels).map(([key, value]) => `${key}=${value}`)];
    for (const { Id, Labels } of await this.#docker.queries.listContainers({ all: true, filters: { label } })) {
      // A failed removal must not block a pod. The next read tries again.
      if (!this.#readings.has(Labels[readingLabel] ?? ''))
        await remove(this.#docker.work.getContainer(Id)).catch(() => undefined);
    }
  }
}

function undefinedIfMissing(thrown: unknown): undefined {
  if (!isNotFound(engineErrorOf(thrown, 'reading a file of an image'))) throw thrown;
}

/** The bits of Go's `os.FileMode` in which Docker reports the kind of a file. */
const [directoryBit, linkBit] = [2 ** 31, 2 ** 27];

/** Undefined when the path is not a directory. A link is resolved within the image, as Docker does for its own volumes. */
export async function directoryArchive(
  container: Docker.Container,
  path: string,
): Promise<IncomingMessage | undefined> {
  if (path === '/') return (await container.export()) as IncomingMessage;
  const archive = (await container.getArchive({ path })) as IncomingMessage;
  const header = archive.headers['x-docker-container-path-stat'];
  if (typeof header !== 'string') return archive;
  const { linkTarget = '', mode = 0 } = JSON.parse(Buffer.from(header, 'base64').toString()) as PathStat;
  if ((mode & directoryBit) !== 0) return archive;
  archive.destroy();
  // Docker reports the end of a chain of links, so one more request is enough.
  return (mode & linkBit) === 0 || [path, '/'].includes(linkTarget)
    ? undefined
    : await directoryArchive(container, linkTarget);
}

interface PathStat {
  readonly mode?: number;
  readonly linkTarget?: string;
}

async function remove(container: Docker.Container): Promise<void> {
  try {
    await container.remove({ force: true, v: true });
  } catch (thrown) {
    // Another call has removed it, or is doing so.
    const { code } = engineErrorOf(thrown, 'removing a container');
    if (code !== 'not-found' && code !== 'conflict') throw thrown;
  }
}

async function* untilEnd(
  stream: AsyncIterable<Uint8Array | string>,
  finish: () => Promise<unknown>,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of stream) yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
  } finally {
    await finish();
  }
}

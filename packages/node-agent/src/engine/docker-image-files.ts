import type { World } from '@berth/world';
import type Docker from 'dockerode';
import type { DockerConnection } from './docker-connection.ts';
import { engineErrorOf } from './docker-error.ts';
import { isNotFound } from './engine-error.ts';

type Labels = Readonly<Record<string, string>>;

/** On a container that was made to read the files of its image: which reading it is for. */
const readingLabel = 'berth.dev/reading';

/** Reads files of images, each time through a container that never runs. */
export class DockerImageFiles {
  readonly #docker: DockerConnection;
  readonly #world: Pick<World, 'random'>;
  /** Those under way. */
  readonly #readings = new Set<string>();

  constructor(docker: DockerConnection, world: Pick<World, 'random'>) {
    this.#docker = docker;
    this.#world = world;
  }

  async open(reference: string, path: string, labels: Labels): Promise<AsyncIterable<Uint8Array> | undefined> {
    await this.#removeLeftovers(labels);
    const reading = this.#world.random.uuid();
    this.#readings.add(reading);
    let container: Docker.Container | undefined;
    const finish = async (): Promise<void> => {
      this.#readings.delete(reading);
      if (container !== undefined) await remove(container);
    };
    try {
      container = await this.#docker.streams.createContainer({
        Image: reference,
        // Some images name no program.
        Cmd: ['-'],
        Labels: { ...labels, [readingLabel]: reading },
        HostConfig: { NetworkMode: 'none' },
      });
      return untilEnd(await container.getArchive({ path }), finish);
    } catch (thrown) {
      await finish();
      if (container !== undefined && isNotFound(engineErrorOf(thrown, `reading ${path}`))) return undefined;
      throw thrown;
    }
  }

  /** Of a call whose answer was lost, or an agent that was killed. Such a container keeps its image from ever being removed. */
  async #removeLeftovers(labels: Labels): Promise<void> {
    const label = [readingLabel, ...Object.entries(labels).map(([key, value]) => `${key}=${value}`)];
    for (const { Id, Labels } of await this.#docker.questions.listContainers({ all: true, filters: { label } })) {
      // One that cannot be removed holds up no pod: the next reading tries again.
      if (!this.#readings.has(Labels[readingLabel] ?? ''))
        await remove(this.#docker.work.getContainer(Id)).catch(() => undefined);
    }
  }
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

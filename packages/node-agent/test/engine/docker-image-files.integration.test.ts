import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { DockerEngine } from '../../src/engine/docker-engine.ts';

type Labels = Readonly<Record<string, string>>;

/** The part of the Docker API that is needed to read the files of an image. */
class ScriptedDocker implements AsyncDisposable {
  readonly containers = new Map<string, Labels>();
  losesAnswer = false;
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-docker-'));
  readonly #socketPath = join(this.#directory, 'socket');
  readonly #server = createServer((request, response) => void this.#answer(request, response));
  #made = 0;

  async start(): Promise<void> {
    await once(this.#server.listen(this.#socketPath), 'listening');
  }

  /** The engine client of a new agent process. */
  engine(): DockerEngine {
    return new DockerEngine({ socketPath: this.#socketPath, world: realWorld });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true });
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '', 'http://engine');
    const [, , id = ''] = url.pathname.split('/');
    if (id === 'create') {
      const Id = `c${++this.#made}`;
      this.containers.set(Id, ((await json(request)) as { Labels: Labels }).Labels);
      if (this.losesAnswer) response.destroy();
      else response.writeHead(201).end(JSON.stringify({ Id }));
    } else if (id === 'json') {
      const { label } = JSON.parse(url.searchParams.get('filters') ?? '') as { label: string[] };
      const has = (labels: Labels) =>
        label.every((wanted) =>
          Object.entries(labels).some(([key, value]) => [key, `${key}=${value}`].includes(wanted)),
        );
      response.end(
        JSON.stringify(
          [...this.containers].filter(([, labels]) => has(labels)).map(([Id, Labels]) => ({ Id, Labels })),
        ),
      );
    } else if (request.method === 'DELETE') response.writeHead(this.containers.delete(id) ? 204 : 404).end();
    else response.end('archive');
  }
}

async function open(engine: DockerEngine, node = 'n1'): Promise<AsyncIterable<Uint8Array>> {
  const archive = await engine.imageFiles('db:1', '/data', { node });
  if (archive === undefined) throw new Error('no archive');
  return archive;
}

test('a temporary container whose create response was lost is removed by the next read', async () => {
  await using docker = new ScriptedDocker();
  await docker.start();
  const engine = docker.engine();
  docker.losesAnswer = true;
  await expect(open(engine)).rejects.toMatchObject({ code: 'unreachable' });
  docker.losesAnswer = false;
  expect(await text(await open(engine))).toBe('archive');
  expect([...docker.containers.keys()]).toEqual([]);
});

test('the temporary container of a killed agent is removed, but not those of pods, other nodes or reads in progress', async () => {
  await using docker = new ScriptedDocker();
  await docker.start();
  docker.containers.set('pod', { node: 'n1' });
  await open(docker.engine());
  await open(docker.engine(), 'n2');
  const engine = docker.engine();
  await open(engine);
  await text(await open(engine));
  expect([...docker.containers.keys()]).toEqual(['pod', 'c2', 'c3']);
});

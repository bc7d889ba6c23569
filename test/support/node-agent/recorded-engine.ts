import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export type Recording = 'docker-20.10' | 'docker-26.1-containerd' | 'docker-26.1-no-controllers';

/** The responses of a real engine, by path. */
function recordedResponses(name: Recording): Record<string, object> {
  return JSON.parse(
    readFileSync(join(import.meta.dirname, `../../../packages/node-agent/test/recorded/${name}.json`), 'utf8'),
  );
}

export interface RecordedEngine extends AsyncDisposable {
  readonly socketPath: string;
  /** A directory that is removed with the engine. */
  readonly directory: string;
  /** A test may add and replace responses. Other paths get 404. */
  readonly responses: Record<string, object>;
  /** Each with its method, such as `GET /info`. */
  readonly requests: readonly string[];
}

export async function recordedEngine(name: Recording): Promise<RecordedEngine> {
  const directory = mkdtempSync(join(tmpdir(), 'berth-recorded-'));
  const socketPath = join(directory, 'socket');
  const responses = recordedResponses(name);
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const path = decodeURIComponent((request.url ?? '').replace(/^\/v[\d.]+|\?.*$/g, ''));
    requests.push(`${request.method} ${path}`);
    request.resume().on('end', () => {
      response.writeHead(path in responses ? 200 : 404, { 'content-type': 'application/json' });
      response.end(`${JSON.stringify(responses[path] ?? { message: 'not found' })}\n`);
    });
  });
  await once(server.listen(socketPath), 'listening');
  return {
    ...{ socketPath, directory, responses, requests },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
      rmSync(directory, { recursive: true });
    },
  };
}

import { isVersionAtLeast } from '@berth/api';
import type Docker from 'dockerode';
import { Dockerode } from './docker-library.ts';

/** The newest Docker API version that this code supports. Later versions may change the meaning of requests. */
const newestVersion = '1.50';

/** Docker answers queries from memory. After this long without a response it counts as unreachable. */
const requestTimeoutMs = 60_000;
/** Creating, starting and removing containers wait for the disk. */
const operationTimeoutMs = 300_000;

/** Clients for one engine that differ in their timeouts. */
export interface DockerConnection {
  readonly queries: Docker;
  readonly work: Docker;
  /** For streaming responses, without a timeout: events, logs, exec and pulls. */
  readonly streams: Docker;
}

/** `limitMs` overrides both timeouts. */
export function connectDocker(socketPath: string, limitMs?: number): DockerConnection {
  // Unless `host` is given explicitly, dockerode uses DOCKER_HOST and ignores the socket.
  const options = { socketPath, host: undefined, protocol: 'http', pathPrefix: '/' } as const;
  return {
    queries: new Dockerode({ ...options, timeout: limitMs ?? requestTimeoutMs }),
    work: new Dockerode({ ...options, timeout: limitMs ?? operationTimeoutMs }),
    streams: new Dockerode({ ...options, timeout: 0 }),
  };
}

/** Negotiates the API version. Call it after every reconnection, because the engine may have been upgraded. */
export async function negotiateVersion({ queries, work, streams }: DockerConnection): Promise<string> {
  const setVersion = (version: string | undefined) => {
    for (const { modem } of [queries, work, streams]) Object.assign(modem, { version });
  };
  // Without a version in the path, the engine uses its default.
  setVersion(undefined);
  const { ApiVersion: newest, MinAPIVersion: oldest } = await queries.version();
  const version = commonVersion(newest, oldest);
  setVersion(`v${version}`);
  return version;
}

/** The newest version that both sides support, or the engine's oldest if it has dropped ours. */
export function commonVersion(newest: string, oldest: string = newest): string {
  if (isVersionAtLeast(newestVersion, newest)) return newest;
  return isVersionAtLeast(newestVersion, oldest) ? newestVersion : oldest;
}

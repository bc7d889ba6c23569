import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { ServerEnvironment } from '@berth/control-plane';
import { type MemoryStore, memoryStore } from '@berth/store';
import {
  temporaryDirectory as emptyDirectory,
  recentLog,
  startingServer,
  type TemporaryDirectory,
} from '@berth/testing';
import { realWorld } from '@berth/world';
import { markerFileOf } from '../../../packages/control-plane/src/composition/server-marker.ts';
import type { OpenServerStore } from '../../../packages/control-plane/src/composition/server-store.ts';
import { type Server, startServer } from '../../../packages/control-plane/src/server.ts';
import { parseServerOptions } from '../../../packages/control-plane/src/server-options.ts';

export { freePorts } from '@berth/testing';
export { type Answer, type AnswerBody, ApiClient, adminIdentity } from './api-client.ts';

export interface ServerArguments extends ServerEnvironment {
  readonly name: string;
  readonly dataDir: string;
  readonly ports: readonly number[];
  readonly flags?: readonly string[];
}

/** A complete server on loopback. The ports are API, gateway and peers. */
export async function startTestServer(server: ServerArguments): Promise<Server> {
  const { dataDir, flags = [], name, ports, ...environment } = server;
  const listeners = ['--listen', '--gateway-listen', '--peer-listen'];
  const addresses = listeners.flatMap((flag, at) => [flag, `127.0.0.1:${ports[at]}`]);
  const argv = ['--name', name, '--data-dir', dataDir, ...addresses, ...flags];
  const options = parseServerOptions(argv, { readFile: (path) => readFileSync(path, 'utf8') });
  return await startingServer(() => startServer(options, { logDestination: recentLog, ...environment }));
}

/** An in-memory store. `store` gives access to its leadership. */
export function inMemory(): { readonly openStore: OpenServerStore; readonly store: () => MemoryStore } {
  let store: MemoryStore | undefined;
  return {
    openStore: async ({ addresses }) => {
      store = memoryStore(realWorld, { member: { memberId: '1', ...addresses } });
      return { store, memberId: '1', addMember: async () => undefined, abdicate: async () => undefined };
    },
    store: () => store as MemoryStore,
  };
}

export async function temporaryDirectory(): Promise<TemporaryDirectory> {
  const directory = await emptyDirectory('server');
  return {
    path: directory.path,
    async [Symbol.asyncDispose]() {
      await directory[Symbol.asyncDispose]();
      await rm(markerFileOf(directory.path), { recursive: true, force: true });
    },
  };
}

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { PlainObjects } from '../../../../test/support/registry/plain-objects.ts';
import { addNode } from '../../../../test/support/registry/registry-fixture.ts';
import { type Finished, type Kubectl, kubectl, kubectlPath } from './kubectl.ts';
import { openTlsServer, type TlsServer } from './tls-server.ts';

/** A server with one node, and one release of kubectl that talks to it over TLS with a client certificate. */
export interface KubectlHost {
  readonly server: TlsServer;
  readonly registry: PlainObjects;
  readonly kubectl: Kubectl;
  /** Runs kubectl and expects success with nothing on stderr. */
  ok(...args: readonly string[]): Promise<string>;
  /** Resolves when the object has a deletion timestamp. */
  marked(resource: string, key: string): Promise<void>;
}

/** Generous, because processes are slow on a busy machine. Nothing here waits for a fixed time. */
const scenarioTimeoutMs = 60_000;

/** Sets up one host for the scenarios of a `describe`. It is available once a scenario runs. */
export function kubectlScenarios(release: string): {
  readonly host: KubectlHost;
  scenario(title: string, run: (host: KubectlHost) => Promise<void>): void;
} {
  const host = {} as { -readonly [K in keyof KubectlHost]: KubectlHost[K] };
  beforeAll(async () => {
    Object.assign(host, await openHost(kubectlPath(release) ?? ''));
  });
  afterAll(async () => {
    await host.server?.[Symbol.asyncDispose]();
  });
  return {
    host,
    scenario(title, run) {
      test(title, { timeout: scenarioTimeoutMs }, () => run(host));
    },
  };
}

export function done({ code, out, err }: Finished): string {
  expect([err.replaceAll(/^warning: .*\n/gim, ''), code]).toEqual(['', 0]);
  return out;
}

async function openHost(path: string): Promise<KubectlHost> {
  const server = await openTlsServer({
    openTunnel: async (node, { container }) => [Buffer.from(`${node} ${container} says hello\n`)].values() as never,
  });
  const home = join(server.directory, 'home');
  await mkdir(home);
  await writeFile(join(home, 'editor'), '#!/bin/sh\nsed -i "s/colour: red/colour: blue/" "$1"\n', { mode: 0o755 });
  const { registry, cache } = server.server;
  await addNode(registry);
  const client = kubectl(path, server.kubeconfig, home);
  return {
    server,
    registry,
    kubectl: client,
    ok: async (...args) => done(await client.run(...args)),
    async marked(resource, key) {
      const isMarked = (): boolean => cache.of(resource).get(key)?.metadata.deletionTimestamp !== undefined;
      const { promise, resolve } = Promise.withResolvers<void>();
      using _listener = cache.onChange(() => {
        if (isMarked()) resolve();
      });
      if (isMarked()) resolve();
      await promise;
    },
  };
}

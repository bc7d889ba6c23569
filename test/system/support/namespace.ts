import { afterAll, beforeAll } from 'vitest';
import type { Cluster } from './cluster.ts';
import type { Kubectl } from './kubectl.ts';

/** Creates a namespace for one suite, so that its leftovers do not affect other suites. */
export function suiteNamespace(cluster: Cluster, name: string): Kubectl {
  beforeAll(async () => {
    await cluster.kubectl.run('create', 'namespace', name);
  });
  afterAll(async () => {
    await cluster.kubectl.run('delete', 'namespace', name, '--wait=false');
  });
  return cluster.kubectl.in(name);
}

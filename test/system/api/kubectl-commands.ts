import { afterAll, beforeAll, describe } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { webDeployment } from '../support/manifests.ts';
import { kubectlVersions } from './kubectl-versions.ts';
import { readingCommands } from './reading-commands.ts';
import { writingCommands } from './writing-commands.ts';

/** Common kubectl commands, run with every kubectl version on this machine. */
export function kubectlCommands(cluster: Cluster): void {
  const versions = kubectlVersions(cluster.kubectl);

  describe(versions.map(({ version }) => version).join(', '), () => {
    beforeAll(async () => {
      for (const { kubectl, slug } of versions) {
        await cluster.kubectl.run('create', 'namespace', slug);
        await kubectl.apply(webDeployment({ name: 'web', replicas: 2 }));
      }
      for (const { kubectl } of versions) await kubectl.run('rollout', 'status', 'deployment/web', '--timeout=60s');
    });
    afterAll(() => cluster.kubectl.run('delete', 'namespaces', ...versions.map(({ slug }) => slug), '--wait=false'));

    readingCommands(versions);
    writingCommands(versions);
  });
}

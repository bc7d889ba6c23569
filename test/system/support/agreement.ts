import type { Pod } from '@berth/api';
import { serverUrls } from './api-client.ts';
import type { Cluster } from './cluster.ts';
import { containerIds } from './pod-status.ts';
import { until } from './waiting.ts';

/**
 * Waits until the engines of all hosts run exactly the containers that the API reports, with none duplicated or
 * missing.
 */
export async function untilEnginesAgree(cluster: Cluster, namespace: string, withinMs: number): Promise<void> {
  const engines = (await cluster.nodes()).map(({ name }) => cluster.engineOf(name));
  await until({
    what: `the engines run the containers of ${namespace} that the API reports, and no others`,
    withinMs,
    async poll() {
      const pods = await cluster.kubectl.in(namespace).json<{ items: Pod[] }>('get', 'pods');
      const running = await Promise.all(engines.map((engine) => engine.runningOf({ namespace })));
      return { reported: containerIds(pods.items), running: [...new Set(running.flat().map(({ Id }) => Id))].sort() };
    },
    condition: ({ reported, running }) => String(reported) === String(running),
  });
}

const compared = 'pods,replicasets,deployments,services,endpointslices,configmaps,nodes';

/** Waits until every server returns the same objects. */
export async function untilServersAgree(cluster: Cluster, namespace: string, withinMs: number): Promise<void> {
  const servers = (await serverUrls(cluster)).map((url) =>
    cluster.kubectl.with({}, '--server', url, '--namespace', namespace),
  );
  await until({
    what: 'all servers return the same objects',
    withinMs,
    poll: () => Promise.all(servers.map((server) => server.run('get', compared, '--output', 'yaml'))),
    condition: (answers) => new Set(answers).size === 1,
  });
}

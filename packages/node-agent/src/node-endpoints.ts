import { X509Certificate } from 'node:crypto';
import { kubernetesVersion, type Pod } from '@berth/api';
import type { World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { rotationLimits } from './container-logs/rotated-file.ts';
import type { NodeIdentity } from './identity/node-identity.ts';
import type { AgentMetrics } from './metrics/agent-metrics.ts';
import { cadvisorMetrics, resourceMetrics } from './metrics/container-metrics.ts';
import {
  jsonType,
  type KubeletEndpoint,
  type KubeletEndpoints,
  metricsType,
  textType,
} from './metrics/kubelet-endpoints.ts';
import { MetricText } from './metrics/metric-text.ts';
import { statsSummary } from './metrics/stats-summary.ts';
import type { NodeWork } from './node-work.ts';
import { isMember, isSandbox } from './pod-model/observed-container.ts';
import { NodeStatsReader } from './usage/node-stats.ts';
import { type FileSystemStats, StorageStats } from './usage/storage-stats.ts';
import { volumeInventory } from './volume/copy/volume-inventory.ts';

export interface NodeEndpointsOptions {
  readonly options: AgentOptions;
  readonly work: NodeWork;
  readonly metrics: Pick<AgentMetrics, 'probesOfPods' | 'registry'>;
  readonly identity: () => NodeIdentity;
  readonly isConnected: () => boolean;
  readonly world: World;
}

/** The kubelet endpoints that monitoring tools read. Every response is computed on request. */
export function nodeEndpoints(parts: NodeEndpointsOptions): KubeletEndpoints {
  const { metrics, options, work, world } = parts;
  const { config, containers, host, usage } = work;
  const { commands, engineFacts } = host;
  const engineDirectory = engineFacts.fixed.rootDirectory;
  const reader = new NodeStatsReader({
    containers: () => containers.existing(),
    groups: usage.groups,
    filePrefix: commands.filePrefix,
    clock: world.clock,
  });
  const storage = new StorageStats({ ...host, engineDirectory, config, world });
  const summary: KubeletEndpoint['render'] = async (query) => {
    const pods = new Map(podsOf(work).map((pod) => [pod.metadata.uid, pod]));
    return await statsSummary({
      nodeName: options.name,
      memoryBytes: engineFacts.fixed.memoryBytes,
      stats: await reader.read(),
      usage: usage.meter.measured,
      podOf: (uid) => pods.get(uid),
      storage:
        query.get('only_cpu_and_memory') === 'true'
          ? undefined
          : { stats: storage, dataDir: host.directories.onDisk, engineDirectory },
    });
  };
  const ofMetrics = (render: KubeletEndpoint['render']): KubeletEndpoint => ({
    subresources: ['metrics'],
    type: metricsType,
    render,
  });
  const json = (subresource: string, make: () => object): KubeletEndpoint => {
    return { subresources: [subresource, 'proxy'], type: jsonType, render: () => JSON.stringify(make()) };
  };
  return new Map([
    ['/metrics', ofMetrics(async () => `${await metrics.registry.metrics()}${await kubeletMetrics(parts, storage)}`)],
    ['/metrics/cadvisor', ofMetrics(async () => cadvisorMetrics(await reader.read(), engineFacts.fixed))],
    ['/metrics/resource', ofMetrics(async () => resourceMetrics(await reader.read()))],
    ['/metrics/probes', ofMetrics(() => metrics.probesOfPods.registry.metrics())],
    ['/metrics/slis', ofMetrics(() => healthMetrics(parts))],
    ['/stats/summary', { subresources: ['stats'], type: jsonType, render: summary }],
    ['/pods', json('pods', () => ({ kind: 'PodList', apiVersion: 'v1', metadata: {}, items: podsOf(work) }))],
    [
      '/volumes',
      {
        subresources: ['proxy'],
        type: jsonType,
        render: async (query) => {
          // A directory on a disk that is not mounted must not count as gone.
          if (query.has('directory')) await work.storage.disk.require();
          const selection = {
            only: query.get('directory') ?? undefined,
            retentionMs: work.storage.localVolumes.retentionMs,
          };
          return JSON.stringify(await volumeInventory(commands, host.directories, selection));
        },
      },
    ],
    ['/configz', json('configz', () => ({ kubeletconfig: kubeletConfiguration(parts) }))],
    ['/healthz', { subresources: ['healthz', 'proxy'], type: textType, render: () => 'ok\n' }],
  ]);
}

/** The checks behind the agent's `/readyz`. */
function healthMetrics({ isConnected, work }: NodeEndpointsOptions): string {
  const checks = { engine: work.gauges.engineResponds(), network: work.network.isOpen, session: isConnected() };
  const text = new MetricText();
  for (const [name, passes] of Object.entries(checks))
    text.add('kubernetes_healthcheck', 'Whether a health check passes.', { name, type: 'readyz' }, Number(passes));
  return text.toString();
}

/** With the status that the agent last reported. */
function podsOf({ podManager }: NodeWork): readonly Pod[] {
  return podManager.reported().map(({ pod, status }) => ({ ...pod, status }));
}

const volumeMetrics: readonly (readonly [field: keyof FileSystemStats, name: string, help: string])[] = [
  ['capacityBytes', 'capacity_bytes', 'Size of the volume.'],
  ['availableBytes', 'available_bytes', 'Free space in the volume.'],
  ['usedBytes', 'used_bytes', 'Used space in the volume.'],
  ['inodes', 'inodes', 'Inodes of the volume.'],
  ['inodesFree', 'inodes_free', 'Free inodes of the volume.'],
  ['inodesUsed', 'inodes_used', 'Used inodes of the volume.'],
];

async function kubeletMetrics(
  { identity, options, work, world }: NodeEndpointsOptions,
  storage: StorageStats,
): Promise<string> {
  const text = new MetricText();
  const { major, minor, gitVersion } = kubernetesVersion;
  text.add(
    'kubernetes_build_info',
    'The Kubernetes version of the node.',
    { major, minor, git_version: gitVersion },
    1,
  );
  text.add('kubelet_node_name', 'The name of the node.', { node: options.name }, 1);
  const secondsLeft = (new X509Certificate(identity().certificate).validToDate.getTime() - world.clock.wallMs()) / 1000;
  text.add(
    'kubelet_certificate_manager_client_ttl_seconds',
    'Time until the client certificate expires.',
    {},
    Math.floor(secondsLeft),
  );
  const containers = work.containers.existing();
  const sandboxes = containers.filter(isSandbox).filter(({ state }) => state.kind === 'running');
  text.add('kubelet_running_pods', 'Pods that have a running sandbox.', {}, sandboxes.length);
  for (const kind of ['created', 'running', 'exited']) {
    const count = containers.filter(isMember).filter(({ state }) => state.kind === kind).length;
    text.add('kubelet_running_containers', 'Containers, by state.', { container_state: kind }, count);
  }
  // The volumes of a pod are mounted before its sandbox starts.
  const mounted = new Set(sandboxes.map(({ identity: { uid } }) => uid));
  const measured = podsOf(work)
    .filter(({ metadata }) => mounted.has(metadata.uid ?? ''))
    .map(async (pod) => {
      for (const volume of await storage.volumes(pod, { emptyDirs: false })) {
        const labels = { namespace: pod.metadata.namespace ?? '', persistentvolumeclaim: volume.claim ?? '' };
        for (const [field, name, help] of volumeMetrics)
          text.add(`kubelet_volume_stats_${name}`, help, labels, volume[field]);
      }
    });
  await Promise.all(measured);
  return text.toString();
}

/** The fields of a KubeletConfiguration that have a counterpart in the agent. */
function kubeletConfiguration({ options, work }: NodeEndpointsOptions): object {
  const { address, clusterDomain } = work.network.resolver();
  const { containerLogDir, imageCleaning, kubeletPort = 0, podsMax, reserved } = options;
  return {
    port: kubeletPort,
    readOnlyPort: 0,
    tlsMinVersion: 'VersionTLS12',
    authentication: { anonymous: { enabled: false }, webhook: { enabled: true } },
    authorization: { mode: 'Webhook' },
    clusterDomain,
    clusterDNS: address === '' ? [] : [address],
    maxPods: podsMax,
    systemReserved: reserved,
    cgroupDriver: work.host.engineFacts.fixed.cgroupDriver,
    imageGCHighThresholdPercent: imageCleaning.highPercent,
    imageGCLowThresholdPercent: imageCleaning.lowPercent,
    podLogsDir: containerLogDir && `${containerLogDir}/pods`,
    containerLogMaxSize: `${rotationLimits.fileBytes / 2 ** 20}Mi`,
    containerLogMaxFiles: rotationLimits.files,
  };
}

import type { KubeletInstruments } from './metrics/kubelet-instruments.ts';
import type { PodManager } from './pod/pod-manager.ts';
import type { ContainerTable } from './pod-model/container-table.ts';
import { DiskGuard, type DiskGuardOptions } from './usage/disk-guard.ts';
import { diskUse } from './usage/disk-use.ts';

interface DiskGuardParts extends Pick<DiskGuardOptions, 'log' | 'world'> {
  readonly diskContext: Parameters<typeof diskUse>[0];
  readonly containers: ContainerTable;
  readonly podManager: PodManager;
  readonly metrics: Pick<KubeletInstruments, 'evictions'>;
}

/** Starts the eviction of pods that exceed their ephemeral storage limits. */
export function openDiskGuard({ containers, diskContext, log, metrics, podManager, world }: DiskGuardParts): DiskGuard {
  return new DiskGuard({
    pods: () => podManager.reported(),
    measure: (pod) => diskUse(diskContext, pod, containers.ofPod(pod.metadata.uid ?? '')),
    evict(pod, { message, signal }) {
      metrics.evictions.inc({ eviction_signal: signal });
      podManager.evict(pod.metadata.uid ?? '', message);
    },
    world,
    log,
  });
}

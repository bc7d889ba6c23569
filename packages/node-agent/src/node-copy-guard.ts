import { isFinalPhase } from '@berth/api';
import { copyCgroupOf } from './host-pod-ports.ts';
import type { KubeletInstruments } from './metrics/kubelet-instruments.ts';
import { diskSpace, memoryAvailableBytes } from './node/host-facts.ts';
import type { ProtectionContext } from './node-protection.ts';
import { isSandbox } from './pod-model/observed-container.ts';
import { isCopyPod } from './pod-spec/copy-pods.ts';
import { CopyGuard } from './usage/copy-guard.ts';

/** The time that the servers get to erase a stopped copy, before the node deletes other data for its space. */
const copyErasureMs = 60_000;

/** Starts the eviction of copies that would take the memory or the disk space of the other pods. */
export function openCopyGuard(
  { log, work, world }: ProtectionContext,
  { evictions }: Pick<KubeletInstruments, 'evictions'>,
): Disposable {
  const { config, containers, host, podManager, storage } = work;
  const { directories } = host;
  const { imageDirectory, memoryBytes, rootDirectory } = host.engineFacts.fixed;
  const cgroup = copyCgroupOf(host);
  const pods = (): readonly string[] =>
    podManager
      .reported()
      .filter(({ pod, status }) => !isFinalPhase(status.phase) && isCopyPod(pod, config))
      .map(({ pod }) => pod.metadata.uid ?? '');
  return new CopyGuard({
    pods,
    memoryBytes,
    availableBytes: memoryAvailableBytes,
    async limit() {
      const sandboxes = pods().flatMap((uid) => containers.ofPod(uid).filter(isSandbox));
      const [pid] = sandboxes.flatMap(({ state }) => (state.kind === 'running' ? state.pid : []));
      if (pid !== undefined) await cgroup.limit(pid);
    },
    disks: [
      { path: directories.persistent, measure: () => storage.space.measure() },
      ...[...new Set([directories.onDisk, rootDirectory, imageDirectory])].map((path) => ({
        path,
        measure: () => diskSpace(directories.own(path)),
      })),
    ],
    onCopies: () => storage.space.postponeReclaim(copyErasureMs),
    evict(uid, { message, signal }) {
      const { name, namespace } = podManager.find(uid)?.pod?.metadata ?? {};
      log.warn({ pod: name, namespace, reason: message }, 'evicting a pod of a copy');
      evictions.inc({ eviction_signal: signal });
      podManager.evict(uid, message);
    },
    world,
  });
}

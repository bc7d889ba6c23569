import { onSharedTick, type World } from '@berth/world';
import type { Log } from './logging/log.ts';
import type { Host } from './open-host.ts';
import type { EventSink } from './pod-model/pod-ports.ts';
import type { ConfigView } from './pod-spec/config-store.ts';
import type { RetainedLogs } from './retained-logs/retained-logs.ts';
import type { ReportQueue } from './session/report-queue.ts';
import { DriverMounter, type DriverMounterOptions } from './volume/csi/driver-mounter.ts';
import { DriverRegistry } from './volume/csi/driver-registry.ts';
import { DriverVolumes } from './volume/csi/driver-volumes.ts';
import { DirectoryQuota } from './volume/directory-quota.ts';
import { VolumeGate } from './volume/file-system/volume-gate.ts';
import { VolumeWorker } from './volume/files/volume-worker.ts';
import { ImageVolumes } from './volume/image-volumes.ts';
import { KubeletPods } from './volume/kubelet-pods.ts';
import { LocalVolumes } from './volume/local-volumes.ts';
import { hostSpace } from './volume/space/host-space.ts';
import type { VolumeSpace } from './volume/space/volume-space.ts';
import { VolumeDisk } from './volume/volume-disk.ts';
import { VolumeMounter } from './volume/volume-mounter.ts';

const expiryCheckMs = 600_000;

export interface NodeStorageOptions extends Pick<DriverMounterOptions, 'onDue' | 'tokens'> {
  readonly host: Pick<Host, 'commands' | 'engine' | 'directories' | 'fileSystem' | 'mounts'>;
  /** The labels that every container of this node has. */
  readonly labels: Readonly<Record<string, string>>;
  readonly kubeletDir: string;
  readonly volumeRetentionMs?: number | undefined;
  readonly retainedLogs: RetainedLogs;
  readonly config: ConfigView;
  readonly reports: Pick<ReportQueue, 'drivers' | 'event' | 'expansion' | 'folder'>;
  readonly events: EventSink;
  /** Pods that wait for a driver may be tried again. */
  readonly onDrivers: () => void;
  readonly world: World;
  readonly log: Log;
}

/** The node's storage components. */
export interface NodeStorage extends Disposable {
  readonly access: VolumeWorker;
  readonly disk: VolumeDisk;
  readonly space: VolumeSpace;
  /** All long work on the volumes runs inside it. */
  readonly gate: VolumeGate;
  readonly imageVolumes: ImageVolumes;
  readonly localVolumes: LocalVolumes;
  readonly drivers: DriverMounter;
  readonly mounter: VolumeMounter;
  readonly kubeletPods: KubeletPods;
  /** Starts discovering CSI drivers. Never rejects. */
  start(): Promise<void>;
}

export function createNodeStorage(options: NodeStorageOptions): NodeStorage {
  const { config, events, kubeletDir, log, host, onDrivers, onDue, reports, tokens, world } = options;
  const { directories, mounts } = host;
  const space = hostSpace({ ...host, logs: options.retainedLogs, world, log });
  const access = new VolumeWorker({ world });
  const disk = new VolumeDisk(directories, world.timers, host.fileSystem);
  const localVolumes = new LocalVolumes({
    directories,
    disk,
    access,
    quota: new DirectoryQuota(host.commands),
    world,
    log,
    report: (report) => reports.folder(report),
    retentionMs: options.volumeRetentionMs,
    onEarlyRemoval(message) {
      const node = { namespace: '', podName: '', podUid: '', fieldPath: '' };
      reports.event({ ...node, type: 'Warning', reason: 'KeptDataRemoved', message });
    },
  });
  const expiry = onSharedTick(world.timers, expiryCheckMs, () => void localVolumes.removeExpired());
  const reclaiming = space.reclaimFrom(() => localVolumes.kept());
  const registry = new DriverRegistry({
    kubeletDir,
    own: (path) => directories.own(path),
    world,
    log,
    onChange(present) {
      reports.drivers({ drivers: present.map(({ report }) => report) });
      onDrivers();
    },
  });
  const drivers = new DriverMounter({
    volumes: new DriverVolumes({ directories, mounts, drivers: registry, kubeletDir }),
    config,
    tokens,
    world,
    report: (report) => reports.expansion(report),
    onDue,
  });
  return {
    access,
    disk,
    space,
    gate: new VolumeGate(),
    imageVolumes: new ImageVolumes({ ...host, labels: options.labels }),
    localVolumes,
    drivers,
    mounter: new VolumeMounter({ directories, mounts, access, config, localVolumes, drivers, events }),
    kubeletPods: new KubeletPods({ directories, kubeletDir, config, log }),
    start: () => registry.open(),
    [Symbol.dispose]() {
      reclaiming[Symbol.dispose]();
      expiry[Symbol.dispose]();
      localVolumes[Symbol.dispose]();
      drivers[Symbol.dispose]();
      registry[Symbol.dispose]();
      access[Symbol.dispose]();
    },
  };
}

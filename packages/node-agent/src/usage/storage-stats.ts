import { localVolumeLocation, type Pod, podClaims, wholeAmount } from '@berth/api';
import type { World } from '@berth/world';
import { StartLimiter } from '../concurrency/start-limiter.ts';
import type { Engine } from '../engine/engine.ts';
import type { HostCommands } from '../host/host-commands.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { volumePath } from '../volume/pod-files.ts';

/** A value is measured again when it is asked for after this time, as often as the kubelet does. */
const freshMs = 60_000;
/** Counting files takes at most a tenth of the time. */
const restPerWorkDefault = 9;
/** A scrape waits this long for values that were never measured. Later scrapes get the last value at once. */
const firstValueWaitMs = 2_000;
/** Values that were not requested for this long are dropped. */
const forgetMs = 600_000;

export interface FileSystemStats {
  readonly capacityBytes: number;
  readonly availableBytes: number;
  readonly usedBytes: number;
  readonly inodes: number;
  readonly inodesFree: number;
  readonly inodesUsed: number;
}

export interface VolumeStats extends FileSystemStats {
  readonly name: string;
  /** Undefined for an `emptyDir`. */
  readonly claim: string | undefined;
  /** It counts as ephemeral storage of its pod. */
  readonly isEphemeral: boolean;
}

export interface StorageStatsOptions {
  readonly commands: Pick<HostCommands, 'runOnHost'>;
  readonly engine: Pick<Engine, 'writtenBytes'>;
  /** The engine's data root. */
  readonly engineDirectory: string;
  readonly directories: PodDirectories;
  /** The space by which the volume file system can grow is available to local volumes. */
  readonly fileSystem?: { growableBytes(): Promise<number> };
  readonly config: ConfigView;
  readonly world: World;
  /** A value is kept at least this many times as long as it took to measure. */
  readonly restPerWork?: number;
}

interface Measurement {
  value: unknown;
  /** Infinite while it is being measured. */
  dueMs: number;
  requestedMs: number;
  /** Resolves with the first result, or when it has been waited for long enough. */
  first: Promise<unknown>;
}

/**
 * Measures file systems on demand. Child processes do the work, so a dead NFS server blocks nothing here. Values that
 * cannot be measured are undefined or omitted.
 */
export class StorageStats {
  readonly #options: StorageStatsOptions;
  readonly #measurements = new Map<string, Measurement>();
  readonly #counting = new StartLimiter(2);
  #prunedMs = 0;

  constructor(options: StorageStatsOptions) {
    this.#options = options;
  }

  /** The stats of the file system that contains a host path. */
  fileSystem(path: string): Promise<FileSystemStats | undefined> {
    return this.#cached(`file system ${path}`, () => this.#statFileSystem(path));
  }

  /** The volumes of a running pod: its claims, and with `emptyDirs` those too. */
  async volumes(pod: Pod, { emptyDirs }: { readonly emptyDirs: boolean }): Promise<readonly VolumeStats[]> {
    const claims = new Map(podClaims(pod).map(({ name, volume }) => [volume, name]));
    const measured = (pod.spec.volumes ?? []).map(async (volume): Promise<readonly VolumeStats[]> => {
      const { emptyDir, name } = volume;
      const claim = claims.get(name);
      if (claim === undefined && (emptyDir === undefined || !emptyDirs)) return [];
      const path = volumePath(this.#options.directories, pod, volume);
      const isEphemeral = emptyDir !== undefined && emptyDir.medium !== 'Memory';
      const stats = await (claim !== undefined
        ? this.#claim(pod.metadata.namespace ?? '', claim, path)
        : isEphemeral
          ? this.#directory(path, Number.POSITIVE_INFINITY)
          : this.fileSystem(path));
      return stats === undefined ? [] : [{ ...stats, name, claim, isEphemeral }];
    });
    return (await Promise.all(measured)).flat();
  }

  /** The bytes of a container's writable layer and of its log in the engine. */
  container(id: string): Promise<{ readonly rootBytes: number; readonly logBytes: number } | undefined> {
    const { engine, engineDirectory } = this.#options;
    return this.#cached(`container ${id}`, async () => ({
      rootBytes: await this.#counting.run(() => engine.writtenBytes(id)),
      logBytes: await this.#countBytes(`${engineDirectory}/containers/${id}`),
    }));
  }

  async #claim(namespace: string, name: string, path: string): Promise<FileSystemStats | undefined> {
    const { config } = this.#options;
    const volume = config.get(
      'PersistentVolume',
      '',
      config.get('PersistentVolumeClaim', namespace, name)?.spec?.volumeName ?? '',
    );
    if (volume === undefined || volume.spec?.volumeMode === 'Block') return undefined;
    const size = volume.spec?.capacity?.['storage'];
    const isDirectory = localVolumeLocation(volume) !== undefined && size !== undefined;
    return await (isDirectory ? this.#directory(path, wholeAmount(size)) : this.fileSystem(path));
  }

  /** A directory shares its file system with others. Unless a quota makes the kernel count, its files are counted against its own size. */
  #directory(path: string, sizeBytes: number): Promise<FileSystemStats | undefined> {
    return this.#cached(`directory ${path}`, async () => {
      const whole = await this.#statFileSystem(path);
      if (whole.capacityBytes <= sizeBytes && Number.isFinite(sizeBytes) && whole.capacityBytes > sizeBytes * 0.99)
        return whole;
      const usedBytes = await this.#countBytes(path);
      const more = Number.isFinite(sizeBytes) ? ((await this.#options.fileSystem?.growableBytes()) ?? 0) : 0;
      const capacityBytes = Math.min(sizeBytes, whole.capacityBytes + more);
      const availableBytes = Math.max(0, Math.min(whole.availableBytes + more, capacityBytes - usedBytes));
      return { ...whole, capacityBytes, availableBytes, usedBytes };
    });
  }

  async #statFileSystem(path: string): Promise<FileSystemStats> {
    const output = await this.#options.commands.runOnHost('stat', ['-f', '-c', '%S %b %f %a %c %d', path]);
    const [blockBytes = 0, blocks = 0, free = 0, available = 0, inodes = 0, inodesFree = 0] = output
      .split(' ')
      .map(Number);
    const bytes = {
      capacityBytes: blocks * blockBytes,
      availableBytes: available * blockBytes,
      usedBytes: (blocks - free) * blockBytes,
    };
    return { ...bytes, inodes, inodesFree, inodesUsed: inodes - inodesFree };
  }

  /** `du` follows no links. It fails when a file vanishes while it counts, but still prints the sum. */
  async #countBytes(path: string): Promise<number> {
    const output = await this.#counting.run(() =>
      this.#options.commands.runOnHost('sh', ['-c', 'du -skx "$0" 2>/dev/null || true', path]),
    );
    if (!/^\d/.test(output)) throw new Error(`cannot measure the size of ${path}`);
    return Number.parseInt(output, 10) * 1024;
  }

  async #cached<T>(key: string, measure: () => Promise<T>): Promise<T | undefined> {
    const { restPerWork = restPerWorkDefault, world } = this.#options;
    const { clock, timers } = world;
    const nowMs = clock.monotonicMs();
    this.#prune(nowMs);
    const known = this.#measurements.get(key);
    const measurement = known ?? { value: undefined, dueMs: nowMs, requestedMs: nowMs, first: Promise.resolve() };
    this.#measurements.set(key, measurement);
    measurement.requestedMs = nowMs;
    if (nowMs >= measurement.dueMs) {
      measurement.dueMs = Number.POSITIVE_INFINITY;
      const measuring = measure()
        .catch(() => undefined)
        .then((value) => {
          const endMs = clock.monotonicMs();
          measurement.value = value;
          measurement.dueMs = endMs + Math.max(freshMs, (endMs - nowMs) * restPerWork);
        });
      if (known === undefined) {
        const waited = new AbortController();
        const timeout = timers.sleep(firstValueWaitMs, waited.signal).catch(() => undefined);
        measurement.first = Promise.race([measuring.then(() => waited.abort()), timeout]);
      }
    }
    await measurement.first;
    return measurement.value as T | undefined;
  }

  #prune(nowMs: number): void {
    if (nowMs - this.#prunedMs < freshMs) return;
    this.#prunedMs = nowMs;
    for (const [key, { requestedMs }] of this.#measurements)
      if (nowMs - requestedMs > forgetMs) this.#measurements.delete(key);
  }
}

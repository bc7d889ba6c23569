import {
  adoptionOf,
  directoryCreatedAnnotation,
  formatTime,
  localVolumeFinalizer,
  localVolumeLocation,
  type PersistentVolume,
  resources,
  type Stored,
  volumeAccess,
} from '@berth/api';
import { awaitsClone, copyLocations, copyStateOf } from '@berth/api/volume-copy';
import type { ObjectCache, Registry } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { Reporter } from './pod-status-writer.ts';
import { writeReport } from './report-write.ts';

const { persistentVolumes } = resources;

export interface LocalVolumeReportsOptions {
  readonly registry: Pick<Registry, 'modify'>;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly world: World;
  readonly log: Logger;
}

/** The volumes that are directories of this node. */
export function nodeVolumes(cache: Pick<ObjectCache, 'of'>, nodeName: string): agentV1.NodeVolume[] {
  return cache
    .of(persistentVolumes)
    .list()
    .filter((volume) => localVolumeLocation(volume)?.nodeName === nodeName)
    .map((volume) => {
      const { annotations, name, uid } = volume.metadata;
      const { name: claimName = '', namespace: claimNamespace = '' } = volume.spec?.claimRef ?? {};
      const folder = localVolumeLocation(volume)?.directory ?? '';
      const made =
        annotations?.[directoryCreatedAnnotation] !== undefined &&
        volumeAccess(volume).restore === undefined &&
        !awaitsClone(volume);
      return { name, uid, folder, claimNamespace, claimName, made, removing: mustRemove(volume, nodeName) };
    });
}

/** The node's other copies of volumes. They are listed without a UID, so that they do not count as orphaned. */
export function nodeCopies(cache: Pick<ObjectCache, 'of'>, nodeName: string): agentV1.NodeVolume[] {
  return cache
    .of(persistentVolumes)
    .list()
    .flatMap((volume) => {
      const { name: claimName = '', namespace: claimNamespace = '' } = volume.spec?.claimRef ?? {};
      const fields = { name: volume.metadata.name, uid: '', claimNamespace, claimName, made: false, removing: false };
      const own = [copyLocations(copyStateOf(volume)), adoptionOf(volumeAccess(volume)) ?? []]
        .flat()
        .filter((copy) => copy.nodeName === nodeName);
      return own.map(({ directory }) => ({ ...fields, folder: directory }));
    });
}

/** Whether a volume's data must be deleted: its object is being deleted and has no other finalizer. */
export function mustRemove(volume: Stored<PersistentVolume>, nodeName: string): boolean {
  const { deletionTimestamp, finalizers = [] } = volume.metadata;
  const isLastHold = finalizers.length === 1 && finalizers[0] === localVolumeFinalizer;
  return (
    deletionTimestamp !== undefined &&
    isLastHold &&
    volume.spec?.persistentVolumeReclaimPolicy === 'Delete' &&
    localVolumeLocation(volume)?.nodeName === nodeName
  );
}

/** Records agents' reports that the directory of a local volume was created or deleted. */
export class LocalVolumeReports {
  readonly #options: LocalVolumeReportsOptions;
  /** The writes in progress, keyed by node and volume. */
  readonly #writing = new Set<string>();

  constructor(options: LocalVolumeReportsOptions) {
    this.#options = options;
  }

  report(reporter: Reporter, report: agentV1.FolderReport): void {
    const known = this.#options.cache.of(persistentVolumes).get(report.name);
    const key = `${reporter.nodeName} ${report.uid} ${report.gone}`;
    if (known === undefined || this.#writing.has(key) || changed(known, reporter, report, '') === undefined) return;
    this.#writing.add(key);
    void this.#write(reporter, report).finally(() => this.#writing.delete(key));
  }

  async #write(reporter: Reporter, report: agentV1.FolderReport): Promise<void> {
    const { registry, world } = this.#options;
    const change = (volume: Stored<PersistentVolume>): unknown =>
      changed(volume, reporter, report, formatTime(world.clock.wallMs()));
    await writeReport(this.#options, reporter, `volume ${report.name}`, () =>
      registry.modify(persistentVolumes, { name: report.name }, 'object', change, reporter.context),
    );
  }
}

/** Returns undefined if nothing changes or if the volume belongs to another node. */
function changed(
  volume: Stored<PersistentVolume>,
  { nodeName }: Reporter,
  { gone, uid }: agentV1.FolderReport,
  now: string,
): Stored<PersistentVolume> | undefined {
  const { metadata } = volume;
  if (metadata.uid !== uid || localVolumeLocation(volume)?.nodeName !== nodeName) return undefined;
  if (gone) {
    if (!mustRemove(volume, nodeName)) return undefined;
    const { finalizers: _, ...rest } = metadata;
    return { ...volume, metadata: rest };
  }
  const { annotations } = metadata;
  if (annotations?.[directoryCreatedAnnotation] !== undefined) return undefined;
  return { ...volume, metadata: { ...metadata, annotations: { ...annotations, [directoryCreatedAnnotation]: now } } };
}

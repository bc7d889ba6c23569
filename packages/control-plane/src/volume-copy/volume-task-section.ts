import {
  type PersistentVolume,
  resources,
  type Stored,
  taskReportsOf,
  type VolumeTask,
  volumeCopiesAnnotation,
  volumeTasks,
  volumeTasksSection,
  withTaskReports,
} from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const { persistentVolumes } = resources;
/** Reports that could not be written, or that arrived before this server became the leader, wait at most this long. */
const retryMs = 1_000;
const noTasks: ReadonlyMap<string, VolumeTask> = new Map();

function hasCopies(volume: Pick<PersistentVolume, 'metadata'> | undefined): boolean {
  return volume?.metadata.annotations?.[volumeCopiesAnnotation] !== undefined;
}

/** Sends each node its tasks for volume moves and standby copies. */
export const volumeTaskProvider: OpenSectionProvider = ({ cache }) => ({
  section: volumeTasksSection,
  concerns: ({ after, before, resource }) =>
    resource === persistentVolumes.resource && (hasCopies(before) || hasCopies(after)),
  build() {
    const all = cache.of(persistentVolumes).list().filter(hasCopies).flatMap(volumeTasks);
    const byNode = Map.groupBy(all, ({ nodeName }) => nodeName);
    return (nodeName) =>
      byNode.has(nodeName) ? new Map(byNode.get(nodeName)?.map(({ id, task }) => [id, task])) : noTasks;
  },
});

export interface VolumeTaskWriterOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'modify'>;
  readonly store: Pick<Store, 'onLeadership'>;
  readonly world: World;
  readonly log: Logger;
}

/** While this server is the leader, records the nodes' reports about their tasks in the volumes. */
export function recordVolumeTasks(options: VolumeTaskWriterOptions, reports: NodeReports): Disposable {
  const { cache, log, registry, store, world } = options;
  const writing = new Set<string>();
  let isLeader = false;
  const record = (known: Stored<PersistentVolume>, nodeName: string): void => {
    const { name } = known.metadata;
    const key = `${nodeName} ${name}`;
    const change = (volume: Stored<PersistentVolume>) =>
      withTaskReports(
        volume,
        nodeName,
        taskReportsOf(reports.get(volumeTasksSection, nodeName)?.report),
        Math.floor(world.clock.wallMs()),
      );
    if (writing.has(key) || change(known) === undefined) return;
    writing.add(key);
    const requester = { user: `system:node:${nodeName}`, groups: [groups.nodes, groups.authenticated] };
    void registry
      .modify(persistentVolumes, { name }, 'object', change, { requester, cause: `node:${nodeName}` })
      .catch((error: unknown) =>
        log.warn({ node: nodeName, volume: name, err: error }, "failed to write a node's report"),
      )
      .finally(() => writing.delete(key));
  };
  const recordAll = (only?: string): void => {
    if (!isLeader) return;
    for (const volume of cache.of(persistentVolumes).list().filter(hasCopies))
      for (const nodeName of new Set(volumeTasks(volume).map((task) => task.nodeName)))
        if (only === undefined || only === nodeName) record(volume, nodeName);
  };
  const stack = new DisposableStack();
  stack.use(
    store.onLeadership(({ kind }) => {
      isLeader = kind === 'leader';
    }),
  );
  stack.use(reports.onChange(volumeTasksSection, recordAll));
  stack.use(world.timers.every(retryMs, () => recordAll()));
  return stack;
}

import {
  type ApiObject,
  type AssignedTask,
  directorySection,
  isClientError,
  isResticTask,
  type NodeTask,
  nodeTasksSection,
  type PersistentVolume,
  resources,
  type Stored,
  type TaskSource,
  volumeTasks,
  withTaskReports,
} from '@berth/api';
import { type TaskReport, taskReportsOf } from '@berth/api/backup';
import { volumeCopiesAnnotation } from '@berth/api/volume-copy';
import { cloneTaskSources } from '@berth/controllers';
import type { ObjectCache, Registry } from '@berth/registry';
import type { Store } from '@berth/store';
import { KeyedWorkStatus, onSharedTick, type World } from '@berth/world';
import type { Logger } from 'pino';
import { resticTaskSources } from '../backup/restic-task-sources.ts';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import { conversionTaskSource } from '../storage-conversion/conversion-tasks.ts';
import { findingWriter } from './directory-section.ts';

/** Reports that could not be written, or that arrived before this server became the leader, wait at most this long. */
const retryMs = 1_000;
/** A burst of changes is handled once. */
const coalesceMs = 20;
/** A restic task fails if its node has no report of it for this long. The controllers of other tasks watch the node. */
const unreportedMsMax = 20_000;
const unreported: TaskReport = { state: 'failed', error: 'its agent cannot be reached, or does not report the task' };
const noTasks: ReadonlyMap<string, NodeTask> = new Map();

const copySource: TaskSource<PersistentVolume> = {
  kind: resources.persistentVolumes,
  part: 'object',
  tasks: (volume) => (volume.metadata.annotations?.[volumeCopiesAnnotation] === undefined ? [] : volumeTasks(volume)),
  withReports: withTaskReports,
};

const sources: readonly TaskSource[] = [
  copySource,
  conversionTaskSource,
  ...cloneTaskSources,
  ...resticTaskSources.map(({ source }) => source),
];
const sourcesByResource = Map.groupBy(sources, ({ kind }) => kind.resource);

/** Sends each node its tasks for volume moves, standby copies, snapshots, backups, restores and conversions. */
export const volumeTaskProvider: OpenSectionProvider = ({ cache }) => ({
  section: nodeTasksSection,
  concerns({ after, before, resource }) {
    return (
      sourcesByResource
        .get(resource)
        ?.some(({ tasks }) => [before, after].some((each) => each !== undefined && tasks(each).length > 0)) === true
    );
  },
  build() {
    const all = sources.flatMap(({ kind, tasks }) =>
      cache
        .of(kind.resource)
        .list()
        .flatMap((object) => tasks(object)),
    );
    const byNode = Map.groupBy(all, ({ nodeName }) => nodeName);
    return (nodeName) =>
      byNode.has(nodeName) ? new Map(byNode.get(nodeName)?.map(({ id, task }) => [id, task])) : noTasks;
  },
});

export interface VolumeTaskWriterOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly registry: Pick<Registry, 'kinds' | 'modify'>;
  readonly store: Pick<Store, 'onLeadership'>;
  readonly world: World;
  readonly log: Logger;
}

/** While this server is the leader, records the nodes' reports in the objects that their tasks come from. */
export function recordVolumeTasks(options: VolumeTaskWriterOptions, reports: NodeReports): Disposable {
  const { cache, store, world } = options;
  const stack = new DisposableStack();
  const unreportedSinceMs = new Map<string, number>();
  const status = stack.use(new KeyedWorkStatus('nodeReports', { world }));
  const writing = new Set<string>();
  const write = reportWriter(options, writing, status);
  let isLeader = false;
  let pending: Disposable | undefined;
  const stateOf = (assigned: AssignedTask, reported: TaskReport | undefined): TaskReport | undefined => {
    const nowMs = world.clock.monotonicMs();
    const sinceMs = unreportedSinceMs.get(assigned.id) ?? nowMs;
    unreportedSinceMs.set(assigned.id, reported === undefined ? sinceMs : nowMs);
    const isLate = isResticTask(assigned.task) && nowMs - sinceMs >= unreportedMsMax;
    return reported ?? (isLate ? unreported : undefined);
  };
  const recordAll = (only?: string): void => {
    const ids = new Set<string>();
    for (const source of isLeader ? sources : [])
      for (const object of cache.of(source.kind.resource).list())
        for (const [nodeName, tasks] of Map.groupBy(source.tasks(object), (each) => each.nodeName)) {
          for (const { id } of tasks) ids.add(id);
          if (only !== undefined && only !== nodeName) continue;
          const reported = taskReportsOf(reports.get(nodeTasksSection, nodeName)?.report);
          const states = tasks.flatMap((each) => {
            const report = stateOf(each, reported.get(each.id));
            return report === undefined ? [] : [[each.id, report] as const];
          });
          write(source, object, nodeName, new Map(states));
        }
    // A write that is still needed has just been started again.
    if (only === undefined) status.keepOnly((key) => writing.has(key));
    for (const id of unreportedSinceMs.keys()) if (!ids.has(id)) unreportedSinceMs.delete(id);
  };
  stack.use(
    store.onLeadership(({ kind }) => {
      isLeader = kind === 'leader';
      if (!isLeader) recordAll();
    }),
  );
  stack.defer(() => pending?.[Symbol.dispose]());
  stack.use(
    cache.onChange(
      () => {
        if (!isLeader) return;
        pending ??= world.timers.after(coalesceMs, () => {
          pending = undefined;
          recordAll();
        });
      },
      { resources: resticTaskSources.map(({ source }) => source.kind.resource) },
    ),
  );
  stack.use(reports.onChange(nodeTasksSection, recordAll));
  const findingStatus = stack.use(new KeyedWorkStatus('nodeReports', options));
  const writeFindings = findingWriter(options, reports, findingStatus);
  stack.use(reports.onChange(directorySection, (nodeName) => isLeader && writeFindings(nodeName)));
  stack.use(
    onSharedTick(world.timers, retryMs, () => {
      recordAll();
      if (isLeader) writeFindings();
      else findingStatus.keepOnly(() => false);
    }),
  );
  return stack;
}

function reportWriter(
  { log, registry, world }: VolumeTaskWriterOptions,
  writing: Set<string>,
  status: KeyedWorkStatus,
) {
  return (source: TaskSource, known: Stored<ApiObject>, nodeName: string, reports: ReadonlyMap<string, TaskReport>) => {
    const { name, uid } = known.metadata;
    const key = `${nodeName} ${uid}`;
    const change = (object: Stored<ApiObject>) => {
      const ids = source.tasks(object).flatMap((each) => (each.nodeName === nodeName ? [each.id] : []));
      const current = new Map([...reports].filter(([id]) => ids.includes(id)));
      return current.size === 0
        ? undefined
        : source.withReports(object, nodeName, current, Math.floor(world.clock.wallMs()));
    };
    if (writing.has(key) || change(known) === undefined) return;
    const { resource } = source.kind;
    if (!registry.kinds.all.some((each) => each.resource === resource)) return;
    writing.add(key);
    const requester = { user: `system:node:${nodeName}`, groups: [groups.nodes, groups.authenticated] };
    void registry
      .modify(registry.kinds.of(resource), known.metadata, source.part, change, {
        requester,
        cause: `node:${nodeName}`,
      })
      .then(
        () => status.succeeded(key),
        (error: unknown) => {
          log.warn({ node: nodeName, resource, name, err: error }, "failed to write a node's report");
          if (isClientError(error)) status.succeeded(key);
          else status.failed(key, error);
        },
      )
      .finally(() => writing.delete(key));
  };
}

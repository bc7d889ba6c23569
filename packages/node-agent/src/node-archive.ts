import { type ArchiveTarget, archiveSection, logTaskId } from '@berth/api/archive';
import { type LogAccess, Repository, type ResticHost } from '@berth/restic';
import type { World } from '@berth/world';
import { DataArchive } from './archive/data-archive.ts';
import type { UploadAccess } from './archive/log-uploads.ts';
import type { Log } from './logging/log.ts';
import { serversOf } from './node-copy-data.ts';
import { fetchTask, type TaskServers } from './node-restic-tasks.ts';
import type { NodeWork } from './node-work.ts';

interface ArchiveOptions extends TaskServers {
  readonly nodeName: string;
  readonly restic: ResticHost;
  readonly work: NodeWork;
  readonly world: World;
  readonly log: Log;
}

/** After this time, a server confirms again that the node may use the target. */
const accessKeptMs = 3_600_000;

/** Connects the archive to this node's pods, volumes and section. Call it before the first session opens. */
export function openArchive(options: ArchiveOptions): DataArchive {
  const { restic, work, world } = options;
  const { captures, host, podManager, sections, storage } = work;
  const known = new Map<string, { readonly access: LogAccess; readonly untilMs: number }>();
  const keyOf = (namespace: string, { id, name }: ArchiveTarget): string => `${logTaskId(namespace, name)} ${id}`;
  const access = async (namespace: string, target: ArchiveTarget, signal: AbortSignal): Promise<UploadAccess> => {
    let own = known.get(keyOf(namespace, target));
    if (own === undefined || own.untilMs < world.clock.monotonicMs()) {
      // The last credentials stay in use while no server answers.
      const asked = fetchTask<LogAccess>(options, { id: logTaskId(namespace, target.name), signal }, world.timers);
      const store = (fetched: LogAccess) => ({ access: fetched, untilMs: world.clock.monotonicMs() + accessKeptMs });
      own = store(own?.access ?? (await asked));
      known.set(keyOf(namespace, target), own);
      asked.then(
        (fetched) => known.set(keyOf(namespace, target), store(fetched)),
        ({ status }: { readonly status?: number }) => status === 409 && known.delete(keyOf(namespace, target)),
      );
    }
    const { epoch, namespaceUid, repositories } = own.access;
    return { epoch, namespaceUid, repository: (name, stop) => new Repository(restic, repositories[name], stop) };
  };
  const archive = new DataArchive({
    ...{ ...options, ...host, access, captures, space: storage.space },
    forgetAccess(namespace, target) {
      const own = known.get(keyOf(namespace, target));
      if (own !== undefined) known.set(keyOf(namespace, target), { ...own, untilMs: 0 });
    },
    podsIn: (namespace) =>
      podManager
        .reported()
        .flatMap(({ pod, status }) => (pod.metadata.namespace === namespace ? { ...pod, status } : [])),
    serversOf: (pod) => serversOf(work, pod),
    withDisk: (run) => storage.gate.use(() => storage.disk.require().then(run)),
    removeTree: (path) => storage.access.run('remove', path),
    report: (report) => sections.report(archiveSection, report),
  });
  sections.subscribe(archiveSection, (entries) => archive.assign(entries));
  return archive;
}

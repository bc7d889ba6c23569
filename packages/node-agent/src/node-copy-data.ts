import { join, posix } from 'node:path';
import type { Pod } from '@berth/api';
import { mountOf, sharedMounts } from '@berth/api/databases';
import type { World } from '@berth/world';
import type { FoundServer } from './copy-data/copy-places.ts';
import { DataTasks } from './copy-data/data-tasks.ts';
import type { VolumeRoot } from './copy-data/readers/sqlite-source.ts';
import type { NodeWork } from './node-work.ts';
import { isMember, isRunningMember } from './pod-model/observed-container.ts';
import { namedContainer } from './pod-spec/environment.ts';
import { commandResolver } from './pod-spec/private-commands.ts';
import { databaseServers } from './probe/database-servers.ts';
import { capturesName } from './volume/capture/volume-captures.ts';
import { checkedPath, podsMounting } from './volume/copy/copy-records.ts';

/** Without reflinks, the clone of a large SQLite file takes time. Only the pods of a copy wait for it. */
const pauseLimitMs = 300_000;

/** Connects the reading of copies' data to this node's containers and volumes. */
export function openDataTasks(work: NodeWork, world: World): DataTasks {
  const { directories } = work.host;
  return new DataTasks({
    // SQLite resolves every link in a path, so an agent in a container cannot reach the machine's disk with it.
    workDirectory: directories.root === '' ? join(directories.persistent, capturesName) : '/var/tmp',
    withSpace: (signal, run) =>
      work.storage.gate.use(() =>
        work.storage.space.write({ title: 'the comparison', isForCopy: true, signal }, (grant) => run(grant.signal)),
      ),
    async serversIn(namespace) {
      const pods = work.podManager.pods().filter(({ metadata }) => metadata.namespace === namespace);
      const staying = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
      return (await Promise.all(staying.map((pod) => serversOf(work, pod)))).flat();
    },
    rootOf: (directory) => rootOf(work, directory),
    world,
  });
}

export async function serversOf(work: NodeWork, pod: Pod): Promise<readonly FoundServer[]> {
  const { config, containers, host, pauses, processes } = work;
  const running = containers
    .ofPod(pod.metadata.uid ?? '')
    .filter(isMember)
    .filter(isRunningMember);
  const found = running.map(async ({ id, identity: { container: service }, state }) => {
    const container = namedContainer(pod, service);
    const mounts = sharedMounts(container ?? {}, pod.spec, 'own');
    const words = [...(container?.command ?? []), ...(container?.args ?? [])];
    // The container can end at any time.
    const databases = await processes.cgroups
      .processesOf(id)
      .then(databaseServers)
      .catch(() => []);
    return databases.map(({ directory, kind }): FoundServer => {
      const mount = mountOf(mounts, directory);
      const place = mount && posix.join(mount.place, posix.relative(mount.mountPath, directory));
      const [, claim, path = ''] = /^\/?claim\/own\/([^/]+)\/?(.*)$/s.exec(place ?? '') ?? [];
      return {
        ...{ directory, kind, service, command: commandResolver(config)(pod, service, words) },
        root: state.kind === 'running' ? `/proc/${state.pid}/root` : undefined,
        storage: claim === undefined ? undefined : { claim, path },
        start(script, variables) {
          const environment = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
          const settings = { environment, workingDirectory: '', user: '', isDetached: false, listsProcesses: false };
          const request = {
            command: ['sh', '-c', script],
            stdin: true,
            stdout: true,
            stderr: true,
            tty: false,
            settings,
          };
          return pauses.admit(id, (onStart) => host.engine.openExec(id, { ...request, onStart }));
        },
      };
    });
  });
  return (await Promise.all(found)).flat();
}

function rootOf({ host: { commands, directories }, processes }: NodeWork, directory: string): VolumeRoot {
  return {
    path: directories.own(checkedPath(directories, directory)),
    async whileStill<T>(work: () => Promise<T>): Promise<T> {
      const uids = await podsMounting(commands, directories, directory);
      if (uids.length === 0) return await work();
      const request = { uids, hooks: false, signal: new AbortController().signal, progress: () => undefined };
      const results: T[] = [];
      const { outcome } = await processes.suspension.during(request, ({ pause }) =>
        pause(pauseLimitMs, async () => void results.push(await work())),
      );
      if (outcome !== 'held')
        throw new Error('the services of the copy could not be paused to read their SQLite files');
      return results[0] as T;
    },
  };
}

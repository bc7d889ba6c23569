// Which services of a copy run a database server, and the wait for these servers.
import { isWithin, type Pod, resources } from '@berth/api';
import {
  type DataReport,
  databaseKinds,
  isServerCommand,
  runningDatabases,
  serverKindOf,
  type VolumeContent,
} from '@berth/api/databases';
import { stackLabel } from '@berth/api/stack';
import { templateOf } from '@berth/compose';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { silentDatabases } from './copy-patience.ts';
import { CopyLimit, settle } from './copy-rollout.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopyService } from './copy-workloads.ts';
import type { ReleaseFailure } from './verdicts.ts';

/** The evidence for databases, before anything runs in the copy. */
export interface DatabaseSigns {
  /** By service, the data directories of the servers that it runs in production. */
  readonly running: ReadonlyMap<string, readonly string[]>;
  readonly volumes: DataReport['volumes'];
}

const retryMs = 500;

export async function databaseSigns(run: CopyRun): Promise<DatabaseSigns> {
  const { source } = run;
  const [pods, { volumes }] = await Promise.all([
    objectsOf<StackObject & Pod>(source, resources.pods),
    run.readData('survey'),
  ]);
  const servers = pods
    .filter(({ metadata }) => metadata.labels?.[stackLabel] === source.stack)
    .flatMap(runningDatabases);
  const byService = [...Map.groupBy(servers, ({ container }) => container)];
  return { volumes, running: new Map(byService.map(([name, own]) => [name, own.map(({ directory }) => directory)])) };
}

/**
 * Whether the service will run a server on a volume: it does so in production, or its command starts a server where it
 * mounts a data directory. So a container that only writes dumps is none.
 */
export function runsDatabase({ role, workload }: CopyService, { running, volumes }: DatabaseSigns): boolean {
  const { containers = [], volumes: sources = [] } = templateOf(workload).spec ?? {};
  if (role !== 'serves' || ('replicas' in workload.spec && workload.spec.replicas === 0)) return false;
  return containers.some((container) =>
    (container.volumeMounts ?? []).some(({ mountPath, name, readOnly, subPath = '' }) => {
      const claim = sources.find((each) => each.name === name)?.persistentVolumeClaim?.claimName;
      if (claim === undefined || readOnly) return false;
      if (running.get(container.name)?.some((directory) => isWithin(mountPath, directory))) return true;
      const isServed = ({ kind, path }: VolumeContent['directories'][number]): boolean => {
        if ((subPath !== '' && !isWithin(subPath, path)) || !isServerCommand(container)) return false;
        const usual = databaseKinds.find((each) => each.name === kind)?.directories ?? [];
        return (
          serverKindOf(container)?.name === kind ||
          (kind !== 'redis' && usual.some((each) => isWithin(each, mountPath)))
        );
      };
      return volumes.some((each) => each.claim === claim && each.directories.some(isServed));
    }),
  );
}

/**
 * Waits until the servers of `wanted` answer, because an entry point or a recovery can take minutes after the container is
 * ready. It ends early if one of `services` fails. A server that refuses the login is left to the step that reads it.
 */
export async function untilDatabases(
  run: CopyRun,
  services: readonly CopyService[],
  wanted: readonly CopyService[],
): Promise<readonly ReleaseFailure[]> {
  const { clock, timers } = run.target.world;
  for (const endMs = clock.wallMs() + run.timeoutSeconds * 1_000; wanted.length > 0; await timers.sleep(retryMs)) {
    const [silent] = await silentDatabases(
      run,
      wanted.map(({ name }) => name),
    );
    const problem = silent && `the database of ${silent.name} does not answer: ${silent.problem}`;
    await run.save({ message: problem });
    if (problem === undefined) break;
    if (clock.wallMs() >= endMs)
      throw new CopyLimit(`after ${run.timeoutSeconds} s, ${problem}. To wait longer, pass --timeout`);
    const { failures } = await settle(run, services, { steadyMs: () => 0, databases: wanted });
    if (failures.length > 0) return failures;
  }
  return [];
}

// Which database servers keep their data in a claim or a host directory.
import { posix } from 'node:path';
import { isWithin, type Pod } from '@berth/api';
import type { ArchivedPart } from '@berth/api/archive';
import { mountOf, type RunningDatabase, runningDatabases, sharedMounts } from '@berth/api/databases';
import { namedContainer } from '../pod-spec/environment.ts';

export interface PartServer extends RunningDatabase {
  readonly pod: Pod;
  /** The data directory, relative to the part. */
  readonly path: string;
}

/** The pods must have their status. Two pods of one service give two entries. */
export function serversOn({ directory, name }: ArchivedPart, pods: readonly Pod[]): readonly PartServer[] {
  const top = directory === undefined ? `/host${name}` : `/claim/own/${name}`;
  return pods.flatMap((pod) =>
    runningDatabases(pod).flatMap((server) => {
      const mounts = sharedMounts(namedContainer(pod, server.container) ?? {}, pod.spec, 'own');
      const mount = mountOf(mounts, server.directory);
      const place = mount && posix.join('/', mount.place, posix.relative(mount.mountPath, server.directory));
      return place !== undefined && isWithin(top, place) ? { ...server, pod, path: posix.relative(top, place) } : [];
    }),
  );
}

/** A moment of one server would not fit the files of another beside it. */
export function isOnePostgres(servers: readonly PartServer[]): boolean {
  const [first] = servers;
  return (
    first?.kind.name === 'postgresql' && servers.every(({ kind, path }) => kind === first.kind && path === first.path)
  );
}

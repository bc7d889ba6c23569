// Which services run a database on files that a second instance would share. The nodes enforce the rule too.
import { type Container, hostnameLabel, isWithin, type PodTemplateSpec } from '@berth/api';
import {
  type DatabaseKind,
  databaseKinds,
  overlap,
  type RunningDatabase,
  type SharedMount,
  serverKindOf,
  sharedMounts,
} from '@berth/api/databases';

export interface StoredDatabase {
  readonly container: string;
  readonly kind: DatabaseKind;
  /** The data directory if it was measured, and otherwise the one below which the usual images have it. */
  readonly directory: string;
  /** The mounts of the container that have its files. */
  readonly mounts: readonly SharedMount[];
}

/** `measured`: the servers in the service's pods. Without any, the image's name and the command decide. */
export function storedDatabase(
  { spec }: PodTemplateSpec,
  measured: readonly RunningDatabase[] = [],
): StoredDatabase | undefined {
  return (spec?.containers ?? []).flatMap((container) => {
    const found = measured.filter((each) => each.container === container.name);
    return (found.length > 0 ? found : expectedServers(container)).flatMap(({ directory, kind }) => {
      const mounts = sharedMounts(container, spec ?? {}).filter(({ mountPath }) => overlap(mountPath, directory));
      return mounts.length === 0 ? [] : { container: container.name, kind, directory, mounts };
    });
  })[0];
}

/** The image of a server also runs clients, such as a loop of `pg_dump`. */
function expectedServers(container: Container): readonly Omit<RunningDatabase, 'container'>[] {
  const kind = serverKindOf(container);
  return kind?.directories.map((directory) => ({ kind, directory })) ?? [];
}

export function secondInstanceText({ kind, mounts }: StoredDatabase): string {
  return `it runs ${kind.title} on ${mounts[0]?.mountPath}, and a second server on the same files would destroy them`;
}

/**
 * A node sees only its own containers. So the pods of a service whose database is on an NFS server run on one node, and
 * move only when none is left there, not even a terminating one.
 */
export function withDatabaseAffinity(
  template: PodTemplateSpec,
  database: StoredDatabase | undefined,
  matchLabels: Readonly<Record<string, string>>,
): PodTemplateSpec {
  const { spec } = template;
  // Before a server has been measured, an image of any name may keep one in the usual directory.
  const usual = databaseKinds.flatMap((kind) => (kind.evidence === 'keeps data in memory' ? [] : kind.directories));
  const suspected = (spec?.containers ?? [])
    .flatMap((container) => sharedMounts(container, spec ?? {}))
    .filter(({ mountPath }) => usual.some((directory) => isWithin(directory, mountPath)));
  if (spec === undefined || !(database?.mounts ?? suspected).some(({ isRemote }) => isRemote)) return template;
  const term = { labelSelector: { matchLabels }, topologyKey: hostnameLabel };
  const podAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [term] };
  return { ...template, spec: { ...spec, affinity: { ...spec.affinity, podAffinity } } };
}

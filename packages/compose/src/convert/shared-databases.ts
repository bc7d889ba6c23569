// Refuses two services that could run a database server on the same files. The nodes enforce the rule too.
import type { Container } from '@berth/api';
import {
  databaseKindOfImage,
  isServerCommand,
  mayRunSameServer,
  mountOf,
  overlap,
  type SharedMount,
  serverKindOf,
  sharedMounts,
} from '@berth/api/databases';
import { type StoredDatabase, storedDatabase } from './database-services.ts';
import { type ComposeService, type Conversion, objectName } from './object-parts.ts';
import type { Dependency } from './start-order.ts';
import { templateOf } from './workload-template.ts';
import { replicasOf, type Workload } from './workloads.ts';

interface ConvertedService {
  readonly name: string;
  readonly workload: Workload;
  readonly waitsFor: readonly Dependency[];
}

interface Writer extends ComposeService {
  readonly container: Container;
  readonly mounts: readonly SharedMount[];
  readonly database: StoredDatabase | undefined;
  readonly waitsFor: readonly Dependency[];
}

export function checkSharedDatabases(
  services: readonly ComposeService[],
  converted: readonly ConvertedService[],
  { cluster, problems }: Conversion,
): void {
  const writers = converted.flatMap(({ name, waitsFor, workload }) => {
    const { spec = { containers: [] } } = templateOf(workload);
    const measured = cluster?.workloads.get(objectName(name))?.databases;
    return spec.containers.flatMap((container): readonly Writer[] => {
      const service = services.find((each) => objectName(each.name) === container.name);
      if (service === undefined || replicasOf(service.fields) === 0) return [];
      // A measurement is not enough: the entry point of a client may have run a server only to create the files.
      const database = isServerCommand(container)
        ? storedDatabase({ spec: { ...spec, containers: [container] } }, measured)
        : undefined;
      return [{ ...service, container, mounts: sharedMounts(container, spec), database, waitsFor }];
    });
  });
  const reported = new Set<Writer>();
  for (const owner of writers) {
    const { database } = owner;
    if (database === undefined || reported.has(owner)) continue;
    for (const other of writers.filter((each) => each !== owner && !takeTurns(each, owner))) {
      const conflict = conflictOf(other, owner, withoutNeighbours(database));
      if (conflict === undefined) continue;
      reported.add(other);
      problems.error(other.fields.at('volumes'), conflict);
    }
  }
}

/** Servers share volumes beside their data directories, such as an archive in `/var/lib/postgresql/archive`. */
function withoutNeighbours(database: StoredDatabase): StoredDatabase {
  const mount = mountOf(database.mounts, `${database.directory}/data`);
  return mount === undefined ? database : { ...database, mounts: [mount] };
}

function awaits({ waitsFor }: Writer, { name }: Writer, condition: Dependency['condition']): boolean {
  return waitsFor.some((each) => each.service === name && each.condition === condition);
}

function takeTurns(one: Writer, other: Writer): boolean {
  const completed = 'service_completed_successfully';
  return awaits(one, other, completed) || awaits(other, one, completed);
}

function conflictOf(other: Writer, owner: Writer, database: StoredDatabase): string | undefined {
  const { title } = database.kind;
  const files = `the files that ${owner.name} has in ${database.mounts[0]?.mountPath}`;
  if (isSecondServer(other, owner, database))
    return `${owner.name} and ${other.name} would both run ${title} on ${files}, which destroys them. Give ${other.name} a volume or directory of its own, or remove it and connect to ${owner.name} over the network`;
  if (mayStartServer(other, owner, database))
    return `${other.name} has the programs of ${title} and can write ${files}, so a script of it could start a second server, which destroys them. Remove that mount from ${other.name}, or add \`:ro\` to it`;
  return undefined;
}

function isSecondServer(other: Writer, owner: Writer, { kind, mounts }: StoredDatabase): boolean {
  const isOfKind = (other.database?.kind ?? serverKindOf(other.container)) === kind;
  if (!isOfKind && !mayRunSameServer(owner.container, other.container)) return false;
  return mounts.some(({ place }) => other.mounts.some((each) => overlap(place, each.place)));
}

/** Once the server runs, its node mounts the data directory read-only in such a container. */
function mayStartServer(other: Writer, owner: Writer, { kind, mounts }: StoredDatabase): boolean {
  const hasProgram = databaseKindOfImage(other.container.image ?? '') === kind;
  const written = mounts.filter(({ place }) => other.mounts.some((each) => each.place === place));
  const isGuarded = awaits(other, owner, 'service_healthy') && !written.some(({ isRemote }) => isRemote);
  return (
    hasProgram && !kind.locksFiles && written.length > 0 && !(isGuarded && kind.evidence !== 'keeps data in memory')
  );
}

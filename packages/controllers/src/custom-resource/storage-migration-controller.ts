import {
  formatTime,
  migratedResourceOf,
  migrationState,
  resources,
  type StorageVersionMigration,
  type Stored,
  storedKind,
} from '@berth/api';
import { withCondition } from '../conditions.ts';
import type { Controller, Now, Plan, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { statusWrites } from '../status-write.ts';

const { customResourceDefinitions, storageVersionMigrations } = resources;
type Migration = Stored<StorageVersionMigration>;

/** Objects that one plan rewrites. The status shows the progress between two plans. */
const batch = 200;

/**
 * Rewrites the objects of a resource that are stored in another version than its storage version, then removes the other versions from `storedVersions`
 * of its definition. The stored objects themselves record what is left to do, so a new leader continues where the last one stopped.
 */
export const storageMigrationController: Controller = {
  name: 'storage-migration',
  watches: [
    { resource: storageVersionMigrations.resource, keys: ({ metadata }) => [metadata.name] },
    {
      resource: customResourceDefinitions.resource,
      keys: (definition, view) =>
        view
          .of(storageVersionMigrations)
          .list()
          .filter((migration) => migratedResourceOf(migration) === definition.metadata.name)
          .map(({ metadata }) => metadata.name),
    },
  ],
  reconcile(view, key, now): Plan {
    const migration = unfinished(view, key);
    if (migration === undefined) return { writes: [] };
    const resource = migratedResourceOf(migration);
    const definition = view.of(customResourceDefinitions).get(resource);
    const kind = view.kinds().find((each) => each.resource === resource && each.verbs.includes('update'));
    if (kind === undefined) {
      const isComing = definition?.spec.versions.some(({ served }) => served) === true;
      if (isComing) return { writes: [], requeueAfterMs: 5_000 };
      return { writes: report(migration, 'Failed', `${resource} is not a stored resource of this cluster`, now) };
    }
    const { apiVersion, version } = storedKind(kind);
    const outdated = view
      .of(resource)
      .list()
      .filter((object) => object.apiVersion !== apiVersion);
    if (outdated.length > 0) {
      const progress = report(
        migration,
        'Running',
        `objects left to rewrite in ${apiVersion}: ${outdated.length}`,
        now,
      );
      const updates = outdated.slice(0, batch).map((object): Write => ({ kind: 'update', resource, object }));
      return { writes: [...progress, ...updates], requeueAfterMs: 1_000 };
    }
    const cleanup =
      definition?.status === undefined
        ? []
        : statusWrites(customResourceDefinitions, definition, { ...definition.status, storedVersions: [version] });
    return { writes: [...cleanup, ...report(migration, 'Succeeded', `all objects are stored in ${apiVersion}`, now)] };
  },
  rejected(view, key, now, { message, write }): Plan {
    const migration = unfinished(view, key);
    if (migration === undefined || write.kind !== 'update') return { writes: [] };
    return {
      writes: report(
        migration,
        'Failed',
        `${objectKey(write.object)} cannot be rewritten: ${message.slice(0, 1000)}`,
        now,
      ),
    };
  },
};

function unfinished(view: View, key: string): Migration | undefined {
  const migration = view.of(storageVersionMigrations).get(key);
  return migration !== undefined && ['Pending', 'Running'].includes(migrationState(migration)) ? migration : undefined;
}

const reasons = {
  Running: 'StorageVersionMigrationInProgress',
  Succeeded: 'StorageVersionMigrationSucceeded',
  Failed: 'StorageVersionMigrationFailed',
} as const;

function report(migration: Migration, type: keyof typeof reasons, message: string, now: Now): readonly Write[] {
  const { metadata, status } = migration;
  const next = { type, status: 'True', reason: reasons[type], message, lastTransitionTime: formatTime(now.wallMs) };
  const known =
    type === 'Running'
      ? status?.conditions
      : withCondition(status?.conditions, { ...next, type: 'Running', status: 'False' });
  const resourceVersion = status?.resourceVersion ?? metadata.resourceVersion;
  return statusWrites(storageVersionMigrations, migration, { conditions: withCondition(known, next), resourceVersion });
}

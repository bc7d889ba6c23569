import { ApiError, type Kind } from '@berth/api';
import type { ListOptions, ObjectPage, Selection } from '../contract/list.ts';
import type { DeleteRequest, WriteContext } from '../contract/registry.ts';
import type { ObjectName } from '../contract/stored-object.ts';
import { listObjects } from '../read/list-objects.ts';
import { parseStorageKey } from '../stored/resource-key.ts';
import { deleteObject } from './delete-object.ts';
import type { WriteDependencies } from './write-dependencies.ts';

/** The number of concurrent deletions. */
const concurrency = 16;

/** Lists the selected objects and deletes them one by one, ignoring those that are already gone. Returns the list. */
export async function deleteCollection(
  dependencies: WriteDependencies,
  kind: Kind,
  selection: Selection,
  options: ListOptions,
  request: DeleteRequest,
  context: WriteContext,
): Promise<ObjectPage> {
  const nowMs = dependencies.world.clock.wallMs();
  const page = await listObjects(dependencies.store, selection, options, { kind: 'linearizable' }, nowMs);
  const waiting = page.items.values();
  const work = async (): Promise<void> => {
    for (const { key } of waiting) {
      const name = parseStorageKey(key);
      if (name !== undefined) await deletePresent(dependencies, kind, name, request, context);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return page;
}

async function deletePresent(
  dependencies: WriteDependencies,
  kind: Kind,
  name: ObjectName,
  request: DeleteRequest,
  context: WriteContext,
): Promise<void> {
  try {
    await deleteObject(dependencies, kind, name, request, context);
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== 'NotFound') throw error;
  }
}

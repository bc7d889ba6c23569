import { ApiError, type Kind } from '@berth/api';
import { listObjects } from '../read/list-objects.ts';
import type { ObjectPage } from '../contract/list.ts';
import type { ListOptions } from '../contract/list.ts';
import type { Selection } from '../contract/list.ts';
import type { DeleteRequest, WriteContext } from '../contract/registry.ts';
import type { ObjectName } from '../contract/stored-object.ts';
import { parseStorageKey } from '../stored/resource-key.ts';
import { deleteObject } from './delete-object.ts';
import type { WriteParts } from './write-parts.ts';

/** The number of concurrent deletions. */
const concurrency = 16;

/** Lists the selected objects and deletes them one by one, ignoring those that are already gone. Returns the list. */
export async function deleteCollection(
  parts: WriteParts,
  kind: Kind,
  selection: Selection,
  options: ListOptions,
  request: DeleteRequest,
  context: WriteContext,
): Promise<ObjectPage> {
  const nowMs = parts.world.clock.wallMs();
  const page = await listObjects(parts.store, selection, options, { kind: 'linearizable' }, nowMs);
  const waiting = page.items.values();
  const work = async (): Promise<void> => {
    for (const { key } of waiting) {
      const name = parseStorageKey(key);
      if (name !== undefined) await deletePresent(parts, kind, name, request, context);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return page;
}

async function deletePresent(
  parts: WriteParts,
  kind: Kind,
  name: ObjectName,
  request: DeleteRequest,
  context: WriteContext,
): Promise<void> {
  try {
    await deleteObject(parts, kind, name, request, context);
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== 'NotFound') throw error;
  }
}

// What belongs to a copy of a stack. Nothing waits for such an object, and nothing is given up for it.
import { type ApiObject, isCopyNamespace, resources } from '@berth/api';
import { isOwnedByCopy } from '@berth/api/stack';
import type { View } from './controller.ts';

export function belongsToCopy(object: Pick<ApiObject, 'metadata'>, view: Pick<View, 'of'>): boolean {
  return isOwnedByCopy(object) || isCopyNamespace(view.of(resources.namespaces).get(object.metadata.namespace ?? ''));
}

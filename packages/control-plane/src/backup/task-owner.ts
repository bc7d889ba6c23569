import { isCopyNamespace, resources } from '@berth/api';
import type { TaskOwner } from '@berth/api/volume-copy';
import type { BackupContext } from './backup-context.ts';

export function taskOwner({ dependencies: { cache } }: BackupContext, namespace: string): TaskOwner {
  return { namespace, ...(isCopyNamespace(cache.of(resources.namespaces).get(namespace)) && { isCopy: true }) };
}

import { compareQuantities, parseQuantity } from '../../quantity/quantity.ts';
import type { PersistentVolume } from './persistent-volume.ts';
import type { PersistentVolumeClaim } from './persistent-volume-claim.ts';

/**
 * Returns the size to which the controller has expanded a volume, if the expansion on the node is still pending. Older
 * resizers report this only through the condition.
 */
export function pendingNodeSize({ status }: PersistentVolumeClaim, { spec }: PersistentVolume): string | undefined {
  const isPendingOnNode =
    status?.allocatedResourceStatuses?.['storage']?.startsWith('NodeResize') ??
    status?.conditions?.some(({ type }) => type === 'FileSystemResizePending');
  if (isPendingOnNode !== true) return undefined;
  const size = spec?.capacity?.['storage'] ?? '0';
  const had = status?.capacity?.['storage'] ?? '0';
  return compareQuantities(parseQuantity(size), parseQuantity(had)) > 0 ? size : undefined;
}

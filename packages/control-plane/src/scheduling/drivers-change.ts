import type { CSINode } from '@berth/api';
import type { ClusterChange } from './placement-engine.ts';

/** The storage drivers of a node as scheduling reads them. */
export function driversChange({ metadata, spec }: CSINode): ClusterChange {
  const drivers = (spec.drivers ?? []).map(({ name, allocatable }) =>
    allocatable?.count === undefined ? { name } : { name, volumesMax: allocatable.count },
  );
  return { kind: 'drivers', nodeName: metadata.name ?? '', drivers };
}

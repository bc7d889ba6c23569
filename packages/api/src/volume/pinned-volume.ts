import type { PersistentVolume } from '../core/v1/persistent-volume.ts';

/**
 * Whether only this node can reach the volume. `host` is its hostname label. Storage drivers for local disks use
 * topology keys of their own, with the node's name as the value.
 */
export function isPinnedTo({ spec }: PersistentVolume, nodeName: string, host: string): boolean {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  return (
    terms.length > 0 &&
    terms.every(({ matchExpressions = [], matchFields = [] }) =>
      [...matchExpressions, ...matchFields].some(
        ({ operator, values = [] }) =>
          operator === 'In' && values.length > 0 && values.every((value) => value === nodeName || value === host),
      ),
    )
  );
}

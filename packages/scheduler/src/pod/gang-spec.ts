import type { SchedulingView } from './scheduling-view.ts';

/** Name of the gang, unique in the pod's namespace. */
export const gangAnnotation = 'berth.dev/gang';
/** Pods that the gang needs at once. */
export const gangSizeAnnotation = 'berth.dev/gang-size';
/** Topology key: all pods of the gang go into one domain of it. Optional. */
export const gangTopologyAnnotation = 'berth.dev/gang-topology';

/** The gang that a pod's PodGroup or annotations describe. */
export interface GangSpec {
  /** `namespace/name`, or `PodGroup namespace/name`. */
  readonly key: string;
  /** Infinite while the PodGroup does not exist. */
  readonly size: number;
  /** Pods beyond the size are placed one by one. */
  readonly isMinimum?: boolean;
  readonly topologyKey: string | undefined;
}

/** Undefined if the pod belongs to no gang. An invalid size counts as 1, so the pod does not wait for others. */
export function gangSpecOf({ annotations, group, namespace }: SchedulingView): GangSpec | undefined {
  if (group !== undefined) {
    const { name, spec } = group;
    const size = spec === undefined ? Number.POSITIVE_INFINITY : (spec.schedulingPolicy.gang?.minCount ?? 1);
    const topologyKey = spec?.schedulingConstraints?.topology?.[0]?.key;
    if (size === 1 && topologyKey === undefined) return undefined;
    return { key: `PodGroup ${namespace}/${name}`, size, isMinimum: true, topologyKey };
  }
  const name = annotations[gangAnnotation];
  if (name === undefined || name === '') return undefined;
  const size = Number(annotations[gangSizeAnnotation]);
  return {
    key: `${namespace}/${name}`,
    size: Number.isInteger(size) && size > 0 ? size : 1,
    topologyKey: annotations[gangTopologyAnnotation],
  };
}

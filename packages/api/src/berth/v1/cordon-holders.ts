import type { Node } from '../../core/v1/node.ts';

/** Lists the holders of a node's cordon. It is written together with the cordon, so that neither can be lost alone. */
export const cordonHoldersAnnotation = 'berth.dev/cordoned-by';
/** Stands for a cordon that no maintenance has set. Only a user removes it. */
export const userCordonHolder = 'user';

/** The UIDs of the maintenances for which the node was cordoned, and `userCordonHolder`. */
export function cordonHoldersOf({ metadata: { annotations }, spec }: Node): readonly string[] {
  const listed = annotations?.[cordonHoldersAnnotation] ?? userCordonHolder;
  return listed.split(',').filter((holder) => holder !== userCordonHolder || spec.unschedulable === true);
}

/** The node is cordoned if there is a holder. */
export function withCordonHolders<T extends Node>(node: T, holders: readonly string[]): T {
  const { [cordonHoldersAnnotation]: _, ...annotations }: Record<string, string> = node.metadata.annotations ?? {};
  if (holders.some((holder) => holder !== userCordonHolder)) annotations[cordonHoldersAnnotation] = holders.join(',');
  const { unschedulable: _unschedulable, ...spec } = node.spec;
  return {
    ...node,
    metadata: { ...node.metadata, annotations },
    spec: holders.length > 0 ? { ...spec, unschedulable: true } : spec,
  };
}

/** On a node that a maintenance drains or has drained: when that began. */
export const drainingSinceAnnotation = 'berth.dev/draining-since';

/** An earlier release leaves the annotation behind, so it counts only together with the cordon of a maintenance. */
export function drainingSince({ metadata: { annotations } }: Node): string | undefined {
  return annotations?.[cordonHoldersAnnotation] === undefined ? undefined : annotations[drainingSinceAnnotation];
}

import { secondsToMs, type Taint, type Toleration, tolerates } from '@berth/api';

export const unreachableTaint = 'node.kubernetes.io/unreachable';
export const notReadyTaint = 'node.kubernetes.io/not-ready';

/**
 * How long these tolerations let a pod stay on a node with this `NoExecute` taint: the shortest limit of those that match,
 * `Infinity` when none has one, undefined when nothing matches.
 */
export function toleratedMs(tolerations: readonly Toleration[] | undefined, taint: Taint): number | undefined {
  const matching = (tolerations ?? []).filter((toleration) => tolerates(toleration, taint));
  if (matching.length === 0) return undefined;
  return Math.min(
    ...matching.map(({ tolerationSeconds }) =>
      tolerationSeconds === undefined ? Number.POSITIVE_INFINITY : Math.max(0, secondsToMs(tolerationSeconds)),
    ),
  );
}

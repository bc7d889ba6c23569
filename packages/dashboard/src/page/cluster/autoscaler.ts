import type { ApiObject, Stored } from '@berth/api';
import type { ApiKind } from '../model/api-kind.ts';
import { type Known, mapKnown } from '../model/known.ts';
import { useCan } from './permissions.ts';
import { useObjectsAt } from './viewing.ts';

export type Autoscaler = Stored<ApiObject> & {
  readonly spec: {
    readonly scaleTargetRef: { readonly kind: string; readonly name: string };
    readonly minReplicas?: number;
    readonly maxReplicas: number;
  };
};

export function autoscalersPath(namespace: string): string {
  return `/apis/autoscaling/v2/namespaces/${encodeURIComponent(namespace)}/horizontalpodautoscalers`;
}

/** A warning if one of the autoscalers sets the replicas of this workload. */
export function autoscalerWarning(autoscalers: readonly Autoscaler[], kind: string, name: string): string | undefined {
  const own = autoscalers.find(({ spec: { scaleTargetRef: target } }) => target.kind === kind && target.name === name);
  if (own === undefined) return undefined;
  const { maxReplicas, minReplicas = 1 } = own.spec;
  return `The autoscaler ${own.metadata.name} keeps the replicas between ${minReplicas} and ${maxReplicas}, and will overwrite your number. Edit the autoscaler instead.`;
}

export function useAutoscalerWarning(
  kind: ApiKind,
  { metadata: { name, namespace } }: Stored<ApiObject>,
): Known<string | undefined> {
  const mayList = useCan({ verb: 'list', group: 'autoscaling', resource: 'horizontalpodautoscalers', namespace });
  const autoscalers = useObjectsAt<Autoscaler>(
    mayList && namespace !== undefined ? autoscalersPath(namespace) : undefined,
  );
  return mapKnown(autoscalers, (all) => autoscalerWarning(all, kind.kind, name));
}

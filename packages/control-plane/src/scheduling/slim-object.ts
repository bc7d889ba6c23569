import {
  agentVersion,
  buildVersionAnnotation,
  type Namespace,
  type Node,
  type Pod,
  resources,
  shareWeightOf,
} from '@berth/api';
import { isSealed, neededFeatures } from '@berth/api/internal';
import { cordonHoldersAnnotation, drainingSince, drainingSinceAnnotation } from '@berth/api/maintenance';
import type { ObjectCache } from '@berth/registry';
import { missingFeatures, type SchedulingView, schedulingView } from '@berth/scheduler';
import type { ClusterChange } from './placement-engine.ts';

/** Only what the scheduler reads of a node goes to its thread. */
export function slimNode(node: Node): Node {
  const { metadata, spec, status } = node;
  const since = drainingSince(node);
  const read = {
    ...(missingFeatures(node).length > 0 && { [buildVersionAnnotation]: agentVersion(node) ?? '' }),
    ...(since !== undefined && { [cordonHoldersAnnotation]: '', [drainingSinceAnnotation]: since }),
  };
  const annotations = Object.keys(read).length > 0 ? read : undefined;
  const allocatable = status?.allocatable ?? status?.capacity;
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: metadata.name ?? '', ...given('labels', metadata.labels), ...given('annotations', annotations) },
    spec: { ...given('unschedulable', spec?.unschedulable), ...given('taints', spec?.taints) },
    ...(allocatable === undefined ? {} : { status: { allocatable } }),
  };
}

/** What the scheduler reads of a pod, its PodGroup and the seal of its namespace. */
export function slimPod(cache: Pick<ObjectCache, 'of'>, pod: Pod): SchedulingView {
  const own = schedulingView(pod);
  const namespace = cache.of(resources.namespaces).get(own.namespace);
  const view = isSealed(namespace)
    ? { ...own, placing: { ...own.placing, features: neededFeatures(pod.spec, namespace) } }
    : own;
  const name = pod.spec.schedulingGroup?.podGroupName;
  if (name === undefined) return view;
  const spec = cache.of(resources.podGroups).get(`${view.namespace}/${name}`)?.spec;
  return { ...view, group: { name, ...given('spec', spec) } };
}

export function namespaceChange({ metadata }: Namespace): ClusterChange {
  return {
    kind: 'namespace',
    name: metadata.name ?? '',
    labels: metadata.labels ?? {},
    weight: shareWeightOf(metadata),
  };
}

/** An object with one property, or an empty object if the value is undefined. API objects have no undefined fields. */
function given<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return (value === undefined ? {} : { [name]: value }) as { readonly [P in K]?: V };
}

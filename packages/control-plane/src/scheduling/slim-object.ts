import { type Namespace, type Node, type Pod, resources, shareWeightOf } from '@berth/api';
import { cordonHoldersAnnotation, drainingSince, drainingSinceAnnotation } from '@berth/api/maintenance';
import type { ObjectCache } from '@berth/registry';
import { type SchedulingView, schedulingView } from '@berth/scheduler';
import type { ClusterChange } from './placement-engine.ts';

/** Only what the scheduler reads of a node goes to its thread. */
export function slimNode(node: Node): Node {
  const { metadata, spec, status } = node;
  const since = drainingSince(node);
  const annotations =
    since === undefined ? undefined : { [cordonHoldersAnnotation]: '', [drainingSinceAnnotation]: since };
  const allocatable = status?.allocatable ?? status?.capacity;
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: metadata.name ?? '', ...given('labels', metadata.labels), ...given('annotations', annotations) },
    spec: { ...given('unschedulable', spec?.unschedulable), ...given('taints', spec?.taints) },
    ...(allocatable === undefined ? {} : { status: { allocatable } }),
  };
}

/** What the scheduler reads of a pod and its PodGroup. */
export function slimPod(cache: Pick<ObjectCache, 'of'>, pod: Pod): SchedulingView {
  const view = schedulingView(pod);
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

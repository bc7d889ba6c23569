import {
  type DaemonSet,
  type Node,
  type PodSpec,
  type PodTemplateSpec,
  resources,
  type Stored,
  sameValue,
  type Taint,
  type Toleration,
  tolerates,
  upgradeDomainLabel,
} from '@berth/api';
import { revisionTemplate } from '@berth/api/rollout';
import type { AnyObject, ObjectKey, View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { notReadyTaint, unreachableTaint } from '../toleration.ts';
import { isSelected } from '../upgrade-domains.ts';

/** Daemon pods tolerate all node problems, because the node may need them to recover. */
const daemonTolerations: readonly Toleration[] = [
  { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' },
  { key: 'node.kubernetes.io/disk-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/memory-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/pid-pressure', operator: 'Exists', effect: 'NoSchedule' },
  { key: 'node.kubernetes.io/unschedulable', operator: 'Exists', effect: 'NoSchedule' },
];

const networkToleration: Toleration = {
  key: 'node.kubernetes.io/network-unavailable',
  operator: 'Exists',
  effect: 'NoSchedule',
};

function tolerationsOf(spec: PodSpec): readonly Toleration[] {
  const network = spec.hostNetwork === true ? [networkToleration] : [];
  return [...(spec.tolerations ?? []), ...daemonTolerations, ...network];
}

/** Whether a node should get a pod of a DaemonSet, and whether an existing pod may keep running there. */
export interface NodeFit {
  readonly shouldRun: boolean;
  readonly mayStay: boolean;
}

export function nodeFit({ spec: pod }: PodTemplateSpec, node: Stored<Node>): NodeFit {
  if (pod === undefined || !isSelected(pod, node)) return { shouldRun: false, mayStay: false };
  const tolerations = tolerationsOf(pod);
  const untolerated = (node.spec?.taints ?? []).filter(
    (taint: Taint) => !tolerations.some((toleration) => tolerates(toleration, taint)),
  );
  return {
    shouldRun: !untolerated.some(({ effect }) => effect === 'NoSchedule' || effect === 'NoExecute'),
    mayStay: !untolerated.some(({ effect }) => effect === 'NoExecute'),
  };
}

export function fitsAnyNode(template: PodTemplateSpec, view: View): boolean {
  const nodes = view.of(resources.nodes).list();
  return nodes.some((node) => nodeFit(template, node).shouldRun);
}

export function isUp({ spec }: Node): boolean {
  return !spec.taints?.some(({ key }) => key === notReadyTaint || key === unreachableTaint);
}

/** The DaemonSets for which the change of a node makes a difference. No other node is read. */
export function daemonSetsOfNode(
  node: AnyObject,
  view: View,
  _resource: string,
  other?: AnyObject,
): readonly ObjectKey[] {
  return view
    .of(resources.daemonSets)
    .list()
    .filter((set) => {
      // During a rollback, and in the upgrade domains that wait, an earlier template applies.
      const earlier = view.of(resources.controllerRevisions).ownedBy(set.metadata.uid).map(revisionTemplate);
      return [set.spec.template, ...earlier].some(
        (template) => !sameValue(placement(set, template, node), other && placement(set, template, other)),
      );
    })
    .map(objectKey);
}

/** What a DaemonSet reads of a node. A node that may not run its pod is the same as no node. */
function placement(set: DaemonSet, template: PodTemplateSpec, object: AnyObject): readonly unknown[] | undefined {
  const node = object as Stored<Node>;
  const { mayStay, shouldRun } = nodeFit(template, node);
  return mayStay ? [shouldRun, isUp(node), node.metadata.labels?.[upgradeDomainLabel(set.metadata) ?? '']] : undefined;
}

/** Restricts the pod to one node. The scheduler binds it as soon as the node has capacity. */
export function boundTo(spec: PodSpec, nodeName: string): PodSpec {
  const field = { key: 'metadata.name', operator: 'In', values: [nodeName] };
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [
    {},
  ];
  const nodeSelectorTerms = required.map((term) => ({ ...term, matchFields: [field] }));
  const nodeAffinity = {
    ...spec.affinity?.nodeAffinity,
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
  };
  return { ...spec, affinity: { ...spec.affinity, nodeAffinity }, tolerations: tolerationsOf(spec) };
}

/** The node that a pod is on, or is meant for. */
export function targetNode({ spec }: { readonly spec: PodSpec }): string {
  if ((spec.nodeName ?? '') !== '') return spec.nodeName ?? '';
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return terms?.[0]?.matchFields?.find(({ key }) => key === 'metadata.name')?.values?.[0] ?? '';
}

import {
  type DaemonSet,
  type Node,
  type PodSpec,
  type Stored,
  type Taint,
  type Toleration,
  tolerates,
} from '@berth/api';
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

export function nodeFit({ spec }: DaemonSet, node: Stored<Node>): NodeFit {
  const pod = spec.template.spec;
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

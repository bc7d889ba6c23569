import type {
  ControllerRevision,
  CronJob,
  DaemonSet,
  Deployment,
  EndpointSlice,
  Event,
  HorizontalPodAutoscaler,
  Job,
  Namespace,
  Node,
  PersistentVolumeClaim,
  Pod,
  ReplicaSet,
  Service,
  StatefulSet,
  Stored,
} from '@berth/api';

/** The kinds that the page reads, by resource name. */
export interface KindTypes {
  readonly controllerrevisions: ControllerRevision;
  readonly cronjobs: CronJob;
  readonly daemonsets: DaemonSet;
  readonly deployments: Deployment;
  readonly endpointslices: EndpointSlice;
  readonly events: Event;
  readonly horizontalpodautoscalers: HorizontalPodAutoscaler;
  readonly jobs: Job;
  readonly namespaces: Namespace;
  readonly nodes: Node;
  readonly persistentvolumeclaims: PersistentVolumeClaim;
  readonly pods: Pod;
  readonly replicasets: ReplicaSet;
  readonly services: Service;
  readonly statefulsets: StatefulSet;
}

export type KindName = keyof KindTypes;
export type ObjectOf<K extends KindName> = Stored<KindTypes[K]>;

const groupPaths: Readonly<Record<KindName, string>> = {
  controllerrevisions: '/apis/apps/v1',
  cronjobs: '/apis/batch/v1',
  daemonsets: '/apis/apps/v1',
  deployments: '/apis/apps/v1',
  endpointslices: '/apis/discovery.k8s.io/v1',
  events: '/api/v1',
  horizontalpodautoscalers: '/apis/autoscaling/v2',
  jobs: '/apis/batch/v1',
  namespaces: '/api/v1',
  nodes: '/api/v1',
  persistentvolumeclaims: '/api/v1',
  pods: '/api/v1',
  replicasets: '/apis/apps/v1',
  services: '/api/v1',
  statefulsets: '/apis/apps/v1',
};

const clusterWide: ReadonlySet<KindName> = new Set(['namespaces', 'nodes']);

/** The collection path of a kind, for one namespace or for all. */
export function pathOfKind(kind: KindName, namespace: string | undefined): string {
  const within = namespace === undefined || clusterWide.has(kind) ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  return `${groupPaths[kind]}${within}/${kind}`;
}

import type { ApiKind } from './api-kind.ts';

export interface KindGroup {
  readonly title: string;
  readonly kinds: readonly ApiKind[];
}

/** The built-in kinds of each group, the most used first. Other kinds of the `apiGroups` follow them. */
const builtInGroups: readonly { title: string; resources: string; apiGroups: RegExp }[] = [
  {
    title: 'Workloads',
    resources:
      'pods deployments statefulsets daemonsets jobs cronjobs replicasets horizontalpodautoscalers poddisruptionbudgets replicationcontrollers podtemplates',
    apiGroups: /^(?:apps|batch)$/,
  },
  {
    title: 'Network',
    resources:
      'services ingresses httproutes routemiddlewares gateways entrances networkpolicies endpointslices endpoints',
    apiGroups: /networking\.k8s\.io$/,
  },
  {
    title: 'Storage',
    resources: 'persistentvolumeclaims persistentvolumes storageclasses backups backupschedules backuptargets restores',
    apiGroups: /(?:^|\.)storage\.k8s\.io$/,
  },
  {
    title: 'Configuration',
    resources: 'configmaps secrets resourcequotas limitranges priorityclasses runtimeclasses leases',
    apiGroups: /^admissionregistration\.k8s\.io$/,
  },
  {
    title: 'Access control',
    resources: 'serviceaccounts roles rolebindings clusterroles clusterrolebindings',
    apiGroups: /^certificates\.k8s\.io$/,
  },
  { title: 'Cluster', resources: 'nodes namespaces events customresourcedefinitions', apiGroups: /^/ },
];

/** These show the objects of the core kinds Event, Node and Pod once more. */
const repeatedGroups: ReadonlySet<string> = new Set(['events.k8s.io', 'metrics.k8s.io']);

function isBuiltIn({ group }: ApiKind): boolean {
  return !group.includes('.') || group.endsWith('.k8s.io') || group === 'berth.dev';
}

/** The kinds that can be listed, in the groups of the navigation. Each API group of custom resources is a group. */
export function groupKinds(kinds: readonly ApiKind[]): readonly KindGroup[] {
  const listed = kinds
    .filter(({ group, verbs }) => verbs.includes('list') && !repeatedGroups.has(group))
    .toSorted((a, b) => a.kind.localeCompare(b.kind, 'en'));
  const homes = Map.groupBy(
    listed.filter(isBuiltIn),
    ({ group, resource }) =>
      builtInGroups.find(({ resources }) => resources.split(' ').includes(resource)) ??
      builtInGroups.find(({ apiGroups }) => apiGroups.test(group)),
  );
  const builtIn = builtInGroups.map((group) => {
    const order = group.resources.split(' ');
    const place = ({ resource }: ApiKind): number =>
      order.includes(resource) ? order.indexOf(resource) : order.length;
    return { title: group.title, kinds: (homes.get(group) ?? []).toSorted((a, b) => place(a) - place(b)) };
  });
  const custom = [
    ...Map.groupBy(
      listed.filter((kind) => !isBuiltIn(kind)),
      ({ group }) => group,
    ),
  ]
    .map(([title, members]) => ({ title, kinds: members }))
    .toSorted((a, b) => a.title.localeCompare(b.title, 'en'));
  return [...builtIn.filter((group) => group.kinds.length > 0), ...custom];
}

/** The plural with the capitals of the kind, such as `NetworkPolicies`. */
export function kindTitle({ kind, resource }: Pick<ApiKind, 'kind' | 'resource'>): string {
  let shared = 0;
  while (shared < kind.length && kind[shared]?.toLowerCase() === resource[shared]) shared += 1;
  return kind.slice(0, shared) + resource.slice(shared);
}

import {
  type ApiObject,
  formatTime,
  type Kind,
  type Node,
  networkSettingsKey,
  type Pod,
  resourceAmount,
  resources,
  type Stored,
  zoneLabel,
} from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import { userCordonHolder, withCordonHolders } from '@berth/api/maintenance';
import { withWorkloadMarks, workloadMarksOf } from '@berth/api/rollout';
import type { ClusterExport, ExportedValue, ExportHeader } from '@berth/control-plane';
import { type View, withCurrentConfiguration } from '@berth/controllers';
import { decodeStored, heldAllocations, parseStorageKey, storageKey, storageRange } from '@berth/registry';
import { controllerOf, type PlanSource } from '@berth/scenario';
import { type KeyValue, revision } from '@berth/store';
import { ownBuild } from '@berth/upgrade';
import { Withheld } from './withheld.ts';

/** The initial state of forks. It is immutable, so several forks share it and its parsed objects. */
export interface ForkState {
  readonly header: ExportHeader;
  readonly source: PlanSource;
  readonly kvs: readonly KeyValue[];
  readonly withheld: Withheld;
  readonly pods: readonly Stored<Pod>[];
  readonly deletedPods: readonly { readonly atMs: number; readonly pod: Stored<Pod> }[];
}

const { daemonSets, deployments, namespaces, nodes, pods, priorityClasses, replicaSets, statefulSets } = resources;

/** The stored values by key, while a state is prepared. */
class Values {
  readonly byKey: Map<string, ExportedValue>;
  readonly #header: ExportHeader;

  constructor({ header, objects }: ClusterExport) {
    this.#header = header;
    this.byKey = new Map(objects.map((kv) => [kv.key, kv]));
  }

  list<T extends ApiObject>(kind: Kind<T>): readonly Stored<T>[] {
    const prefix = storageRange(kind).from;
    return [...this.byKey.values().filter(({ key }) => key.startsWith(prefix))].map((kv) => decodeStored<T>(kv));
  }

  put(key: string, value: Uint8Array): void {
    this.byKey.set(key, {
      key,
      value,
      modRevision: this.byKey.get(key)?.modRevision ?? revision(this.#header.revision),
    });
  }

  replace(kind: Pick<Kind, 'resource'>, object: Stored<ApiObject>): void {
    const { resourceVersion: _, ...metadata } = object.metadata;
    this.put(storageKey(kind, metadata), Buffer.from(JSON.stringify({ ...object, metadata })));
  }

  /** Adds a cluster-scoped object that the user may not read, unless the state has it. */
  addPlaceholder<T extends ApiObject>(kind: Kind<T>, name: string, labels: object, fields: object): void {
    const key = storageKey(kind, { name });
    const metadata = {
      name,
      uid: `placeholder-${kind.plural}-${name}`,
      creationTimestamp: formatTime(this.#header.wallMs),
      labels,
    };
    const object = { kind: kind.kind, apiVersion: kind.apiVersion, metadata, ...fields };
    if (!this.byKey.has(key)) this.put(key, Buffer.from(JSON.stringify(object)));
  }
}

export function isPlaceholder({ metadata }: Stored<ApiObject>): boolean {
  return metadata.uid.startsWith('placeholder-');
}

export function forkStateOf(exported: ClusterExport): ForkState {
  const { header } = exported;
  const values = new Values(exported);
  const allPods = values.list(pods);
  const seesAll = (kind: Pick<Kind, 'resource'>): boolean => header.withheld[kind.resource] === undefined;
  const placement = seesAll(pods) && seesAll(nodes) ? 'exact' : header.reserved === undefined ? 'none' : 'approximate';
  const nodeCount = values.list(nodes).length;
  const ownNamespaces = [...new Set(Object.values(header.withheld).flat())];
  const usedNamespaces = new Set(exported.objects.flatMap(({ key }) => parseStorageKey(key)?.namespace ?? []));
  if (!seesAll(namespaces))
    for (const name of new Set([...ownNamespaces, ...usedNamespaces])) {
      const fields = { spec: { finalizers: ['kubernetes'] }, status: { phase: 'Active' } };
      values.addPlaceholder(namespaces, name, { 'kubernetes.io/metadata.name': name }, fields);
    }
  if (!seesAll(priorityClasses))
    for (const { spec } of allPods)
      if (spec.priorityClassName)
        values.addPlaceholder(priorityClasses, spec.priorityClassName, {}, { value: spec.priority ?? 0 });
  if (!seesAll(nodes) && placement === 'none') addPlaceholderNodes(values, allPods);
  if (!seesAll(resources.nodeMaintenances) || !seesAll(resources.drills))
    for (const node of values.list(nodes).filter(({ spec }) => spec.unschedulable === true))
      values.replace(nodes, withCordonHolders(node, [userCordonHolder]));
  serveGatewayKinds(values, header);
  reserveCapacity(values, header.reserved ?? {});
  markConfigurationSeen(values);
  for (const operation of [...values.byKey.values()].flatMap(heldAllocations))
    if (operation.kind === 'put') values.put(operation.key, operation.value);
  for (const { name, zone } of header.servers) {
    const record = {
      name,
      region: '',
      zone,
      version: header.version,
      // A fork runs this build. Admission takes a server without one for an earlier release.
      build: ownBuild(),
      dataDir: '',
      startedAt: formatTime(header.wallMs),
    };
    values.put(`/berth/servers/${name}`, Buffer.from(JSON.stringify(record)));
  }
  // The placeholders stand for the nodes and namespaces that controllers need.
  const { [nodes.resource]: _nodes, ...withheld } = header.withheld;
  const { clusterId, version, wallMs } = header;
  return {
    header,
    source: {
      clusterId,
      revision: header.revision,
      time: formatTime(wallMs),
      version,
      nodes: nodeCount,
      pods: allPods.length,
      placement,
    },
    kvs: [
      ...values.byKey
        .values()
        .map(({ key, modRevision, value }) => ({ key, value, modRevision, createRevision: modRevision, version: 1 })),
    ],
    withheld: new Withheld(withheld, [...usedNamespaces]),
    pods: allPods,
    deletedPods: exported.deletedPods.map(({ atMs, value }) => ({
      atMs,
      pod: decodeStored<Pod>({ value, modRevision: revision(1) }),
    })),
  };
}

/** The kinds of Gateway API depend on a network setting that a team may not read. The export names those that are served. */
function serveGatewayKinds(values: Values, { wallMs, withheld }: ExportHeader): void {
  const { configMaps } = resources;
  const [namespace = '', name = ''] = networkSettingsKey.split('/');
  if (withheld[configMaps.resource]?.includes(namespace) !== false || !(gatewayResources.gateways in withheld)) return;
  const metadata = { namespace, name, uid: `placeholder-${name}`, creationTimestamp: formatTime(wallMs) };
  const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { ingress: 'on' } };
  values.put(storageKey(configMaps, metadata), Buffer.from(JSON.stringify(settings)));
}

/** Nodes without limits, with the labels that their pods select and the zones that their endpoints state. */
function addPlaceholderNodes(values: Values, allPods: readonly Stored<Pod>[]): void {
  const byNode = Map.groupBy(allPods, ({ spec }) => spec.nodeName ?? 'placeholder');
  const endpoints = values.list(resources.endpointSlices).flatMap((slice) => slice.endpoints ?? []);
  const zones = new Map(
    endpoints.flatMap(({ nodeName, zone }) => (zone === undefined ? [] : [[nodeName, zone] as const])),
  );
  const allocatable = { cpu: '1000000', memory: '1Pi', 'ephemeral-storage': '1Pi', pods: '1000000' };
  for (const name of new Set([...byNode.keys(), 'placeholder'])) {
    const own = byNode.get(name) ?? [];
    const isLost = own.some(({ status }) => status?.reason === 'NodeLost');
    const labels = Object.fromEntries(own.flatMap(({ spec }) => Object.entries(spec.nodeSelector ?? {})));
    const zone = zones.get(name);
    if (zone !== undefined) labels[zoneLabel] = zone;
    const status = {
      capacity: allocatable,
      allocatable,
      conditions: [{ type: 'Ready', status: isLost ? 'Unknown' : 'True' }],
    };
    values.addPlaceholder(
      nodes,
      name,
      { 'kubernetes.io/os': 'linux', ...labels, 'kubernetes.io/hostname': name },
      { spec: {}, status },
    );
  }
}

/** The pods of other users reduce what a node offers. */
function reserveCapacity(values: Values, reserved: NonNullable<ExportHeader['reserved']>): void {
  for (const node of values.list(nodes)) {
    if (!Object.hasOwn(reserved, node.metadata.name)) continue;
    const allocatable = Object.entries(node.status?.allocatable ?? {}).map(([name, text]) => {
      const left = Math.max(0, resourceAmount(name, text) - (reserved[node.metadata.name]?.[name] ?? 0));
      return [name, name === 'cpu' ? `${left}m` : String(left)];
    });
    const reduced: Stored<Node> = { ...node, status: { ...node.status, allocatable: Object.fromEntries(allocatable) } };
    values.replace(nodes, reduced);
  }
}

/** Secrets arrive without values, which would look like a change to workloads that follow their configuration. */
function markConfigurationSeen(values: Values): void {
  const of = (kind: Kind) => ({
    ownedBy: (uid: string) => values.list(kind).filter((each) => controllerOf(each)?.uid === uid),
    get(key: string) {
      const kv = values.byKey.get(storageRange(kind).from + key);
      return kv === undefined ? undefined : decodeStored(kv);
    },
  });
  const replicaSetsOf = Map.groupBy(values.list(replicaSets), (replicaSet) => controllerOf(replicaSet)?.uid);
  for (const kind of [deployments, statefulSets, daemonSets] as readonly Kind[])
    for (const workload of values.list(kind)) {
      const seen = withCurrentConfiguration(workload, { of } as unknown as Pick<View, 'of'>);
      if (seen === workload) continue;
      values.replace(kind, seen);
      // A Deployment copies its annotations to its ReplicaSet.
      const [before, configSeen] = [workload, seen].map((each) => workloadMarksOf(each).configSeen);
      for (const owned of replicaSetsOf.get(workload.metadata.uid) ?? [])
        if (workloadMarksOf(owned).configSeen === before)
          values.replace(replicaSets, withWorkloadMarks(owned, { configSeen }));
    }
}

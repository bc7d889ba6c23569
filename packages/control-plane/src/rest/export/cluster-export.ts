import { formatQuantity, isFinalPhase, type Node, type Pod, podAmounts, resourceAmount, resources } from '@berth/api';
import { isNotificationSecret } from '@berth/api/health';
import { decodeStored, parseStorageKey, type Requester, storageRange } from '@berth/registry';
import { type KeyRange, type KeyValue, prefixRange, type Revision, revision } from '@berth/store';
import { readServerRecords } from '../../cluster/server-records.ts';
import type { ControlPlaneMonitor } from '../../health/control-plane-monitor.ts';
import { downServers } from '../../health/down-servers.ts';
import type { UsageDirectory } from '../../usage/usage-directory.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { readableResources } from '../readable-resources.ts';
import { serverVersion } from '../server-version.ts';
import { Visibility } from '../visibility.ts';
import { blankSecret, type ClusterExport, type ExportedValue, type ExportHeader } from './export-format.ts';
import { reducedStorage } from './reduced-storage.ts';

export interface ExportSettings extends Pick<ExportHeader, 'settings' | 'schedulers' | 'timings'> {
  readonly usage: Pick<UsageDirectory, 'get'>;
  readonly monitor: Pick<ControlPlaneMonitor, 'check'>;
  caBundle(): string;
}

export interface ExportRequest {
  readonly requester: Requester;
  /** A revision or an RFC 3339 time. Default: now. */
  readonly at: string | undefined;
  /** The namespaces whose Secrets keep their values. */
  readonly withSecrets: readonly string[];
}

type Server = Pick<HandlerDependencies, 'authorize' | 'cache' | 'clusterInfo' | 'registry' | 'store' | 'world'>;

const { namespaces, nodes, persistentVolumes, pods, secrets, storageClasses } = resources;

/** The permission to see nodes and the total requests on each, without seeing the pods. */
const capacityPath = '/berth/v1/export/capacity';
/** How far back the history is searched for deleted pods, and how many are exported. */
const historyRevisionsMax = 5_000;
const deletedPodsMax = 500;
/** The export yields to other requests after this many objects. */
const sliceLength = 5_000;

/** Reads one revision of everything that the user may list. Events and Berth's internal keys are left out. */
export async function exportCluster(
  server: Server,
  settings: ExportSettings,
  request: ExportRequest,
): Promise<ClusterExport> {
  const { registry, store, world } = server;
  const { at, requester, withSecrets } = request;
  const linearizable = { kind: 'linearizable' } as const;
  const moment =
    at === undefined
      ? {
          revision: (await store.range({ from: '/', countOnly: true, consistency: linearizable })).revision,
          wallMs: world.clock.wallMs(),
        }
      : await registry.history.moment(at, linearizable);
  const visibility = new Visibility(server, requester, 'list');
  const readable = await readableResources(server, visibility, requester, moment.revision);
  const read = async (range: KeyRange): Promise<readonly KeyValue[]> =>
    (await store.range({ ...range, revision: moment.revision, consistency: { kind: 'local' } })).kvs;
  const [all, secretRange] = [prefixRange('/registry/'), prefixRange(storageRange(secrets).from)];
  const secretScope = readable.get(secrets.resource) ?? [];
  // Secrets are decrypted when they are read, so only the readable ones are.
  const ranges = [
    { from: all.from, to: secretRange.from },
    ...(secretScope === 'all' ? [secretRange] : secretScope.map((namespace) => storageRange(secrets, namespace))),
    { from: secretRange.to, to: all.to },
  ];
  const stored = (await Promise.all(ranges.map(read))).flat();
  const named = new Visibility(server, requester, 'get');
  const ownNamespaces = new Set([...readable.values()].flatMap((scope) => (scope === 'all' ? [] : scope)));
  const objects: ExportedValue[] = [];
  const hidden = { pods: [] as KeyValue[], nodes: [] as KeyValue[], storage: [] as KeyValue[] };
  for (const [index, kv] of stored.entries()) {
    if (index % sliceLength === sliceLength - 1) await world.timers.sleep(0);
    const { name = '', namespace = '', resource = '' } = parseStorageKey(kv.key) ?? {};
    const scope = readable.get(resource) ?? [];
    const isOwnNamespace = resource === namespaces.resource && ownNamespaces.has(name);
    const isVisible =
      scope === 'all' ||
      scope.includes(namespace) ||
      (isOwnNamespace && (await named.scopeOf(resource, { name })) !== undefined);
    const isBlanked =
      resource === secrets.resource && (!withSecrets.includes(namespace) || isNotificationSecret({ name, namespace }));
    if (isVisible)
      objects.push(isBlanked ? { key: kv.key, modRevision: kv.modRevision, value: blankSecret(kv.value) } : kv);
    else if (resource === pods.resource) hidden.pods.push(kv);
    else if (resource === nodes.resource) hidden.nodes.push(kv);
    else if (resource === persistentVolumes.resource || resource === storageClasses.resource) hidden.storage.push(kv);
  }
  const allows = async (path: string): Promise<boolean> =>
    (await server.authorize(requester, { verb: 'get', path }, 'cached')).allowed;
  const isComplete = readable.get(pods.resource) === 'all' && readable.get(nodes.resource) === 'all';
  const hasCapacity = !isComplete && (await allows(capacityPath));
  const header: ExportHeader = {
    format: 1,
    version: serverVersion['gitVersion'] ?? '',
    clusterId: store.clusterId,
    revision: moment.revision,
    wallMs: moment.wallMs,
    requester: { user: requester.user, groups: requester.groups },
    settings: settings.settings,
    schedulers: settings.schedulers,
    timings: settings.timings,
    caBundle: settings.caBundle(),
    servers: (await allows('/berth/v1/servers'))
      ? await serversOf(server, at === undefined ? await downServers(store, settings.monitor) : [])
      : [],
    withheld: Object.fromEntries(
      [...readable].flatMap(([resource, scope]) => (scope === 'all' ? [] : [[resource, scope]])),
    ),
    ...(hasCapacity ? { reserved: await reservedBy(hidden.pods, server) } : {}),
    usage: at === undefined ? usageOf(objects, settings) : {},
  };
  const hasNodes = hasCapacity || readable.get(nodes.resource) === 'all';
  const hasClaims = readable.get(resources.persistentVolumeClaims.resource)?.length !== 0;
  const storage = hasClaims ? reducedStorage({ visible: objects, hidden: hidden.storage, hasNodes }) : [];
  return {
    header,
    objects: [...objects, ...(hasCapacity ? hidden.nodes.map(capacityOnly) : []), ...storage],
    deletedPods: await deletedPods(server, visibility, moment.revision),
  };
}

async function serversOf({ clusterInfo, store }: Server, down: readonly string[]): Promise<ExportHeader['servers']> {
  const { leadership, members } = store.status();
  const leader = leadership.kind === 'follower' ? leadership.leader.name : clusterInfo.serverName;
  const records = await readServerRecords(store);
  return members
    .map(({ name, role }) => ({
      name,
      role,
      zone: records.find((record) => record.name === name)?.zone ?? '',
      ...(down.includes(name) && { isDown: true as const }),
    }))
    .toSorted((a, b) => Number(b.name === leader) - Number(a.name === leader));
}

async function reservedBy(
  hiddenPods: readonly KeyValue[],
  { world }: Server,
): Promise<NonNullable<ExportHeader['reserved']>> {
  const byNode = new Map<string, Record<string, number>>();
  for (const [index, kv] of hiddenPods.entries()) {
    if (index % 500 === 499) await world.timers.sleep(0);
    const { spec, status } = decodeStored<Pod>(kv);
    if (spec.nodeName === undefined || isFinalPhase(status?.phase)) continue;
    const sums = byNode.get(spec.nodeName) ?? {};
    byNode.set(spec.nodeName, sums);
    sums['pods'] = (sums['pods'] ?? 0) + 1;
    for (const [name, amount] of podAmounts(spec, 'requests'))
      sums[name] = (sums[name] ?? 0) + resourceAmount(name, formatQuantity(amount));
  }
  return Object.fromEntries(byNode);
}

/** A node with only what the scheduler reads. */
function capacityOnly(kv: KeyValue): ExportedValue {
  const { apiVersion, kind, metadata, spec, status } = decodeStored<Node>(kv);
  const { creationTimestamp, labels, name, uid } = metadata;
  const { allocatable, capacity, conditions = [] } = status ?? {};
  const node = {
    apiVersion,
    kind,
    metadata: { name, uid, creationTimestamp, labels },
    spec: { taints: spec.taints, unschedulable: spec.unschedulable },
    status: { allocatable, capacity, conditions: conditions.map(({ message: _message, ...condition }) => condition) },
  };
  return { key: kv.key, modRevision: kv.modRevision, value: Buffer.from(JSON.stringify(node)) };
}

function usageOf(objects: readonly ExportedValue[], { usage }: ExportSettings): ExportHeader['usage'] {
  const prefix = storageRange(pods).from;
  const entries = objects.flatMap((kv) => {
    if (!kv.key.startsWith(prefix)) return [];
    const { metadata, spec } = decodeStored<Pod>(kv);
    const containers = usage.get(spec.nodeName ?? '')?.pods.get(metadata.uid);
    const used = containers?.map(({ name, usage }) => [name, [usage?.cpuNanocores ?? 0, usage?.memoryBytes ?? 0]]);
    return used === undefined ? [] : [[metadata.uid, Object.fromEntries(used)]];
  });
  return Object.fromEntries(entries);
}

async function deletedPods(
  { store, world }: Server,
  visibility: Visibility,
  through: Revision,
): Promise<ClusterExport['deletedPods']> {
  const prefix = storageRange(pods).from;
  const found: ClusterExport['deletedPods'][number][] = [];
  let from = Math.max(1, through - historyRevisionsMax, store.status().compactRevision + 1);
  while (from <= through) {
    // The history may be compacted meanwhile. A fork then learns from fewer pods.
    const page = await store.history({ from: revision(from) }).catch(() => undefined);
    if (page === undefined) break;
    for (const { events: changes, revision: at, wallMs } of page.transactions)
      for (const change of at > through ? [] : changes) {
        if (change.kind !== 'delete' || change.previous === undefined || !change.key.startsWith(prefix)) continue;
        if (await visibility.isChangeVisible(change.key, at))
          found.push({ atMs: wallMs, value: change.previous.value });
      }
    from = page.through + 1;
    await world.timers.sleep(0);
  }
  return found.slice(-deletedPodsMax);
}

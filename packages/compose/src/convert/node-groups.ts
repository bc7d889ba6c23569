import {
  type ApiObject,
  cpuMillis,
  hostnameLabel,
  type VolumePlacement,
  volumePlacementAnnotation,
  volumePlacementOf,
  wholeAmount,
} from '@berth/api';
import { isSystemPath } from '@berth/api/backup';
import { projectPathsAnnotation, projectPathsOf } from '@berth/api/stack';
import { pathBelow } from '../syntax/file-path.ts';
import { withBackupChoices } from './backup-directories.ts';
import { isBound } from './cluster-facts.ts';
import { type ComposeService, present } from './object-parts.ts';
import { pinName } from './path-places.ts';
import { bytesText } from './resources.ts';
import type { StackStorage } from './stack-storage.ts';
import { claimOf } from './volume-sources.ts';
import { templateOf } from './workload-template.ts';
import { hasSeveralReplicas, type Workload, withTemplate } from './workloads.ts';

/** A workload and the service that it is named after. */
export interface PlacedService {
  readonly service: ComposeService;
  readonly workload: Workload;
}

interface NodePath {
  readonly path: string;
  readonly isWritten: boolean;
}

/** The StorageClass of local volumes, which tie their pods to one node. */
const nodeClass = 'standard';
const pinBytes = 2 ** 20;

/**
 * Compose files assume one machine. A service with data in a bind mount gets an empty claim that keeps it on its node, and the claims of services that
 * share data are marked as one group, which the scheduler puts on a node with capacity for all of them. Returns the workloads; the claims are changed
 * in `storage`.
 */
export function placeWithData(given: readonly PlacedService[], storage: StackStorage): readonly Workload[] {
  const paths = new Map(given.map((each) => [each, mayBePinned(each) ? nodePaths(each.workload) : []]));
  const shares = (one: PlacedService, other: PlacedService): boolean =>
    (paths.get(one) ?? []).some((own) => (paths.get(other) ?? []).some((theirs) => overlap(own, theirs)));
  // A service that writes a path shares it with itself.
  const placed = given.map((each) => {
    const hasData = given.some((other) => shares(each, other));
    const workload = hasData ? pinned(each, storage) : each.workload;
    return { each, workload, claims: workload.kind === 'DaemonSet' ? [] : ownClaims(workload, storage) };
  });
  const groups = connected(
    placed.filter(({ claims }) => claims.length > 0),
    (one, other) => shares(one.each, other.each) || one.claims.some((claim) => other.claims.includes(claim)),
  );
  for (const group of groups) {
    const together =
      group.length > 1
        ? groupPlacement(
            group.map(({ workload }) => workload),
            storage,
          )
        : {};
    for (const name of new Set(group.flatMap(({ claims }) => claims))) annotate(name, together, storage);
  }
  const pods = placed.map(({ each, workload }) => ({
    workload,
    claimName: workload === each.workload ? undefined : pinName(workload.metadata.name ?? '', storage.conversion),
  }));
  return withBackupChoices(pods, storage).map((workload, index) =>
    withProjectPaths(workload, pods[index]?.claimName, storage),
  );
}

/**
 * Records the paths of the project that a workload has on its node. The record is on its claim, which outlives `rm`,
 * and keeps the paths that the file no longer mounts. An empty one shows that no path has to be inferred.
 */
function withProjectPaths(workload: Workload, claimName: string | undefined, storage: StackStorage): Workload {
  const { cluster } = storage.conversion;
  const mounted = (templateOf(workload).spec?.volumes ?? []).flatMap(({ hostPath }) => hostPath?.path ?? []);
  const own = storage.places.attached
    .filter(({ path }) => mounted.includes(path))
    .map(({ hasLink, key, kind, path }) => [key, { path, kind, hasLink }] as const);
  const claim = storage.claims.get(claimName ?? '');
  if (claim === undefined && own.length === 0) return workload;
  const earlier = cluster?.claims.get(claimName ?? '');
  const paths = { ...(earlier && projectPathsOf(earlier.metadata)), ...Object.fromEntries(own) };
  const annotated = <T extends ApiObject>(object: T): T => {
    const annotations = { ...object.metadata.annotations, [projectPathsAnnotation]: JSON.stringify(paths) };
    return { ...object, metadata: { ...object.metadata, annotations } };
  };
  if (claim === undefined) return annotated(workload);
  storage.claims.set(claimName ?? '', annotated(claim));
  return workload;
}

/** False where the file itself says which nodes the replicas run on, or where they cannot share a node. */
function mayBePinned({ service: { fields }, workload }: PlacedService): boolean {
  if (workload.kind === 'DaemonSet' || fields.flag('x-berth-pin') === false) return false;
  const { containers = [], hostNetwork, topologySpreadConstraints } = templateOf(workload).spec ?? {};
  if (requirementsOf(workload).some(({ key, operator }) => key === hostnameLabel && operator === 'In')) return false;
  const hasNodePorts = containers.some(({ ports = [] }) => ports.some(({ hostPort }) => hostPort !== undefined));
  const isSpread = hostNetwork === true || hasNodePorts || topologySpreadConstraints !== undefined;
  return !(isSpread && hasSeveralReplicas(fields));
}

/** The paths of the node that a workload mounts, without those of the system. */
export function nodePaths(workload: Workload): readonly NodePath[] {
  const template = templateOf(workload);
  const mounts = (template.spec?.containers ?? []).flatMap(({ volumeMounts = [] }) => volumeMounts);
  return (template.spec?.volumes ?? []).flatMap(({ hostPath, name }) => {
    if (hostPath === undefined || isSystemPath(hostPath.path)) return [];
    const isWritten = mounts.some((mount) => mount.name === name && mount.readOnly !== true);
    return [{ path: hostPath.path, isWritten }];
  });
}

function overlap(one: NodePath, other: NodePath): boolean {
  const isNested = (pathBelow(one.path, other.path) ?? pathBelow(other.path, one.path)) !== undefined;
  return isNested && (one.isWritten || other.isWritten);
}

/** The workload with a claim that no container mounts. It is bound with the first pod, or to the node where the service already runs. */
function pinned({ service, workload }: PlacedService, storage: StackStorage): Workload {
  const { cluster, problems } = storage.conversion;
  const { name = '' } = workload.metadata;
  const claimName = pinName(name, storage.conversion);
  const nodes = [...new Set(cluster?.workloads.get(name)?.pods.map(({ node }) => node))];
  if (nodes.length > 1 && cluster?.claims.has(claimName) !== true) {
    const found = `the replicas run on ${nodes.join(', ')}, and each node has its own data in the bind mounts`;
    problems.warn(service.fields.at('volumes'), `${found}; set \`x-berth-pin: false\` if that is intended`);
    return workload;
  }
  storage.claims.set(
    claimName,
    claimOf(claimName, storage.conversion, { defaultBytes: pinBytes, className: nodeClass }),
  );
  if (nodes[0] !== undefined) storage.claimNodes.set(claimName, nodes[0]);
  return withTemplate(workload, ({ spec, ...rest }) => {
    const volumes = [...(spec?.volumes ?? []), { name: 'node', persistentVolumeClaim: { claimName } }];
    return { ...rest, spec: { containers: [], ...spec, volumes } };
  });
}

function ownClaims({ spec }: Workload, { claims }: StackStorage): readonly string[] {
  const names = (templateOf({ spec }).spec?.volumes ?? []).flatMap(
    (volume) => volume.persistentVolumeClaim?.claimName ?? [],
  );
  return names.filter((name) => claims.has(name));
}

export function connected<T>(items: readonly T[], areLinked: (one: T, other: T) => boolean): readonly (readonly T[])[] {
  const left = new Set(items);
  const groups: T[][] = [];
  for (const first of left) {
    const group = [first];
    left.delete(first);
    for (const member of group)
      for (const other of left) if (areLinked(member, other) && left.delete(other)) group.push(other);
    groups.push(group);
  }
  return groups;
}

function groupPlacement(workloads: readonly Workload[], { conversion }: StackStorage): VolumePlacement {
  const [first] = workloads.map(({ metadata }) => metadata.name).toSorted();
  const cpu = totalRequest(workloads, (requests) => cpuMillis(requests['cpu'] ?? '0'));
  const memory = totalRequest(workloads, (requests) => wholeAmount(requests['memory'] ?? '0'));
  const requests = { ...(cpu > 0 && { cpu: `${cpu}m` }), ...(memory > 0 && { memory: bytesText(memory) }) };
  const requirements = workloads.flatMap(requirementsOf);
  return {
    group: `${conversion.stack}.${first}`,
    ...(cpu + memory > 0 && { requests }),
    ...(requirements.length > 0 && { requirements }),
  };
}

/** Jobs are expected to finish, so they count only where they need more than the services that keep running. */
function totalRequest(
  workloads: readonly Workload[],
  amountOf: (requests: Readonly<Record<string, string>>) => number,
): number {
  const totals = workloads.map(({ kind, spec }) => {
    const replicas = ('replicas' in spec ? spec.replicas : 'parallelism' in spec ? spec.parallelism : 1) ?? 1;
    const containers = templateOf({ spec }).spec?.containers ?? [];
    return {
      kind,
      total: replicas * containers.reduce((sum, { resources }) => sum + amountOf(resources?.requests ?? {}), 0),
    };
  });
  const lasting = totals.reduce((sum, { kind, total }) => sum + (kind === 'Job' || kind === 'CronJob' ? 0 : total), 0);
  return Math.max(lasting, ...totals.map(({ total }) => total));
}

function requirementsOf({ spec }: Workload): NonNullable<VolumePlacement['requirements']> {
  const selector = templateOf({ spec }).spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return selector?.nodeSelectorTerms[0]?.matchExpressions ?? [];
}

/** The node of an earlier deploy stays in the annotation: the pod that it was taken from may be gone by now. */
function annotate(name: string, together: VolumePlacement, storage: StackStorage): void {
  const claim = storage.claims.get(name);
  const existing = storage.conversion.cluster?.claims.get(name);
  const earlier = existing === undefined ? undefined : volumePlacementOf(existing)?.node;
  const node = isBound(existing) ? earlier : (storage.claimNodes.get(name) ?? earlier);
  const placement = present({ ...together, node });
  if (claim === undefined || Object.keys(placement).length === 0) return;
  const annotations = { ...claim.metadata.annotations, [volumePlacementAnnotation]: JSON.stringify(placement) };
  storage.claims.set(name, { ...claim, metadata: { ...claim.metadata, annotations } });
}

import type { Container } from '../core/v1/container.ts';
import type { PodTemplateSpec } from '../core/v1/pod-template.ts';
import type { Service } from '../core/v1/service.ts';
import type { ServicePort } from '../core/v1/service-spec.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { parseLabelQuery } from '../selector/label-query.ts';
import { matchesLabels } from '../selector/label-requirement.ts';

/** On a pod: its index in the lists of `targetPortsAnnotation`. Without the label, the index is 0. */
export const portIndexLabel = 'berth.dev/port-index';
/** By the name of a port: the container ports that it leads to in different revisions, as in `{"http":[80,8080]}`. */
export const targetPortsAnnotation = 'berth.dev/target-ports';
/** On a Service: a list of `EarlierTarget`, the newest first. */
export const earlierTargetsAnnotation = 'berth.dev/earlier-target-ports';
/** A Service forgets older entries. */
export const earlierTargetsMax = 64;

/** A `targetPort` that the Service port with this name had for the pods of a workload. */
export interface EarlierTarget {
  readonly name: string;
  readonly targetPort: number | string;
  readonly selector: string;
}

type Metadata = Pick<ObjectMeta, 'annotations' | 'labels'>;
type PortLists = ReadonlyMap<string, readonly number[]>;

/** The lists are read for every pod and port of a Service. */
const parsed = new WeakMap<Metadata, PortLists>();
const parsedTargets = new WeakMap<Metadata, readonly EarlierTarget[]>();
const parsedSelectors = new WeakMap<EarlierTarget, ReturnType<typeof parseLabelQuery>>();

export function portIndexOf(pod: Metadata | undefined): number {
  const text = pod?.labels?.[portIndexLabel] ?? '';
  return /^\d{1,4}$/.test(text) ? Number(text) : 0;
}

/** Empty if all revisions use `target`. A list without `target` is outdated, because a user has edited the port. */
export function recordedPorts(owner: Metadata, portName: string | undefined, target: number): readonly number[] {
  const text = owner.annotations?.[targetPortsAnnotation];
  if (text === undefined) return [];
  const lists = parsed.get(owner) ?? parseLists(text);
  parsed.set(owner, lists);
  const list = lists.get(portName ?? '');
  return list?.includes(target) ? list : [];
}

function parseLists(text: string): PortLists {
  const isPort = (port: number): boolean => Number.isInteger(port) && port >= 1 && port <= 65_535;
  try {
    return new Map(Object.entries<number[]>(JSON.parse(text)).filter(([, list]) => list.every(isPort)));
  } catch {
    return new Map();
  }
}

/** Empty if the annotation is not valid. */
export function earlierTargets(service: Metadata): readonly EarlierTarget[] {
  const text = service.annotations?.[earlierTargetsAnnotation];
  if (text === undefined) return [];
  const targets = parsedTargets.get(service) ?? parseTargets(text);
  parsedTargets.set(service, targets);
  return targets;
}

function parseTargets(text: string): readonly EarlierTarget[] {
  try {
    const targets = (JSON.parse(text) as EarlierTarget[])
      .slice(0, earlierTargetsMax)
      .filter(({ selector, targetPort }) => targetPort && typeof selector === 'string');
    for (const each of targets) parsedSelectors.set(each, parseLabelQuery(each.selector));
    return targets;
  } catch {
    return [];
  }
}

/** Resolves the target port for a pod's revision. Undefined if the pod has no container port with that name. */
export function targetPort(pod: PodTemplateSpec, port: ServicePort, service?: Service): number | undefined {
  const { name = '', protocol = 'TCP', targetPort: target = port.port } = port;
  const owner = service?.metadata ?? {};
  if (typeof target === 'number' && !recordsTargets(owner)) return target;
  const { containers, numbers } = declaredPorts(pod);
  const declared = (wanted: number | string): number | undefined => numbers.get(`${protocol} ${wanted}`);
  const earlier = earlierTargets(owner).find(
    (each) =>
      each.name === name &&
      declared(each.targetPort) !== undefined &&
      matchesLabels(parsedSelectors.get(each) ?? [], pod.metadata?.labels),
  );
  const kept = earlier && (declared(target) ?? declared(earlier.targetPort));
  if (typeof target === 'string') return kept ?? declared(target);
  const inferred = kept === undefined || containers.some((each) => mayListenOn(each, target)) ? target : kept;
  return recordedPorts(owner, name, target)[portIndexOf(pod.metadata)] ?? inferred;
}

/** Whether `targetPort` is the same for all pods. */
export function hasFixedTargets({ metadata, spec }: Service): boolean {
  return !recordsTargets(metadata) && (spec.ports ?? []).every((port) => typeof port.targetPort !== 'string');
}

function recordsTargets({ annotations }: Metadata): boolean {
  return (annotations?.[earlierTargetsAnnotation] ?? annotations?.[targetPortsAnnotation]) !== undefined;
}

interface DeclaredPorts {
  readonly containers: readonly Container[];
  /** By `PROTOCOL NAME` and `PROTOCOL NUMBER`. The first port with a name wins. */
  readonly numbers: ReadonlyMap<string, number>;
}

/** Callers ask for all ports of a Service in turn. An index for every pod would cost memory. */
const recentPorts = new Map<unknown, DeclaredPorts>();
const recentPodsMax = 8;

function declaredPorts({ spec }: PodTemplateSpec): DeclaredPorts {
  const known = recentPorts.get(spec);
  if (known !== undefined) return known;
  const sidecars = spec?.initContainers?.filter((each) => each.restartPolicy === 'Always') ?? [];
  const containers = [...(spec?.containers ?? []), ...sidecars];
  const numbers = new Map<string, number>();
  for (const { containerPort, name, protocol = 'TCP' } of containers.flatMap(({ ports = [] }) => ports).reverse())
    for (const key of [name ?? containerPort, containerPort]) numbers.set(`${protocol} ${key}`, containerPort);
  if (recentPorts.size >= recentPodsMax) recentPorts.clear();
  if (Object.isFrozen(spec)) recentPorts.set(spec, { containers, numbers });
  return { containers, numbers };
}

/** A container without declared ports may be a proxy that authenticates, which the earlier port would bypass. */
function mayListenOn({ livenessProbe, ports = [], readinessProbe, startupProbe }: Container, port: number): boolean {
  const probes = [livenessProbe, readinessProbe, startupProbe];
  return ports.length === 0 || probes.some((each) => (each?.httpGet ?? each?.tcpSocket ?? each?.grpc)?.port === port);
}

import {
  type Affinity,
  type Container,
  countedSpec,
  isFinalPhase,
  type NodeSelectorTerm,
  type Pod,
  type PodGroup,
  type PodSpec,
  podClaims,
  startDomainAnnotation,
} from '@berth/api';
import { devicesAnnotation } from './device-demand.ts';
import { gangAnnotation, gangSizeAnnotation, gangTopologyAnnotation } from './gang-spec.ts';
import { toleratesCordon } from './toleration.ts';

/** The pod annotations that a session reads. A caller that passes reduced pods must keep them. */
const schedulingAnnotations: readonly string[] = [
  devicesAnnotation,
  gangAnnotation,
  gangSizeAnnotation,
  gangTopologyAnnotation,
];

/**
 * The spec fields, besides containers and volumes, that determine where a pod fits and what it may preempt. Rules
 * cannot read other fields.
 */
const specFields = [
  'schedulerName',
  'priority',
  'preemptionPolicy',
  'nodeSelector',
  'affinity',
  'tolerations',
  'topologySpreadConstraints',
  'overhead',
  'resources',
] as const;

/**
 * The part of a spec that affects placement. It is compared as a whole, and is the cache key for everything derived
 * from it.
 */
export interface PlacementSpec extends Pick<PodSpec, (typeof specFields)[number]> {
  readonly containers: readonly PlacementContainer[];
  readonly initContainers?: readonly PlacementContainer[];
  /** Names of volume claims, in the pod's own namespace. */
  readonly claims?: readonly string[];
  /** It tolerates a cordon, but not a drain. */
  readonly avoidsDrains?: true;
  /** The nodes on which its workload keeps failing. Only the caller knows the other pods' statuses, and adds this. */
  readonly avoidedNodes?: readonly string[];
}

/** `resources` has only requests, and `ports` has only host ports. */
export type PlacementContainer = Pick<Container, 'ports' | 'resources' | 'restartPolicy'>;

/** All that the scheduler reads of a pod. Pods with equal views are the same to it. */
export interface SchedulingView {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  /** RFC 3339. */
  readonly created: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Uid of the controlling owner, or empty. */
  readonly owner: string;
  /** Only the annotations that the scheduler reads. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly placing: PlacementSpec;
  /** The PodGroup that the pod names, which the caller adds. It has no spec while it does not exist. */
  readonly group?: { readonly name: string; readonly spec?: PodGroup['spec'] };
  /**
   * The node that affinity pins the pod to, as for DaemonSet pods. It is kept separate so that such pods share one
   * spec.
   */
  readonly pin?: string;
  /** Where it is bound to. */
  readonly nodeName?: string;
  /** `status.nominatedNodeName`. */
  readonly promisedNode?: string;
  /** `gated`: has scheduling gates. `over`: has finished and uses no resources. */
  readonly phase: 'live' | 'gated' | 'terminating' | 'over';
}

/**
 * The view is small and consists of plain values, because it is sent to another thread. Copying whole pods would cost
 * more than scheduling them.
 */
export function schedulingView(pod: Pod): SchedulingView {
  const { metadata, spec, status } = pod;
  const pin = pinOf(spec);
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  return {
    uid: metadata.uid ?? '',
    namespace: metadata.namespace ?? '',
    name: metadata.name ?? '',
    created: metadata.creationTimestamp ?? '',
    labels: metadata.labels ?? none,
    owner: owner?.uid ?? '',
    annotations: knownAnnotations(metadata.annotations),
    placing: outsideDrains(inStartDomain(sharedPlacementSpec(pod), pod), owner?.kind),
    phase: phaseOf(pod),
    ...given('pin', pin),
    ...given('nodeName', spec.nodeName),
    ...given('promisedNode', status?.nominatedNodeName),
  };
}

const none: Readonly<Record<string, string>> = {};

/** By the frozen list of containers, which the versions of a pod and the pods of one template share. */
const placementSpecs = new WeakMap<object, { readonly spec: PodSpec; readonly placing: PlacementSpec }>();

export function sharedPlacementSpec(pod: Pod): PlacementSpec {
  const { spec } = pod;
  const isResizing = countedSpec(pod) !== spec;
  const known = placementSpecs.get(spec.containers);
  if (known !== undefined && !isResizing && hasFieldsOf(spec, known.spec) && hasFieldsOf(known.spec, spec))
    return known.placing;
  const placing = placementSpec(pod, pinOf(spec) !== undefined);
  const hasOwnClaims = spec.volumes?.some(({ ephemeral }) => ephemeral !== undefined) === true;
  if (Object.isFrozen(spec) && !hasOwnClaims && !isResizing) placementSpecs.set(spec.containers, { spec, placing });
  return placing;
}

/** Ignores the node name, which is all that a binding changes. */
function hasFieldsOf(spec: PodSpec, other: PodSpec): boolean {
  let name: keyof PodSpec;
  if (spec !== other) for (name in other) if (name !== 'nodeName' && spec[name] !== other[name]) return false;
  return true;
}

/**
 * The replacement of an evicted pod must not return to the drained node. A drain evicts no pod of a DaemonSet, and Jobs
 * and pods without a controller may do the work of the maintenance.
 */
function outsideDrains(placing: PlacementSpec, ownerKind: string | undefined): PlacementSpec {
  if (ownerKind === undefined || ownerKind === 'DaemonSet' || ownerKind === 'Job') return placing;
  return toleratesCordon(placing.tolerations ?? []) ? { ...placing, avoidsDrains: true } : placing;
}

/** Adds the upgrade domain of a pod that is not bound yet to its required node affinity. */
function inStartDomain(placing: PlacementSpec, { metadata, spec }: Pod): PlacementSpec {
  const text = metadata.annotations?.[startDomainAnnotation];
  if (text === undefined || (spec.nodeName ?? '') !== '') return placing;
  const [key = '', domain = ''] = text.split('=');
  const alternatives = [
    { key, operator: 'In', values: [domain] },
    ...(domain === '' ? [{ key, operator: 'DoesNotExist' }] : []),
  ];
  const { affinity } = placing;
  // An empty term matches no node.
  const terms = requiredTerms(affinity)?.filter((term) => term.matchExpressions?.length || term.matchFields?.length);
  const nodeSelectorTerms = (terms ?? [{}]).flatMap((term) =>
    alternatives.map((added) => ({ ...term, matchExpressions: [...(term.matchExpressions ?? []), added] })),
  );
  const required = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  return { ...placing, affinity: { ...affinity, nodeAffinity: { ...affinity?.nodeAffinity, ...required } } };
}

function phaseOf({ metadata, spec, status }: Pod): SchedulingView['phase'] {
  if (isFinalPhase(status?.phase)) return 'over';
  if (metadata.deletionTimestamp !== undefined) return 'terminating';
  return (spec.schedulingGates ?? []).length > 0 ? 'gated' : 'live';
}

function knownAnnotations(annotations: Readonly<Record<string, string>> | undefined): Readonly<Record<string, string>> {
  if (annotations === undefined) return none;
  const known = schedulingAnnotations.filter((name) => annotations[name] !== undefined);
  return known.length === 0 ? none : Object.fromEntries(known.map((name) => [name, annotations[name] as string]));
}

/** Fields are always in the same order and never undefined, so equal specs serialize identically. */
function placementSpec(pod: Pod, isPinned: boolean): PlacementSpec {
  const spec = countedSpec(pod);
  const placing: { -readonly [K in keyof PlacementSpec]: PlacementSpec[K] } = {
    containers: spec.containers.map(placementContainer),
  };
  if (spec.initContainers !== undefined) placing.initContainers = spec.initContainers.map(placementContainer);
  const claims = podClaims(pod);
  if (claims.length > 0) placing.claims = claims.map(({ name }) => name);
  for (const name of specFields) if (spec[name] !== undefined) Object.assign(placing, { [name]: spec[name] });
  if (isPinned && spec.affinity !== undefined) placing.affinity = withoutPin(spec.affinity);
  return placing;
}

function placementContainer({ resources, ports, restartPolicy }: Container): PlacementContainer {
  const hostPorts = ports?.filter(({ hostPort = 0 }) => hostPort > 0) ?? [];
  return {
    ...(resources?.requests === undefined ? {} : { resources: { requests: resources.requests } }),
    ...(hostPorts.length === 0 ? {} : { ports: hostPorts }),
    ...given('restartPolicy', restartPolicy),
  };
}

const nameField = 'metadata.name';

/**
 * The single node that all required terms name. Pods with spread constraints are never pinned, because the constraints
 * use these terms.
 */
function pinOf({ affinity, topologySpreadConstraints }: PodSpec): string | undefined {
  const terms = requiredTerms(affinity);
  if (terms === undefined || (topologySpreadConstraints ?? []).length > 0) return undefined;
  let pin: string | undefined;
  for (const { matchFields } of terms) {
    const field = matchFields?.[0];
    const isName = matchFields?.length === 1 && field?.key === nameField && field.operator === 'In';
    const name = isName && field.values?.length === 1 ? field.values[0] : undefined;
    if (name === undefined || (pin !== undefined && pin !== name)) return undefined;
    pin = name;
  }
  return pin;
}

/**
 * Removes the node name from the required terms. If a term has no other requirement, it matches every node and all
 * terms are dropped.
 */
function withoutPin({ nodeAffinity, ...affinity }: Affinity): Affinity {
  const { requiredDuringSchedulingIgnoredDuringExecution: _, ...rest } = nodeAffinity ?? {};
  const terms = (requiredTerms({ nodeAffinity: nodeAffinity ?? {} }) ?? []).map(
    ({ matchExpressions = [] }) => matchExpressions,
  );
  if (terms.some((expressions) => expressions.length === 0)) return { ...affinity, nodeAffinity: rest };
  const nodeSelectorTerms = terms.map((matchExpressions) => ({ matchExpressions }));
  return {
    ...affinity,
    nodeAffinity: { ...rest, requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
  };
}

function requiredTerms(affinity: Affinity | undefined): readonly NodeSelectorTerm[] | undefined {
  return affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
}

/** An object with one property, or an empty object if the value is undefined. */
function given<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return (value === undefined ? {} : { [name]: value }) as { readonly [P in K]?: V };
}

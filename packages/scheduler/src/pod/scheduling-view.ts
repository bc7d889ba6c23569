import {
  type Affinity,
  type Container,
  countedSpec,
  isFinalPhase,
  type NodeSelectorTerm,
  type Pod,
  type PodSpec,
  podClaims,
} from '@berth/api';
import { schedulingAnnotations } from './scheduling-annotations.ts';

/** The fields of a spec that decide where a pod fits and what it may displace, besides its containers and volumes. No rule can read others. */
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

/** What pods that are placed alike have in common: compared as a whole, and as a whole the key to what is worked out of it. */
export interface PlacingSpec extends Pick<PodSpec, (typeof specFields)[number]> {
  readonly containers: readonly PlacingContainer[];
  readonly initContainers?: readonly PlacingContainer[];
  /** Names of volume claims, in the pod's own namespace. */
  readonly claims?: readonly string[];
}

/** `resources` without limits, `ports` of the node alone. */
export type PlacingContainer = Pick<Container, 'ports' | 'resources' | 'restartPolicy'>;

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
  /** Those that the scheduler knows. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly placing: PlacingSpec;
  /** The one node that the pod names by affinity, as the pods of a DaemonSet do: kept apart, so that they are alike. */
  readonly pin?: string;
  /** Where it is bound to. */
  readonly nodeName?: string;
  /** The node that it has the promise of. */
  readonly promisedNode?: string;
  /** `gated`: may not be placed yet. `over`: has ended and takes nothing any more. */
  readonly phase: 'live' | 'gated' | 'terminating' | 'over';
}

/** Small and made of plain values: it goes to another thread, where copying whole pods would cost more than placing them. */
export function schedulingView(pod: Pod): SchedulingView {
  const { metadata, spec, status } = pod;
  const pin = pinOf(spec);
  return {
    uid: metadata.uid ?? '',
    namespace: metadata.namespace ?? '',
    name: metadata.name ?? '',
    created: metadata.creationTimestamp ?? '',
    labels: metadata.labels ?? none,
    owner: metadata.ownerReferences?.find(({ controller }) => controller === true)?.uid ?? '',
    annotations: knownAnnotations(metadata.annotations),
    placing: placingSpec(pod, pin !== undefined),
    phase: phaseOf(pod),
    ...given('pin', pin),
    ...given('nodeName', spec.nodeName),
    ...given('promisedNode', status?.nominatedNodeName),
  };
}

const none: Readonly<Record<string, string>> = {};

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

/** Members always come in the same order, and none is undefined: equal specs have equal texts. */
export function placingSpec(pod: Pod, isPinned = false): PlacingSpec {
  const spec = countedSpec(pod);
  const placing: { -readonly [K in keyof PlacingSpec]: PlacingSpec[K] } = {
    containers: spec.containers.map(placingContainer),
  };
  if (spec.initContainers !== undefined) placing.initContainers = spec.initContainers.map(placingContainer);
  const claims = podClaims(pod);
  if (claims.length > 0) placing.claims = claims.map(({ name }) => name);
  for (const name of specFields) if (spec[name] !== undefined) Object.assign(placing, { [name]: spec[name] });
  if (isPinned && spec.affinity !== undefined) placing.affinity = withoutPin(spec.affinity);
  return placing;
}

function placingContainer({ resources, ports, restartPolicy }: Container): PlacingContainer {
  const hostPorts = ports?.filter(({ hostPort = 0 }) => hostPort > 0) ?? [];
  return {
    ...(resources?.requests === undefined ? {} : { resources: { requests: resources.requests } }),
    ...(hostPorts.length === 0 ? {} : { ports: hostPorts }),
    ...given('restartPolicy', restartPolicy),
  };
}

const nameField = 'metadata.name';

/** The one node that all required terms name. Not for pods with spread constraints, which count by these terms. */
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

/** What the terms ask besides the node's name; a term that asks nothing else allows all that the others do not. */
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

/** A member, or nothing where there is no value. */
function given<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return (value === undefined ? {} : { [name]: value }) as { readonly [P in K]?: V };
}

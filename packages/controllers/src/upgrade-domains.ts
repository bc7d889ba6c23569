import {
  type DomainStep,
  type Node,
  type ObjectMeta,
  type Pod,
  type PodSpec,
  type PodTemplateSpec,
  resources,
  type Stored,
  selectsNode,
  startDomainAnnotation,
  tolerates,
  upgradeDomainLabel,
  upgradeDomainOrder,
} from '@berth/api';
import type { View } from './controller.ts';
import { compareText } from './object-key.ts';
import { unreachableTaint } from './toleration.ts';

/**
 * Returns a key for the upgrade domain of a node. The keys sort in the order of the update. Nodes without the label form
 * one domain.
 */
export type DomainOf = (nodeName: string | undefined) => string;

/** Undefined where a workload is not to be updated domain by domain. The domains in `begun` come first. */
export function upgradeDomains(
  { metadata }: { readonly metadata: ObjectMeta },
  view: View,
  begun: readonly string[] = [],
): DomainOf | undefined {
  const label = upgradeDomainLabel(metadata);
  if (label === undefined) return undefined;
  const ranks = new Map([...new Set([...begun, ...upgradeDomainOrder(metadata)])].map((domain, at) => [domain, at]));
  return (nodeName) => {
    const domain = domainName(label, nodeName, view);
    return `${String(ranks.get(domain) ?? ranks.size).padStart(6, '0')} ${domain}`;
  };
}

export function domainName(label: string, nodeName: string | undefined, view: View): string {
  return view.of(resources.nodes).get(nodeName ?? '')?.metadata.labels?.[label] ?? '';
}

export function begunDomains(step: DomainStep | undefined): readonly string[] {
  return step === undefined ? [] : [...step.done, step.domain];
}

/** The domains with a node that accepts such a pod, whether or not it has capacity. */
export function usableDomains(label: string, spec: PodSpec | undefined, view: View): ReadonlySet<string> {
  const accepts = (node: Stored<Node>): boolean =>
    node.spec.unschedulable !== true &&
    spec !== undefined &&
    isSelected(spec, node) &&
    (node.spec.taints ?? []).every(
      (taint) =>
        taint.effect === 'PreferNoSchedule' ||
        (taint.key !== unreachableTaint && spec.tolerations?.some((toleration) => tolerates(toleration, taint))),
    );
  const nodes = view.of(resources.nodes).list().filter(accepts);
  return new Set(nodes.map(({ metadata }) => metadata.labels?.[label] ?? ''));
}

export function isSelected(
  { affinity, nodeName = '', nodeSelector = {} }: PodSpec,
  { metadata }: Stored<Node>,
): boolean {
  const { labels = {}, name } = metadata;
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return (
    (nodeName === '' || nodeName === name) &&
    Object.entries(nodeSelector).every(([key, value]) => labels[key] === value) &&
    (required === undefined || selectsNode(required, { name, labels }))
  );
}

type StartDomain = Pick<DomainStep, 'label' | 'domain'> | undefined;

/** The template of a pod that must start in this domain. */
export function inDomain(template: PodTemplateSpec, start: StartDomain): PodTemplateSpec {
  if (start === undefined) return template;
  const annotations = { ...template.metadata?.annotations, [startDomainAnnotation]: `${start.label}=${start.domain}` };
  return { ...template, metadata: { ...template.metadata, annotations } };
}

/** Whether a pod waits for a node in another domain than a new pod of the template would, and must be replaced. */
export function waitsForEarlierDomain({ metadata, spec }: Pod, template: PodTemplateSpec): boolean {
  const own = metadata.annotations?.[startDomainAnnotation];
  const isWaiting = own !== undefined && (spec.nodeName ?? '') === '' && metadata.deletionTimestamp === undefined;
  return isWaiting && own !== template.metadata?.annotations?.[startDomainAnnotation];
}

/**
 * The old replicas that an update may replace now: all of them without upgrade domains, otherwise those in the first
 * domain. `isHealthy` means that all new replicas are healthy. If not, the next domain has to wait.
 */
export function replicasToUpdate<Replica>(
  replicas: readonly Replica[],
  domainOf: DomainOf | undefined,
  { isHealthy, nodeOf }: { readonly isHealthy: boolean; readonly nodeOf: (replica: Replica) => string | undefined },
): readonly Replica[] {
  if (domainOf === undefined) return replicas;
  return isHealthy ? ofFirstDomain(replicas, (replica) => domainOf(nodeOf(replica))) : [];
}

/** The replicas in the first domain that has any. */
export function ofFirstDomain<Replica>(
  replicas: readonly Replica[],
  domainOf: (replica: Replica) => string,
): readonly Replica[] {
  const [first] = replicas.map(domainOf).sort(compareText);
  return replicas.filter((replica) => domainOf(replica) === first);
}

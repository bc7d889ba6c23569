import {
  agentLabelsAnnotation,
  buildVersionAnnotation,
  hostnameLabel,
  missingDirectoriesAnnotation,
  type Node,
  offlineStartLabel,
  regionLabel,
  removeAfterAnnotation,
  retiredNodeAnnotations,
  zoneLabel,
} from '@berth/api';
import { proxyNodeLabel, publicDnsLabel } from '@berth/api/ingress';

type StringMap = Readonly<Record<string, string>>;

/**
 * The labels under kubernetes.io and k8s.io that a node may set on itself, as in the NodeRestriction admission plugin.
 */
const ownLabels: ReadonlySet<string> = new Set([
  'beta.kubernetes.io/arch',
  'beta.kubernetes.io/instance-type',
  'beta.kubernetes.io/os',
  'failure-domain.beta.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
  'kubernetes.io/arch',
  hostnameLabel,
  'kubernetes.io/os',
  'node.kubernetes.io/instance-type',
  regionLabel,
  zoneLabel,
]);
const ownDomains = /^(?:.+\.)?(?:kubelet|node)\.kubernetes\.io$/;
const guardedDomains = /^(?:.+\.)?(?:kubernetes|k8s)\.io$/;

/**
 * Whether a node may set the label on itself. Only administrators may set the others, so that a node cannot attract
 * pods meant for other nodes.
 */
export function isOwnLabel(key: string, value?: string): boolean {
  // The label decides which nodes get the keys of all routes. A node may only decline them.
  if (key === proxyNodeLabel) return value === 'false';
  // A name server can answer for every host of the zone, and so get its certificates.
  if (key === publicDnsLabel) return false;
  const domain = key.includes('/') ? key.slice(0, key.indexOf('/')) : '';
  return ownLabels.has(key) || !guardedDomains.test(domain) || ownDomains.test(domain);
}

/**
 * Merges the agent's labels and annotations. A label is written only if it differs from the agent's previous report.
 */
export function withLabelsOfAgent(
  metadata: Node['metadata'],
  {
    labels: reported,
    annotations: reportedAnnotations = {},
  }: { readonly labels: StringMap; readonly annotations: StringMap | undefined },
): { readonly labels: StringMap; readonly annotations: StringMap } {
  const before = previousLabels(metadata.annotations?.[agentLabelsAnnotation]);
  // If the last chosen proxy node withdrew, all other nodes would get the keys.
  const isChosen = (key: string): boolean => key === proxyNodeLabel && metadata.labels?.[key] === 'true';
  // Tenants rely on this label to keep their Secrets off disks, so it always follows the agent.
  const { [offlineStartLabel]: _, ...kept } = metadata.labels ?? {};
  const changed = Object.entries(reported).filter(
    ([key, value]) => key === offlineStartLabel || (before[key] !== value && !isChosen(key)),
  );
  const sorted = Object.fromEntries(Object.entries(reported).sort(([left], [right]) => (left < right ? -1 : 1)));
  // These describe the running agent, so they must not outlast a downgrade or the removal of a flag.
  const ofAgent = [removeAfterAnnotation, buildVersionAnnotation, missingDirectoriesAnnotation];
  const others = Object.entries(metadata.annotations ?? {}).filter(([key]) => !ofAgent.includes(key));
  const annotations = Object.fromEntries(
    [...others, ...Object.entries(reportedAnnotations)].filter(([key]) => !retiredNodeAnnotations.includes(key)),
  );
  return {
    labels: { ...kept, ...Object.fromEntries(changed) },
    annotations: { ...annotations, [agentLabelsAnnotation]: JSON.stringify(sorted) },
  };
}

function previousLabels(text: string | undefined): StringMap {
  try {
    const reported: unknown = JSON.parse(text ?? '{}');
    return typeof reported === 'object' && reported !== null ? (reported as StringMap) : {};
  } catch {
    return {};
  }
}

import { hostnameLabel, type Node, regionLabel, zoneLabel } from '@berth/api';

type Texts = Readonly<Record<string, string>>;

/** What the agent said last, so that a value which somebody has set since is told from one that the agent changes. */
const saidAnnotation = 'berth.dev/labels-of-agent';

/** Labels below kubernetes.io and k8s.io that a node may give itself: the list of Kubernetes' admission of nodes. */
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

/** Whether a node may set the label itself; all others are given by administrators, so that no node can attract pods meant for others. */
export function isOwnLabel(key: string): boolean {
  const domain = key.includes('/') ? key.slice(0, key.indexOf('/')) : '';
  return ownLabels.has(key) || !guardedDomains.test(domain) || ownDomains.test(domain);
}

/** Labels and annotations of a node after its agent has spoken: it changes only what it says anew. */
export function withLabelsOfAgent(
  metadata: Node['metadata'],
  { labels: said, annotations: noted = {} }: { readonly labels: Texts; readonly annotations: Texts | undefined },
): { readonly labels: Texts; readonly annotations: Texts } {
  const before = saidBefore(metadata.annotations?.[saidAnnotation]);
  const news = Object.entries(said).filter(([key, value]) => before[key] !== value);
  const sorted = Object.fromEntries(Object.entries(said).sort(([left], [right]) => (left < right ? -1 : 1)));
  return {
    labels: { ...metadata.labels, ...Object.fromEntries(news) },
    annotations: { ...metadata.annotations, ...noted, [saidAnnotation]: JSON.stringify(sorted) },
  };
}

function saidBefore(text: string | undefined): Texts {
  try {
    const said: unknown = JSON.parse(text ?? '{}');
    return typeof said === 'object' && said !== null ? (said as Texts) : {};
  } catch {
    return {};
  }
}

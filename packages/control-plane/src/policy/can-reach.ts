import { badRequest, isIpv4, type Pod, resources, type Service } from '@berth/api';
import {
  type ConnectionEnd,
  enforcedPolicies,
  type PolicyConnection,
  type PolicyDirection,
  policyDirections,
  policyVerdict,
  type ReachReport,
  type ReportedVerdict,
} from '@berth/api/network-policy';
import type { ConnectionEnds, Target } from './connection-ends.ts';
import type { PolicyAgents } from './policy-agents.ts';
import type { PolicyViewer } from './policy-viewer.ts';

export interface PolicyRequest {
  readonly ends: ConnectionEnds;
  readonly viewer: PolicyViewer;
  readonly agents: PolicyAgents;
}

/** The query of a request. */
export interface ReachQuestion {
  /** `pod/NAMESPACE/NAME`, `proxy`, or an address. */
  readonly from: string;
  /** `pod/NAMESPACE/NAME`, `service/NAMESPACE/NAME`, or an address. */
  readonly to: string;
  /** A number or a name. */
  readonly port: string;
  readonly protocol: string;
  readonly connects: boolean;
}

/** Only this many of the nodes behind a Service are asked for their state. */
const nodesMax = 20;

const deniedBySeal: ReportedVerdict = { kind: 'denied', policies: ['the seal of its namespace'] };

function crossesSeal(
  ends: ConnectionEnds,
  { destination, port, source }: PolicyConnection,
  direction: PolicyDirection,
): boolean {
  const [own, other] = direction === 'egress' ? [source, destination] : [destination, source];
  if (own.kind !== 'pod' || !ends.isSealed(own.pod.namespace)) return false;
  if (other.kind === 'pod') return other.pod.namespace !== own.pod.namespace;
  const isOwnNode = other.kind === 'node' && other.nodeName === own.pod.nodeName;
  return !(isOwnNode && (direction === 'ingress' || port === 53));
}

/** Explains whether the policies and seals allow a connection. */
export async function canReach(request: PolicyRequest, question: ReachQuestion): Promise<ReachReport> {
  const { ends, viewer } = request;
  const { protocol } = question;
  if (!['TCP', 'UDP', 'SCTP'].includes(protocol))
    throw badRequest(`protocol: expected TCP, UDP or SCTP, got ${JSON.stringify(protocol)}`);
  const { source, sourcePod } = await sourceOf(request, question.from);
  const { service, targets } = await destinationOf(request, question, source);
  const policies = enforcedPolicies(ends.cluster.policies());
  const verdictOf = async (target: Target, direction: PolicyDirection): Promise<ReportedVerdict> => {
    if (!(await viewer.seesPoliciesOf(direction === 'egress' ? source : target.end))) return { kind: 'hidden' };
    const connection = { ...judged(source, target, direction), protocol };
    return crossesSeal(ends, connection, direction) ? deniedBySeal : policyVerdict(policies, connection, direction);
  };
  const reported: ReachReport['targets'][number][] = [];
  for (const target of targets) {
    const [egress, ingress] = [await verdictOf(target, 'egress'), await verdictOf(target, 'ingress')];
    reported.push({ destination: await viewer.describe(target.end), port: target.port, egress, ingress });
  }
  const first = targets[0] && { address: targets[0].end.address, port: targets[0].port };
  const dialed = service?.address ? service : first;
  const attempt = question.connects ? await tryConnection(request, sourcePod, protocol, dialed) : undefined;
  return {
    // A seal has no audit mode.
    mode: reported.some((each) => [each.egress, each.ingress].includes(deniedBySeal)) ? 'enforce' : ends.cluster.mode(),
    protocol,
    source: await viewer.describe(source),
    ...(service && { service }),
    targets: reported,
    ...(await observed(request, source, targets, protocol)),
    ...(attempt && { attempt }),
  };
}

/** The connection as the node sees it that decides one direction. */
function judged(
  source: ConnectionEnd,
  { end, port, relay }: Target,
  direction: PolicyDirection,
): Omit<PolicyConnection, 'protocol'> {
  if (direction === 'egress') return { destination: end, port, ...relay, source };
  return { source: relay?.source ?? source, destination: end, port };
}

async function sourceOf(
  { ends, viewer }: PolicyRequest,
  from: string,
): Promise<{ source: ConnectionEnd; sourcePod?: Pod }> {
  if (from === 'proxy') return { source: ends.ofProxy() };
  if (isIpv4(from)) return { source: ends.ofAddress(from) };
  const [, namespace, name = ''] = /^pod\/([^/]+)\/([^/]+)$/.exec(from) ?? [];
  if (namespace === undefined)
    throw badRequest(`from: expected pod/NAMESPACE/NAME, proxy or an IPv4 address, got ${JSON.stringify(from)}`);
  const sourcePod = await viewer.read(resources.pods, namespace, name);
  return { source: ends.ofPod(sourcePod), sourcePod };
}

async function destinationOf(
  { ends, viewer }: PolicyRequest,
  { to, port: portText, protocol }: ReachQuestion,
  source: ConnectionEnd,
): Promise<Pick<ReachReport, 'service'> & { readonly targets: readonly Target[] }> {
  const wanted = /^\d+$/.test(portText) ? Number(portText) : portText;
  if (wanted === '' || (typeof wanted === 'number' && (wanted < 1 || wanted > 65_535)))
    throw badRequest(`port: expected a name or a number from 1 to 65535, got ${JSON.stringify(portText)}`);
  const behind = (service: Service) => {
    const { metadata, spec } = service;
    const { port, targets } = ends.behind(service, { port: wanted, protocol, source });
    const address = spec.clusterIP === 'None' ? '' : (spec.clusterIP ?? '');
    return { service: { name: `${metadata.namespace}/${metadata.name}`, address, port }, targets };
  };
  const single = (end: ConnectionEnd, { isReadable }: { isReadable: boolean }) => {
    const named = end.kind === 'pod' && isReadable ? end.pod.namedPorts : [];
    const port =
      typeof wanted === 'number'
        ? wanted
        : named.find((each) => each.name === wanted && each.protocol === protocol)?.port;
    if (port === undefined) throw badRequest(`port: ${to} has no ${protocol} port named ${JSON.stringify(wanted)}`);
    return { targets: [{ end, port }] };
  };
  if (isIpv4(to)) {
    const published =
      typeof wanted === 'number' ? ends.publishedAt({ address: to, port: wanted, protocol, source }) : undefined;
    const service = published?.service ?? ends.serviceAt(to);
    if (service === undefined) return single(ends.ofAddress(to), { isReadable: false });
    if (!ends.isProxyService(service) && !(await viewer.mayGet(resources.services, service.metadata)))
      throw badRequest(`to: ${to} belongs to a Service that you may not read`);
    if (published === undefined) return behind(service);
    const name = `${service.metadata.namespace}/${service.metadata.name}`;
    return { service: { name, address: to, port: Number(wanted) }, targets: published.targets };
  }
  const [, kind, namespace = '', name = ''] = /^(pod|service)\/([^/]+)\/([^/]+)$/.exec(to) ?? [];
  if (kind === 'service') return behind(await viewer.read(resources.services, namespace, name));
  if (kind === 'pod')
    return single(ends.ofPod(await viewer.read(resources.pods, namespace, name)), { isReadable: true });
  throw badRequest(
    `to: expected pod/NAMESPACE/NAME, service/NAMESPACE/NAME or an IPv4 address, got ${JSON.stringify(to)}`,
  );
}

async function tryConnection(
  { agents, viewer }: PolicyRequest,
  pod: Pod | undefined,
  protocol: string,
  target: { readonly address: string; readonly port: number } | undefined,
): Promise<ReachReport['attempt']> {
  if (pod === undefined) throw badRequest('from: a connection can be tried only from a pod that is given by name');
  if (protocol === 'SCTP') throw badRequest('protocol: only TCP and UDP connections can be tried');
  const { namespace = '', name = '', uid = '' } = pod.metadata;
  await viewer.requireExec(namespace, name);
  if (target === undefined) return undefined;
  const { address, port } = target;
  return {
    address,
    port,
    outcome: await agents.attempt({ uid, nodeName: pod.spec.nodeName ?? '' }, { address, port, protocol }),
  };
}

/** The state of the nodes of the pods whose policies the user may see, and what they have recently denied. */
async function observed(
  { agents, viewer }: PolicyRequest,
  source: ConnectionEnd,
  targets: readonly Target[],
  protocol: string,
): Promise<Pick<ReachReport, 'denied' | 'nodes'>> {
  const sides = [];
  for (const target of targets)
    for (const direction of policyDirections.toReversed()) {
      const own = direction === 'egress' ? source : target.end;
      if (own.kind === 'pod' && own.pod.uid !== '' && (await viewer.seesPoliciesOf(own)))
        sides.push({ pod: own.pod, direction, connection: judged(source, target, direction) });
    }
  const names = [...new Set(sides.map(({ pod }) => pod.nodeName))].slice(0, nodesMax);
  const answers = await Promise.all(names.map((name) => agents.stateOf(name)));
  const denied = sides.flatMap(({ connection, direction, pod }) =>
    (answers[names.indexOf(pod.nodeName)]?.deniedIn(pod.namespace) ?? []).filter(
      (flow) =>
        flow.direction === direction &&
        flow.source === connection.source.address &&
        flow.destination === connection.destination.address &&
        flow.protocol === protocol &&
        flow.port === connection.port,
    ),
  );
  return { nodes: answers.map(({ node }) => node), denied };
}

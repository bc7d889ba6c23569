import { resources, type Service, type ServicePort, type Stored } from '@berth/api';
import { clusterHealth, type HealthProblem, type ListObjects } from '@berth/api/health';
import { type ConnectionEnd, proxyPeer } from '@berth/api/network-policy';
import { objectKey } from '@berth/registry';
import { type ClusterState, idOf } from './cluster-state.ts';
import { type Comparison, emptyServiceOf, listed, type Problem } from './comparison.ts';
import { type ConnectionPair, type Connections, connectionLimitText } from './connection-changes.ts';
import { portDoubt } from './listening-ports.ts';
import type { RoutePair } from './served-routes.ts';
import { isHeadless, isPublished, outside } from './service-access.ts';

/** One Service in both states. */
interface ServiceChange {
  readonly key: string;
  readonly subject: string;
  readonly old: Stored<Service> | undefined;
  readonly service: Stored<Service>;
  /** The ports that reached a ready pod before. */
  readonly working: readonly ServicePort[];
  /** The ports that routes or workloads name afterwards. */
  readonly used: readonly (number | undefined)[];
  /** Whether a route or a workload named the Service before. Their own checks report what they lose. */
  readonly hadUsers: boolean;
}

const isSamePort = (left: ServicePort, right: ServicePort): boolean =>
  left.port === right.port && left.protocol === right.protocol;
export const isOfProxy = ({ metadata }: Service): boolean =>
  metadata.namespace === proxyPeer.namespace && metadata.labels?.['app.kubernetes.io/name'] === 'berth-ingress';

/** Each port of a Service that reached a ready pod must still do so. `judged` has the backends of further routes. */
export function compareServices(
  comparison: Comparison,
  pair: ConnectionPair,
  routes: RoutePair,
  judged: ReadonlySet<string>,
): void {
  const [usedBefore, usedAfter] = (['before', 'after'] as const).map((side) => {
    const named = pair[side].clients.flatMap((client) =>
      pair[side]
        .usesOf(client)
        .flatMap(({ port, service }) => (service ? { key: objectKey(service.metadata), port } : [])),
    );
    const routed = [...routes[side].byService].flatMap(([key, uses]) => uses.map(({ port }) => ({ key, port })));
    return Map.groupBy([...named, ...routed], ({ key }) => key);
  });
  for (const service of comparison.after.of(resources.services).list()) {
    if (isOfProxy(service)) continue;
    const key = objectKey(service.metadata);
    const old = comparison.before.of(resources.services).get(key);
    const working = old?.spec.ports?.filter((port) => pair.before.access.backendsOf(old, port).length > 0) ?? [];
    const change = {
      ...{ key, old, service, working, subject: idOf('Service', service.metadata) },
      used: usedAfter?.get(key)?.map(({ port }) => port) ?? [],
      hadUsers: usedBefore?.has(key) === true || judged.has(key),
    };
    const problems =
      service.spec.type === 'ExternalName'
        ? aliasProblems(pair, change)
        : [
            ...removedPorts(comparison, change),
            ...(service.spec.ports ?? []).flatMap((port) => portProblem(comparison, pair, routes, change, port) ?? []),
            ...isolation(comparison, pair, routes, change),
          ];
    for (const problem of problems) comparison.add('routesServed', problem);
  }
  for (const old of comparison.before.of(resources.services).list()) compareDeleted(comparison, routes, old);
  compareHealth(comparison);
}

function failure({ key, subject }: ServiceChange, port: number | string, message: string): Problem {
  return { id: `service:${key}:${port}`, subject, message, severity: 'failure' };
}

function removedPorts(comparison: Comparison, change: ServiceChange): readonly Problem[] {
  const { hadUsers, old, service, subject, used, working } = change;
  const { ports = [], type } = service.spec;
  const hasOther = working.some((port) => ports.some((each) => isSamePort(each, port)));
  return working.flatMap((port) => {
    const kept = ports.find((each) => isSamePort(each, port));
    if (old?.spec.type === 'LoadBalancer' && (type !== 'LoadBalancer' || kept === undefined))
      return failure(change, port.port, `${subject} no longer publishes port ${port.port} outside the cluster`);
    if (old?.spec.type === 'NodePort' && !ports.some(({ nodePort }) => nodePort === port.nodePort))
      return failure(change, port.port, `${subject} no longer publishes the node port ${port.nodePort}`);
    if (kept !== undefined || isHeadless(service)) return [];
    const message = `${subject} no longer has port ${port.port}/${port.protocol}`;
    const isReplaced = ports.some((each) => each.port === port.port);
    // A workload that names only the host has the port in its program.
    if (isReplaced || (!hasOther && (!hadUsers || used.includes(undefined))))
      return failure(change, port.port, message);
    if (!hadUsers) comparison.notes.add(`${message}, for which no use is known`);
    return [];
  });
}

function portProblem(
  comparison: Comparison,
  { after, before }: ConnectionPair,
  routes: RoutePair,
  change: ServiceChange,
  port: ServicePort,
): Problem | undefined {
  const { key, old, service, subject, used, working } = change;
  const earlier = working.find((each) => isSamePort(each, port));
  const backends = after.access.backendsOf(service, port);
  const addresses = routes.after.byService.get(key)?.filter((each) => each.port === port.port) ?? [];
  const { name, namespace = '' } = service.metadata;
  if (backends.length === 0) {
    if (earlier === undefined || addresses.length > 0) return undefined;
    const [problem] = routes.after.outcomes.backendProblems({ namespace, name, port: port.port });
    const cause = port.protocol === 'TCP' ? problem : { message: 'it has no ready endpoint', emptyService: key };
    return cause === undefined
      ? undefined
      : {
          ...failure(change, port.port, `port ${port.port} of ${subject} no longer reaches a pod: ${cause.message}`),
          ...emptyServiceOf(cause),
        };
  }
  const isNeeded =
    earlier !== undefined ||
    used.includes(port.port) ||
    (working.length > 0 && used.includes(undefined) && service.spec.ports?.length === 1);
  if (!isNeeded || (isHeadless(service) && !used.includes(port.port)) || !comparison.changes.concerns(namespace))
    return undefined;
  const known = old && earlier ? before.access.backendsOf(old, earlier) : [];
  for (const { port: target, workload } of backends) {
    const isKnown = known.some((each) => each.port === target && each.workload?.id === workload?.id);
    const doubt = workload && portDoubt(comparison.before, workload, target);
    if (doubt === undefined || (isKnown && doubt.severity === 'warning')) continue;
    const served = addresses.length === 0 ? '' : `; it serves ${listed(addresses.map(({ address }) => address))}`;
    const message = `${subject} sends port ${port.port} to port ${target}, but ${doubt.reason}${served}`;
    return { ...failure(change, port.port, message), severity: doubt.severity };
  }
  const denials =
    old && earlier && isPublished(old) && isPublished(service)
      ? [outsideDenial(before, old, earlier), outsideDenial(after, service, port)]
      : [];
  if (denials[0] !== undefined || denials[1] === undefined) return undefined;
  return failure(
    change,
    port.port,
    `clients outside the cluster can no longer reach port ${port.port} of ${subject}: ${denials[1]}`,
  );
}

/** Undefined if the policies admit some address. */
function outsideDenial({ access }: Connections, service: Stored<Service>, port: ServicePort): string | undefined {
  const blocks = access
    .policiesOf(service.metadata.namespace ?? '')
    .flatMap(({ spec }) => spec?.ingress ?? [])
    .flatMap(({ from = [] }) => from.flatMap(({ ipBlock }) => ipBlock?.cidr.split('/')[0] ?? []));
  const sources = [outside, ...blocks.slice(0, 20).map((address): ConnectionEnd => ({ kind: 'address', address }))];
  const denials = sources.flatMap((source) =>
    access.backendsOf(service, port).map((each) => access.denial(source, each)),
  );
  return denials.includes(undefined) ? undefined : denials[0];
}

/** A Service without known users has unknown ones, and policies that admit no workload at all cut them off. */
function isolation(
  comparison: Comparison,
  { after, before }: ConnectionPair,
  routes: RoutePair,
  change: ServiceChange,
): readonly Problem[] {
  const { hadUsers, key, old, service, subject, working } = change;
  const namespace = service.metadata.namespace ?? '';
  const isJudged =
    old !== undefined && working.length > 0 && !hadUsers && !routes.after.byService.has(key) && !isPublished(service);
  if (!isJudged || isHeadless(service) || after.access.policiesOf(namespace).length === 0) return [];
  if (!comparison.changes.concerns(namespace)) return [];
  if (after.access.isOverLimit) {
    comparison.reachLimit(connectionLimitText);
    return [];
  }
  const denialOfAll = (connections: Connections, own: Stored<Service>): string | undefined => {
    const backends = own.spec.ports?.flatMap((port) => connections.access.backendsOf(own, port)) ?? [];
    let denial: string | undefined;
    for (const client of connections.clients) {
      if (backends.some(({ workload }) => workload?.id === client.id)) continue;
      const obstacle = connections.obstacle(client, own);
      if (obstacle?.kind !== 'policy') return undefined;
      denial ??= obstacle.message;
    }
    return denial;
  };
  const denial = denialOfAll(after, service);
  if (denial === undefined || denialOfAll(before, old) !== undefined) return [];
  const isPartial = after.state.withheld.has(resources.pods.resource, proxyPeer.namespace);
  const problem = failure(
    change,
    'policies',
    `no workload${isPartial ? ' that you may list' : ''} can reach ${subject} any longer: ${denial}`,
  );
  return [isPartial ? { ...problem, severity: 'warning' } : problem];
}

/** The users of a deleted Service report it themselves, but those outside the cluster are unknown. */
function compareDeleted(comparison: Comparison, routes: RoutePair, old: Stored<Service>): void {
  const { after, before } = comparison;
  const [key, subject] = [objectKey(old.metadata), idOf('Service', old.metadata)];
  if (!isPublished(old) || isOfProxy(old) || after.of(resources.services).get(key) !== undefined) return;
  const left = before
    .workloadsBehind(old)
    .find(({ id }) => after.workloads.get(id)?.isIdle === false && !routes.after.published.has(id));
  const message = `${subject} is deleted, and nothing else publishes ${left?.id}, which remains`;
  if (left !== undefined)
    comparison.add('routesServed', { id: `service:${key}`, subject, message, severity: 'warning' });
}

/** A Service that reached pods, and becomes a name for a host that is no Service. */
function aliasProblems({ after }: ConnectionPair, change: ServiceChange): readonly Problem[] {
  const { service, subject, working } = change;
  const host = service.spec.externalName?.replace(/\.$/, '') ?? '';
  if (working.length === 0 || after.mentions.resolve('', host) !== undefined) return [];
  const problem = failure(
    change,
    'alias',
    `${subject} no longer leads to its pods, but to ${host}, which is no Service`,
  );
  return [after.mentions.isInternal(host) ? problem : { ...problem, severity: 'warning' }];
}

/** The other problems of the health model are those of pods and routes, or of parts that do not run in a fork. */
const comparedCodes: ReadonlySet<string> = new Set(['LoadBalancerCondition', 'PolicyOverLimit']);

function compareHealth(comparison: Comparison): void {
  const kinds = [resources.services.resource, resources.networkPolicies.resource];
  const problemsOf = (state: ClusterState): readonly HealthProblem[] => {
    const list: ListObjects = (kind) => (kinds.includes(kind.resource) ? state.of(kind).list() : []);
    return clusterHealth(list, { servers: [], problems: [] }, 0).problems.filter(({ code }) => comparedCodes.has(code));
  };
  const known = new Set(problemsOf(comparison.before).map(({ subject }) => idOf(subject.kind, subject)));
  for (const { action, message, subject: named } of problemsOf(comparison.after)) {
    const subject = idOf(named.kind, named);
    const service = comparison.after.of(resources.services).get(`${named.namespace}/${named.name}`);
    const isServed =
      named.kind === 'Service' &&
      !service?.status?.conditions?.some(({ status, type }) => status === 'True' && type.endsWith('Error'));
    const severity = known.has(subject) ? 'existing' : isServed ? 'warning' : 'failure';
    comparison.add('routesServed', {
      id: `health:${subject}`,
      subject,
      message: `${subject}: ${message}`,
      advice: action,
      severity,
    });
  }
}

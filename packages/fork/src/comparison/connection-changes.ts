import { type ApiObject, deepEqual, resources, type Service, type ServicePort, type Stored } from '@berth/api';
import { objectKey } from '@berth/registry';
import { nearestNames } from '@berth/scenario';
import { containersOf } from '../model/pod-config.ts';
import { type ClusterState, idOf, type Workload } from './cluster-state.ts';
import { type Comparison, listed, type Problem } from './comparison.ts';
import { isHeadless, outside, ServiceAccess } from './service-access.ts';
import { initCommand, type Mention, ServiceMentions } from './service-mentions.ts';

export const connectionLimitText = 'some connections without evidence of use, because there are too many';
const dnsServiceKey = 'kube-system/kube-dns';

/** A mention, and what a connection to it would meet. */
interface Use extends Mention {
  readonly service: Stored<Service> | undefined;
  readonly obstacle?: { readonly kind: 'name' | 'port' | 'endpoints' | 'policy'; readonly message: string } | undefined;
}

/** The connections of one state. */
export class Connections {
  readonly state: ClusterState;
  readonly access: ServiceAccess;
  readonly mentions: ServiceMentions;
  readonly #uses = new Map<Workload, readonly Use[]>();

  constructor(state: ClusterState, other?: Connections) {
    this.state = state;
    this.access = new ServiceAccess(state);
    this.mentions = new ServiceMentions(state, other?.mentions);
  }

  get clients(): readonly Workload[] {
    return this.state.revisions.filter(({ isIdle }) => !isIdle);
  }

  usesOf(workload: Workload): readonly Use[] {
    const uses =
      this.#uses.get(workload) ?? this.mentions.of(workload).flatMap((mention) => this.#useOf(workload, mention));
    this.#uses.set(workload, uses);
    return uses;
  }

  /** Without a port, it is enough that one port of the Service can be reached. */
  obstacle(client: Workload, service: Stored<Service>, port?: number): Use['obstacle'] {
    if (service.spec.type === 'ExternalName') return undefined;
    const ports = this.#portsOf(service, port);
    if (ports.length === 0) {
      const declared = listed(service.spec.ports?.map((each) => String(each.port)) ?? []);
      return { kind: 'port', message: `the Service has no port ${port}, only ${declared}` };
    }
    const source = this.access.endOf(client);
    const denials = ports
      .map((each) => this.access.backendsOf(service, each))
      .filter(({ length }) => length > 0)
      .map((backends) =>
        backends
          .map((backend) => (backend.workload?.id === client.id ? undefined : this.access.denial(source, backend)))
          .find((denial) => denial !== undefined),
      );
    if (denials.length === 0) return { kind: 'endpoints', message: 'the Service has no ready endpoint' };
    return denials.includes(undefined)
      ? this.#remoteness(client, service)
      : { kind: 'policy', message: denials[0] ?? '' };
  }

  /** Only a DaemonSet has a pod on whichever node a client runs on. */
  #remoteness(client: Workload, service: Stored<Service>): Use['obstacle'] {
    if (service.spec.internalTrafficPolicy !== 'Local' || isHeadless(service)) return undefined;
    const workloads = this.state.workloadsBehind(service);
    if (workloads.some((each) => each.id === client.id || each.object.kind === 'DaemonSet')) return undefined;
    const nodes = new Set(workloads.flatMap(({ pods }) => pods.map(({ spec }) => spec.nodeName)));
    if (nodes.size >= this.state.of(resources.nodes).list().length || client.template.spec.affinity?.podAffinity)
      return undefined;
    return {
      kind: 'policy',
      message: 'with internalTrafficPolicy Local, only clients on the nodes of its pods reach it',
    };
  }

  /** Policies always allow a node's own DNS server, so only a DNS Service with pods can be cut off. */
  dnsObstacle(client: Workload): { readonly kind: 'policy' | 'resolver'; readonly message: string } | undefined {
    const { dnsConfig, dnsPolicy = 'ClusterFirst', hostNetwork } = client.template.spec;
    const service = this.state.of(resources.services).get(dnsServiceKey);
    const isNamed =
      dnsConfig?.nameservers?.some((address) => address === (service?.spec.clusterIP ?? address)) === true;
    const usesNodeResolver = dnsPolicy === 'Default' || (dnsPolicy === 'ClusterFirst' && hostNetwork === true);
    if (usesNodeResolver || (dnsPolicy === 'None' && !isNamed))
      return {
        kind: 'resolver',
        message: `with dnsPolicy ${dnsPolicy}${hostNetwork === true ? ' and hostNetwork' : ''}, it does not use the cluster's DNS`,
      };
    const obstacle = service && this.obstacle(client, service, 53);
    return obstacle?.kind === 'policy' ? { kind: 'policy', message: obstacle.message } : undefined;
  }

  #portsOf(service: Stored<Service>, port: number | undefined): readonly ServicePort[] {
    const { ports = [] } = service.spec;
    const declared = ports.filter((each) => (port ?? each.port) === each.port);
    if (!isHeadless(service) || declared.length > 0) return declared;
    if (port !== undefined) return [{ port }];
    const [backend] = this.access.backendsOf(service, { port: 1 });
    const known =
      backend?.workload === undefined
        ? []
        : containersOf(backend.workload.template).flatMap((each) => each.ports ?? []);
    return [...known.map(({ containerPort, protocol = 'TCP' }) => ({ port: containerPort, protocol })), { port: 1 }];
  }

  #useOf(workload: Workload, mention: Mention): Use | [] {
    const service = this.mentions.resolve(workload.namespace, mention.host);
    // A variable such as DD_SERVICE names the workload itself.
    const isOwnName = mention.port === undefined && mention.isVariable === true;
    if (isOwnName && this.state.workloadsBehind(service).some(({ id }) => id === workload.id)) return [];
    if (service !== undefined) return { ...mention, service, obstacle: this.obstacle(workload, service, mention.port) };
    return { ...mention, service, obstacle: { kind: 'name', message: 'no Service has that name' } };
  }
}

export interface ConnectionPair {
  readonly before: Connections;
  readonly after: Connections;
}

/** A connection with evidence of use must still work. The others that policies newly deny are summarized. */
export function compareConnections(comparison: Comparison, pair: ConnectionPair): void {
  const denied = new Set(
    pair.before.clients.flatMap((client) =>
      pair.before
        .usesOf(client)
        .filter(({ obstacle }) => obstacle)
        .map(identityOf),
    ),
  );
  for (const client of pair.after.clients) {
    const earlier = comparison.before.workloads.get(client.id);
    const old =
      earlier === undefined ? [] : [earlier, ...earlier.otherRevisions].flatMap((each) => pair.before.usesOf(each));
    const uses = pair.after.usesOf(client);
    const kept = new Set(uses.map(identityOf));
    const dropped = old.filter((each) => each.obstacle === undefined && !kept.has(identityOf(each)));
    const known = {
      client,
      denied,
      old: Map.groupBy(old, addressOf),
      dropped: Map.groupBy(dropped, ({ origin }) => origin),
    };
    for (const use of uses) {
      const problem = problemOf(comparison, pair, known, use);
      if (problem !== undefined) comparison.add('connectionsAllowed', problem);
    }
    const cause =
      earlier && pair.before.dnsObstacle(earlier) === undefined ? pair.after.dnsObstacle(client) : undefined;
    const needsDns = cause?.kind !== 'resolver' || uses.some(({ service }) => service !== undefined);
    const message = `${client.id} can no longer resolve the names of Services: ${cause?.message}`;
    if (cause !== undefined && needsDns)
      comparison.add('connectionsAllowed', {
        id: `dns:${client.id}`,
        subject: client.id,
        message,
        severity: 'failure',
      });
  }
  compareServerClients(comparison, pair);
  noteOtherDenials(comparison, pair);
}

const addressOf = ({ host, port }: Mention): string => `${host}:${port}`;
const identityOf = (mention: Mention): string => `${mention.origin} ${addressOf(mention)}`;

interface ClientUses {
  readonly client: Workload;
  /** Its earlier uses, by host and port. */
  readonly old: ReadonlyMap<string, readonly Use[]>;
  /** Those that worked and that it no longer has, by origin. */
  readonly dropped: ReadonlyMap<string, readonly Use[]>;
  /** The mentions of all workloads that led nowhere before. One of a shared ConfigMap is no evidence of use. */
  readonly denied: ReadonlySet<string>;
}

function problemOf(
  comparison: Comparison,
  pair: ConnectionPair,
  { client, denied, dropped, old }: ClientUses,
  use: Use,
): Problem | undefined {
  const { host, obstacle, origin, port } = use;
  if (obstacle === undefined) return undefined;
  const same = old.get(addressOf(use))?.[0];
  const service = use.service ?? same?.service;
  const target = service === undefined ? undefined : idOf('Service', service.metadata);
  const problem = (severity: Problem['severity'], message: string, name = target): Problem => ({
    ...{ id: `connection:${client.id}:${name}`, subject: client.id },
    ...{ message, severity },
  });
  const named = `${target}${port === undefined ? '' : ` on port ${port}`}, which ${origin} names`;
  if (same !== undefined) {
    // A Service that loses its endpoints is reported once, not for each client.
    if (obstacle.kind === 'endpoints' || target === undefined) return undefined;
    const cause = obstacle.kind === 'name' ? 'the Service is deleted' : obstacle.message;
    const worked = same.obstacle === undefined || (same.obstacle.kind === 'endpoints' && origin === 'spec.serviceName');
    if (worked) return problem('failure', `${client.id} can no longer reach ${named}: ${cause}`);
    const isNoted = same.obstacle?.kind === 'policy' && comparison.changes.concerns(client.namespace);
    return isNoted ? problem('existing', `${client.id} cannot reach ${named}: ${cause}`) : undefined;
  }
  const replaced = dropped.get(origin)?.[0];
  if (target !== undefined && replaced !== undefined)
    return {
      ...problem('failure', `${client.id} cannot reach ${named}: ${obstacle.message}`),
      ...(obstacle.kind === 'endpoints' && { emptyService: target }),
    };
  if (target !== undefined)
    return obstacle.kind === 'policy' && !denied.has(identityOf(use))
      ? problem('warning', `${client.id} cannot reach ${named}: ${obstacle.message}`)
      : undefined;
  if ((replaced?.service === undefined && origin !== initCommand) || !pair.after.mentions.isInternal(host))
    return undefined;
  const { services } = resources;
  if (comparison.after.withheld.has(services.resource, host.split('.')[1] ?? client.namespace)) return undefined;
  const known = comparison.after
    .of(services)
    .list(client.namespace)
    .map(({ metadata }) => metadata.name);
  const nearest = use.isSecret ? '' : nearestNames(host, known);
  if (replaced?.service === undefined)
    return problem('warning', `${origin} of ${client.id} names ${host}, which is no Service${nearest}`, host);
  const was = idOf('Service', replaced.service.metadata);
  const message = `${origin} of ${client.id} named ${was}, and now names ${use.isSecret ? 'a host' : host}, which is no Service${nearest}`;
  return problem('failure', message, was);
}

interface ServiceReference {
  readonly namespace?: string;
  readonly name?: string;
  readonly port?: number;
}

/** The Services that the servers call: a webhook that fails closed rejects writes while it has no endpoint. */
function serverClients(state: ClusterState): readonly (readonly [Stored<ApiObject>, ServiceReference])[] {
  const {
    apiServices,
    mutatingWebhookConfigurations: mutating,
    validatingWebhookConfigurations: validating,
  } = resources;
  return [
    ...[...state.of(mutating).list(), ...state.of(validating).list()].flatMap((object) =>
      (object.webhooks ?? []).flatMap(({ clientConfig: { service }, failurePolicy }) =>
        service && failurePolicy !== 'Ignore' ? [[object, service] as const] : [],
      ),
    ),
    ...state
      .of(apiServices)
      .list()
      .flatMap((object) => (object.spec.service ? [[object, object.spec.service] as const] : [])),
  ];
}

function compareServerClients(comparison: Comparison, pair: ConnectionPair): void {
  const [old, now] = [pair.before, pair.after].map(({ access, state }) =>
    serverClients(state).flatMap(([{ kind, metadata }, { name, namespace, port = 443 }]) => {
      const service = state.of(resources.services).get(`${namespace}/${name}`);
      const declared = service?.spec.ports?.find((each) => each.port === port);
      const isUnknown =
        service?.spec.type === 'ExternalName' || state.withheld.has(resources.services.resource, namespace);
      if (isUnknown || (service && declared && access.backendsOf(service, declared).length > 0)) return [];
      const [subject, target] = [idOf(kind, metadata), `service/${namespace}/${name}`];
      const message = `the servers cannot reach ${target} on port ${port}, so the requests that need ${subject} fail`;
      return { id: `connection:${subject}:${target}`, subject, message };
    }),
  );
  for (const problem of now ?? [])
    comparison.add('connectionsAllowed', {
      ...problem,
      severity: old?.some(({ id }) => id === problem.id) ? 'existing' : 'failure',
    });
}

/** The namespaces in which a policy, or a label that policies can select, has changed. */
function relabelled({ after, before }: ConnectionPair): ReadonlySet<string> {
  const names = after.state
    .of(resources.namespaces)
    .list()
    .map(({ metadata }) => metadata.name);
  const inputs = ({ access, state }: Connections, name: string) => [
    access.policiesOf(name).map(({ spec }) => spec),
    state.of(resources.namespaces).get(name)?.metadata.labels,
  ];
  const changed = after.clients.filter(({ id, template }) => {
    const earlier = before.state.workloads.get(id);
    return earlier !== undefined && !deepEqual(earlier.template.metadata.labels, template.metadata.labels);
  });
  return new Set([
    ...names.filter((name) => !deepEqual(inputs(before, name), inputs(after, name))),
    ...changed.map(({ namespace }) => namespace),
  ]);
}

function noteOtherDenials(comparison: Comparison, pair: ConnectionPair): void {
  const { after, before } = pair;
  const changed = relabelled(pair);
  const services = after.state.of(resources.services).list();
  const inChanged = services.filter(({ metadata }) => changed.has(metadata.namespace ?? ''));
  const reported = new Set(comparison.findings.map(({ id }) => id));
  const internet = { end: outside, port: 443, protocol: 'TCP' };
  const denied: string[] = [];
  for (const client of after.clients) {
    const earlier = before.state.workloads.get(client.id);
    const judged = changed.has(client.namespace) ? services : inChanged;
    if (judged.length > 0 && after.access.isOverLimit) {
      comparison.reachLimit(connectionLimitText);
      break;
    }
    if (earlier === undefined || changed.size === 0) continue;
    const lost = judged.flatMap((service) => {
      const [id, old] = [
        idOf('Service', service.metadata),
        before.state.of(resources.services).get(objectKey(service.metadata)),
      ];
      if (old === undefined || reported.has(`connection:${client.id}:${id}`)) return [];
      return after.obstacle(client, service)?.kind === 'policy' && before.obstacle(earlier, old) === undefined
        ? id
        : [];
    });
    const isCutOff =
      after.access.denial(after.access.endOf(client), internet) !== undefined &&
      before.access.denial(before.access.endOf(earlier), internet) === undefined;
    const all = [...(isCutOff ? ['outside the cluster'] : []), ...lost];
    if (all.length > 0) denied.push(`${client.id} to ${listed(all, 2)}`);
  }
  const more = denied.length > 3 ? `; and those of ${denied.length - 3} more workloads` : '';
  if (denied.length > 0)
    comparison.notes.add(
      `policies newly deny connections for which no use is known: ${denied.slice(0, 3).join('; ')}${more}`,
    );
}

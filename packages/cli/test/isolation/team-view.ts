import { X509Certificate } from 'node:crypto';
import { accountedNamespace, type Ingress, type Secret, type Service } from '@berth/api';
import type { BackupContents } from '@berth/api/backup';
import type { Gateway } from '@berth/api/ingress';
import { storedPath } from '../../src/backup/backups.ts';
import type { ObservingNode } from './observing-node.ts';
import type { SharedCluster } from './shared-cluster.ts';
import { first, poolAddress, ports, second } from './team-objects.ts';

/** What the first team has. It contains nothing that differs between two clusters, such as keys and UIDs. */
export interface TeamView {
  readonly routes: Readonly<Record<string, unknown>>;
  readonly policies: unknown;
  readonly statuses: Readonly<Record<string, string | undefined>>;
  /** `ADDRESS:PORT NAMESPACE` for each of its ports. */
  readonly holders: readonly string[];
  /** The second team's routes and Secrets that use the first team's Services, private values or host names. */
  readonly leaks: readonly string[];
}

export async function teamView(cluster: SharedCluster): Promise<TeamView> {
  const ingresses = await cluster.list<Ingress>('Ingress', first);
  const gateways = await cluster.list<Gateway>('Gateway', first);
  const names = ingresses.flatMap(({ spec }) => spec?.rules?.flatMap(({ host }) => host ?? []) ?? []);
  const statuses = Object.fromEntries([
    ...ingresses.map(({ metadata }) => [
      `Ingress ${metadata.name}`,
      metadata.annotations?.['berth.dev/ingress-status'],
    ]),
    ...gateways.map(({ metadata, status }) => [
      `Gateway ${metadata.name}`,
      status?.conditions?.map(({ reason }) => reason).join(),
    ]),
  ]);
  const ordered = (await cluster.list<Secret>('Secret', second))
    .filter(
      ({ data, metadata }) => data?.['tls.crt'] && metadata.name !== 'tls' && atob(data['tls.crt']).includes('BEGIN'),
    )
    .map(({ data }) => certificateText(atob(data?.['tls.crt'] ?? '')))
    .filter((text) => names.some((name) => text.includes(name)));
  return {
    statuses,
    routes: routesOf(cluster.node, names),
    policies: policiesOf(cluster.node, (await cluster.list('Pod', first))[0]?.metadata.uid),
    holders: holdersOf(await cluster.list<Service>('Service')),
    leaks: [...ordered, ...foreignUses(cluster.node)],
  };
}

function certificateText(pem: string): string {
  const { subject, subjectAltName } = new X509Certificate(pem);
  return `${subject} ${subjectAltName}`;
}

/** An entry with the routes, certificates and endpoints that it refers to. */
function expanded({ proxy }: ObservingNode, entry: unknown): string {
  return JSON.stringify(entry ?? null, (field, value) => {
    if (['route', 'certificate', 'frontend'].includes(field) && proxy.has(value)) return proxy.get(value);
    if (field === 'service' && value?.name) {
      const found = proxy.get(`+endpoints/${value.namespace}/${value.name}:${value.port}`);
      return [`service of ${value.namespace}`, value, found?.kind === 'endpoints' && found.endpoints];
    }
    if (field === 'chainPem') return certificateText(value);
    return field === 'keyPem' ? undefined : value;
  });
}

const isOfSecond = (frontend: string): boolean => frontend.includes(` ${second}/`);

/** The entries that a proxy would choose for each host, on each frontend that is not the second team's. */
function routesOf(node: ObservingNode, names: readonly string[]): TeamView['routes'] {
  const entries = [...node.proxy.values()].filter((entry) => entry.kind === 'host' || entry.kind === 'tlsHost');
  const groups = Map.groupBy(
    entries.filter(({ frontend }) => !isOfSecond(frontend)),
    ({ frontend, kind }) => `${kind} ${frontend}`,
  );
  const routes: Record<string, unknown> = {};
  for (const [group, own] of groups)
    for (const name of names) {
      const [chosen] = [name, name.replace(/^[^.]+/, '*'), '*'].flatMap((pattern) =>
        own.filter(({ host }) => host === pattern),
      );
      if (chosen !== undefined) routes[`${group} ${name}`] = JSON.parse(expanded(node, chosen));
    }
  return routes;
}

function foreignUses(node: ObservingNode): readonly string[] {
  const marker = new RegExp(
    `service of ${first}|private-${first}|"(?:url|host)":"[^"]*\\.${first}\\.svc[^}]*"resolved"`,
  );
  return [...node.proxy]
    .filter(([, entry]) =>
      entry.kind === 'route'
        ? entry.source.namespace === second
        : entry.kind === 'tlsHost' && isOfSecond(entry.frontend),
    )
    .flatMap(([key, entry]) => (marker.test(expanded(node, entry)) ? key : []));
}

function policiesOf({ policies }: ObservingNode, uid: string | undefined): unknown {
  const pod = policies.get(`pod/${uid}`);
  if (pod?.kind !== 'pod') return undefined;
  const rules = [pod.ingress, pod.egress].map((keys) => keys.toSorted().map((key) => policies.get(key)));
  const members = (group: string) =>
    [...policies.values()].flatMap((each) => (each.kind === 'peers' && each.group === group ? each.addresses : []));
  return JSON.parse(
    JSON.stringify([policies.get('mode'), rules], (field, value) => (field === 'group' ? members(value) : value)),
  );
}

function holdersOf(services: readonly Service[]): readonly string[] {
  return services
    .flatMap((service) => {
      const namespace = accountedNamespace({ ...service, kind: 'Service' });
      return (service.status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ports: own = [] }) =>
        own
          .filter(({ error, port }) => !error && (namespace === first || ip === poolAddress || ports.includes(port)))
          .map(({ port }) => `${ip}:${port} ${namespace}`),
      );
    })
    .sort();
}

/** What the first team can restore from a backup. */
export async function backupView(cluster: SharedCluster, name: string): Promise<unknown> {
  const path = `${storedPath(first, name)}/restore`;
  const { failed, objects, sources } = await cluster.clientOf(first).json<BackupContents>({ method: 'POST', path });
  return {
    failed,
    objects: objects
      .filter(({ metadata }) => !metadata.generateName)
      .map(({ kind, metadata }) => `${kind} ${metadata.namespace}/${metadata.name}`)
      .sort(),
    volumes: Object.entries(sources).map(([claim, source]) => [claim, JSON.parse(source).bytes]),
  };
}

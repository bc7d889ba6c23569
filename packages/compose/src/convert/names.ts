import { checkDnsSubdomain, type HostAlias, type Service } from '@berth/api';
import {
  containerNameAnnotation,
  dnsAliasesAnnotation,
  extraHostsAnnotation,
  hostGatewayAnnotation,
  isContainerName,
  isDnsAlias,
  isExtraHost,
  isOwnService,
  networkNamesAnnotation,
  replicaNumber,
  stackListLengthMax,
  staticAddressesAnnotation,
} from '@berth/api/stack';
import type { Origin } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { networkNames } from './networks.ts';
import {
  type ComposeService,
  type Conversion,
  labelsOf,
  metadataOf,
  objectName,
  serviceObjectName,
} from './object-parts.ts';
import { knownPorts } from './ports.ts';
import { staticAddresses } from './static-addresses.ts';

interface Name {
  readonly text: string;
  readonly at: Origin;
}

/** In `extra_hosts`: the address of the machine that the container runs on. */
const hostGateway = 'host-gateway';
/** The name that resolves to the local node's address on every node. */
const nodeName = 'host.docker.internal';

/**
 * Creates Services for the names by which Compose services find each other: service names, container names, host names,
 * and network and link aliases. As in Compose, a name resolves to the replicas themselves, for any port; with
 * `endpoint_mode: vip`, to one stable address. A name that is invalid for a Service, such as one with dots, or that
 * several services share, becomes a DNS alias of the service's own Service.
 */
export function nameServices(
  services: readonly ComposeService[],
  selectorOf: (service: ComposeService) => Readonly<Record<string, string>>,
  conversion: Conversion,
): readonly Service[] {
  const { problems } = conversion;
  const owners = new Map<string, ComposeService>();
  const aliases = new Map(services.map((service) => [service, new Set<string>()]));
  const add = (service: ComposeService, { at, text }: Name): void => {
    const name = objectName(text);
    const owner = owners.get(name);
    const isFitting = /^[\w-]+$/.test(text) && name === serviceObjectName(text);
    if (isFitting && owner === undefined) owners.set(name, service);
    else if (isFitting && owner === service) return;
    else if (isDnsAlias(text.toLowerCase())) aliases.get(service)?.add(text.toLowerCase());
    else problems.warn(at, `ignored: ${text} is not a valid host name`);
  };
  for (const service of services) {
    const name = serviceObjectName(service.name);
    const other = owners.get(name);
    if (other === undefined) owners.set(name, service);
    else problems.error(service.fields.value.at, `${other.name} and ${service.name} would both be named ${name}`);
  }
  for (const service of services)
    for (const name of [{ text: service.name, at: service.fields.value.at }, ...aliasesOf(service)]) add(service, name);
  // Services of other profiles may be running, and keep the names that they link to.
  for (const fields of [...services.map((service) => service.fields), ...conversion.project.inactive.values()]) {
    for (const { at, text } of fields.texts('links')) {
      const [target = '', alias = target] = text.split(':');
      const other = services.find((each) => each.name === target);
      if (other !== undefined) add(other, { text: alias, at });
    }
  }
  for (const { fields } of services) warnOfIpv6Servers(fields);
  const addresses = staticAddresses(services, conversion);
  const named = [...owners].map(([name, service]) => {
    const object = nameService(name, service, selectorOf(service), conversion);
    if (name !== serviceObjectName(service.name)) return object;
    return withLists(object, {
      [dnsAliasesAnnotation]: [...(aliases.get(service) ?? [])],
      ...(isOwnService(object) && {
        ...dockerNames(service, conversion),
        [staticAddressesAnnotation]: addresses.get(service) ?? [],
      }),
    });
  });
  return [...named, ...gatewayService(services, conversion)];
}

/** Annotations whose values are lists. */
type Lists = Readonly<Record<string, readonly string[]>>;

function withLists(service: Service, lists: Lists): Service {
  const annotations = joined(lists);
  return Object.keys(annotations).length === 0
    ? service
    : { ...service, metadata: { ...service.metadata, annotations } };
}

function joined(lists: Lists): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(lists).flatMap(([key, items]) => (items.length > 0 ? [[key, items.join(',')]] : [])),
  );
}

/** A name that DNS cannot carry does not resolve in Docker either. */
function dockerNames(service: ComposeService, conversion: Conversion): Lists {
  const { fields, name } = service;
  if (fields.text('network_mode') === 'host') return {};
  const containerName = fields.text('container_name') || `${conversion.stack}-${name}-${replicaNumber}`;
  const networks = networkNames(service, conversion);
  return {
    [containerNameAnnotation]: [containerName.toLowerCase()].filter(isContainerName),
    // An incomplete list would hide the service from its neighbors on the other networks.
    [networkNamesAnnotation]: hostNames(networks).length === networks.length ? hostNames(networks) : [],
  };
}

function hostNames(names: readonly string[]): readonly string[] {
  return [...new Set(names.map((name) => name.toLowerCase()))].filter(isDnsAlias).slice(0, stackListLengthMax);
}

function warnOfIpv6Servers(fields: Fields): void {
  if (fields.text('network_mode') === 'host') return;
  for (const { at, text } of fields.texts('dns'))
    if (text.includes(':'))
      fields.problems.warn(at, `the name server ${text} is unreachable: pods have no IPv6 address`);
}

interface HostsFile {
  readonly hostAliases: readonly HostAlias[] | undefined;
  /** For the names of `host-gateway`, and for those that `hostAliases` does not allow. */
  readonly annotations: Readonly<Record<string, string>>;
}

/** What `extra_hosts` adds to /etc/hosts. */
export function hostsFileOf(fields: Fields): HostsFile {
  const {
    gateway = [],
    plain = [],
    other = [],
  } = Object.groupBy(resolvableHosts(fields), ({ address, host }) =>
    address === hostGateway ? 'gateway' : checkDnsSubdomain(host) === undefined ? 'plain' : 'other',
  );
  const byAddress = [...Map.groupBy(plain, ({ address }) => address)];
  const lists = {
    [hostGatewayAnnotation]: hostNames(gateway.map(({ host }) => host)),
    [extraHostsAnnotation]: other.map(({ address, host }) => `${host}=${address}`),
  };
  return {
    hostAliases:
      plain.length === 0 ? undefined : byAddress.map(([ip, own]) => ({ ip, hostnames: own.map(({ host }) => host) })),
    annotations: joined(lists),
  };
}

/** In lower case and without a final dot. Docker accepts any name, but no program can look the others up. */
function resolvableHosts(fields: Fields): ReturnType<typeof extraHosts> {
  return extraHosts(fields).flatMap(({ address, host: written }) => {
    const host = written.toLowerCase().replace(/\.$/, '');
    if (address === hostGateway ? isDnsAlias(host) : isExtraHost(`${host}=0.0.0.0`)) return { address, host };
    fields.warn('extra_hosts', `ignored: ${written} is not a valid host name`);
    return [];
  });
}

/** Every address of every host in `extra_hosts`. */
export function extraHosts(fields: Fields): readonly { readonly host: string; readonly address: string }[] {
  const hosts = fields.fields('extra_hosts');
  return (hosts?.names ?? []).flatMap((host) =>
    (hosts?.texts(host) ?? []).map(({ text }) => ({
      host: host.trim(),
      address: text.trim().replace(/^\[(.*)\]$/, '$1'),
    })),
  );
}

/** The node's address is not known in advance, so names for `host-gateway` are aliases of `host.docker.internal`. */
function gatewayService(services: readonly ComposeService[], conversion: Conversion): readonly Service[] {
  const hosts = services
    .flatMap(({ fields }) => resolvableHosts(fields))
    .flatMap(({ address, host }) => (address === hostGateway && host !== nodeName ? [host] : []));
  if (hosts.length === 0) return [];
  const metadata = metadataOf(conversion, serviceObjectName(`${conversion.stack.slice(0, 48)}-${hostGateway}`));
  const spec = { type: 'ExternalName', externalName: nodeName };
  return [
    withLists({ apiVersion: 'v1', kind: 'Service', metadata, spec }, { [dnsAliasesAnnotation]: [...new Set(hosts)] }),
  ];
}

/** The names that a service gives itself, in lower case. */
export function namesOf(service: ComposeService): readonly string[] {
  const names = [service.name, serviceObjectName(service.name), ...aliasesOf(service).map(({ text }) => text)];
  return names.map((name) => name.toLowerCase()).filter(isDnsAlias);
}

function aliasesOf({ fields }: ComposeService): readonly Name[] {
  const networks = fields.fields('networks');
  const aliases = (networks?.names ?? []).flatMap((name) => networks?.fields(name)?.texts('aliases') ?? []);
  return [...nameIn(fields, 'container_name'), ...nameIn(fields, 'hostname'), ...aliases];
}

function nameIn(fields: Fields, key: string): readonly Name[] {
  const text = fields.text(key) ?? '';
  // A host name with a domain also resolves by its first label.
  const texts = key === 'hostname' ? [text.split('.')[0] ?? '', text] : [text];
  return text === '' ? [] : [...new Set(texts)].map((each) => ({ text: each, at: fields.at(key) }));
}

function nameService(
  name: string,
  service: ComposeService,
  selector: Readonly<Record<string, string>>,
  conversion: Conversion,
): Service {
  const deploy = service.fields.fields('deploy');
  const ports = knownPorts(service);
  const isStable = deploy?.oneOf('endpoint_mode', ['vip', 'dnsrr']) === 'vip';
  if (isStable && ports.length === 0) deploy?.error('endpoint_mode', 'vip requires ports: list them in `expose`');
  const metadata = { ...metadataOf(conversion, name), labels: labelsOf(conversion, service.name) };
  // Replicas may need to find each other before they are ready. DNS gives other clients the ready ones, if there are any.
  const address = isStable ? {} : { clusterIP: 'None', publishNotReadyAddresses: true };
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata,
    spec: { ...address, selector, ...(ports.length > 0 && { ports }) },
  };
}

import { networkModeAnnotation } from '@berth/api/stack';
import { type ComposeService, type Conversion, givenName, isExternal, objectName } from './object-parts.ts';

interface Network {
  /** Its key in the file. */
  readonly key: string;
  /** Its name in Docker. Undefined for the default bridge, which has no DNS. */
  readonly name: string | undefined;
  /** The label of its pods, if other stacks may join it. */
  readonly label: string | undefined;
  readonly isInternal: boolean;
}

/** Stands for Docker's default bridge. No key of a network has a colon. */
const bridgeKey = ':bridge';

export function networksOf({ fields }: ComposeService, { project, stack }: Conversion): readonly Network[] {
  const mode = fields.text('network_mode') ?? '';
  if (mode === 'bridge') return [{ key: bridgeKey, name: undefined, label: undefined, isInternal: false }];
  if (mode !== '' && mode !== 'default') return [];
  const named = fields.fields('networks')?.names ?? [];
  return (named.length === 0 ? ['default'] : named).map((key) => {
    const definition = project.top.fields('networks')?.fields(key);
    if (definition === undefined) return { key, name: `${stack}_${key}`, label: undefined, isInternal: false };
    const external = isExternal(definition);
    // Any pod can carry a label, so a network admits other stacks only if its file says so.
    const isShared = external || Boolean(definition.text('name')) || definition.flag('attachable') === true;
    const name = givenName(external ? key : `${stack}_${key}`, definition);
    const label = isShared ? `network.berth.dev/${objectName(name)}` : undefined;
    return { key, name, label, isInternal: definition.flag('internal') === true };
  });
}

/** The names that Docker gives the service's networks. */
export function networkNames(service: ComposeService, conversion: Conversion): readonly string[] {
  return networksOf(service, conversion).flatMap(({ name }) => name ?? []);
}

export function hasOnlyInternalNetworks(service: ComposeService, conversion: Conversion): boolean {
  const networks = networksOf(service, conversion);
  return networks.length > 0 && networks.every(({ isInternal }) => isInternal);
}

/** The pod labels by which the policies of other stacks recognize the members of shared networks. */
export function networkLabels(service: ComposeService, conversion: Conversion): Readonly<Record<string, string>> {
  return Object.fromEntries(networksOf(service, conversion).flatMap(({ label }) => (label ? [[label, 'true']] : [])));
}

/** The service that `service:NAME` or `container:NAME` refers to. */
export function sharedService(text: string, services: readonly ComposeService[]): ComposeService | undefined {
  const [, kind, name] = /^(service|container):(.+)$/.exec(text) ?? [];
  const isCalled = ({ fields }: ComposeService): boolean =>
    kind === 'container' && fields.text('container_name') === name;
  return services.find((service) => service.name === name) ?? services.find(isCalled);
}

/** The service whose network this one has: itself, or the one that its `network_mode` names. */
export function networkOwner(service: ComposeService, { project }: Conversion): ComposeService {
  const mode = service.fields.text('network_mode') ?? '';
  const all = mode.includes(':') ? [...project.services].map(([name, fields]) => ({ name, fields })) : [];
  return sharedService(mode, all) ?? service;
}

export function lacksNetwork(service: ComposeService, conversion: Conversion): boolean {
  return networkOwner(service, conversion).fields.text('network_mode') === 'none';
}

/** The pod annotation for `network_mode: none`. */
export function networkAnnotations(service: ComposeService, conversion: Conversion): Readonly<Record<string, string>> {
  if (!lacksNetwork(service, conversion)) return {};
  if (conversion.cluster?.lacksNoNetwork)
    service.fields.error('network_mode', 'none needs Berth 0.7.0 on every node; run "berth upgrade" first');
  return { [networkModeAnnotation]: 'none' };
}

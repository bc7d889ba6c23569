import {
  type ApiObject,
  accountedNamespace,
  addressHints,
  addressPoolAnnotation,
  gatewayOfService,
  type LoadBalancerPool,
  noAddressPool,
  portGrantAnnotation,
  type Service,
  type Stored,
} from '@berth/api';
import { type Gateway, gatewayResources, type ListenerSet } from '@berth/api/ingress';
import type { View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { ownGatewayClasses } from '../routes/gateway/gateway-listeners.ts';
import { allowsNamespace } from '../routes/gateway/gateway-references.ts';

export interface AddressWish {
  readonly pool: string | undefined;
  readonly address: string | undefined;
}

/** A Service of type `LoadBalancer`, with the object for which it stands. */
export interface Balancer {
  readonly service: Stored<Service>;
  /** Its name in the record: `NAMESPACE/SERVICE` or `NAMESPACE/gateway/GATEWAY`. */
  readonly holder: string;
  /** The namespace whose grants apply. */
  readonly namespace: string;
  readonly gateway: OwnGateway | undefined;
}

/** A Gateway of the built-in ingress. It keeps its claims while it has no Service, as when its certificate is missing. */
export interface OwnGateway {
  readonly object: Stored<Gateway>;
  /** Those of its listeners and its ListenerSets. */
  readonly ports: ReadonlySet<number>;
  readonly grantedPorts: ReadonlySet<number>;
}

/** By holder. */
export function ownGateways(view: Pick<View, 'of'>): ReadonlyMap<string, OwnGateway> {
  const classes = new Set(ownGatewayClasses(view).map(({ metadata }) => metadata.name));
  const sets = Map.groupBy(
    view.of(gatewayResources.listenerSets).list() as readonly Stored<ListenerSet>[],
    ({ metadata, spec: { parentRef } }) => `${parentRef.namespace ?? metadata.namespace}/${parentRef.name}`,
  );
  const portsOf = (owners: readonly (Gateway | ListenerSet)[]) =>
    new Set(owners.flatMap(({ spec }) => spec.listeners.map(({ port }) => port)));
  const all = view.of(gatewayResources.gateways).list() as readonly Stored<Gateway>[];
  return new Map(
    all
      .filter((object) => classes.has(object.spec.gatewayClassName) && !isDeleting(object))
      .map((object) => {
        const allowed = object.spec.allowedListeners?.namespaces ?? {};
        const own = sets.get(objectKey(object))?.filter((set) => allowsNamespace(view, object, allowed, set)) ?? [];
        const owners = [object, ...own];
        const grantedPorts = portsOf(owners.filter((owner) => !needsPortGrant(owner)));
        return [gatewayHolder(objectKey(object)), { object, ports: portsOf(owners), grantedPorts }];
      }),
  );
}

function gatewayHolder(key: string): string {
  return key.replace('/', '/gateway/');
}

export function balancerOf(service: Stored<Service>, gateways: ReadonlyMap<string, OwnGateway>): Balancer {
  const key = gatewayOfService(service);
  const holder = key === undefined ? objectKey(service) : gatewayHolder(key);
  return { service, holder, namespace: accountedNamespace(service), gateway: gateways.get(holder) };
}

export function needsPortGrant({ metadata }: ApiObject): boolean {
  return metadata.annotations?.[portGrantAnnotation] !== undefined;
}

/** What Berth's own settings on a Service ask for. */
export function serviceWish({ metadata, spec }: Service): AddressWish {
  return { pool: metadata.annotations?.[addressPoolAnnotation], address: spec.loadBalancerIP || undefined };
}

interface CompleteWish extends AddressWish {
  readonly warnings: readonly string[];
  /** The usual addresses would be more public than its annotations ask for. */
  readonly isUnmet: boolean;
}

/** Adds the settings of the Gateway and the annotations of other load balancers. Those of the Service win. */
export function addressWish(
  { gateway, service }: { readonly service?: Service; readonly gateway?: Gateway | undefined },
  pools: readonly LoadBalancerPool[],
): CompleteWish {
  const own = service && serviceWish(service);
  const annotations = {
    ...gateway?.metadata.annotations,
    ...gateway?.spec.infrastructure?.annotations,
    ...service?.metadata.annotations,
  };
  const named = annotations[addressPoolAnnotation];
  const hasRanges = (service?.spec.loadBalancerSourceRanges ?? []).length > 0;
  const hints = addressHints(annotations, pools, {
    isRestricted: hasRanges || (named ?? noAddressPool) !== noAddressPool,
  });
  if (own?.address !== undefined) return { ...own, isUnmet: false, warnings: hints.warnings };
  const address = gateway?.spec.addresses?.find(({ value }) => value)?.value ?? hints.address;
  const pool = named ?? hints.pool;
  return { pool, address, isUnmet: hints.isNarrowing && (pool ?? address) === undefined, warnings: hints.warnings };
}

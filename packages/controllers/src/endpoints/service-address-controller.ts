import { formatTime, type IPAddress, resources, type ServiceCIDR, type ServiceSpec, type Stored } from '@berth/api';
import type { AnyObject, Controller, NewObject, Plan, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import type { ControllerSettings } from '../settings.ts';

const { ipAddresses, serviceCidrs, services } = resources;

const rangeName = 'kubernetes';
const rangeKey = 'range';
const managedBy = 'ipaddress.kubernetes.io/managed-by';
const manager = 'ipallocator.k8s.io';

/**
 * Publishes the initial service range as the ServiceCIDR `kubernetes`, and each cluster IP as an IPAddress that is
 * deleted with its Service. Addresses are allocated when the Service is written, not here.
 */
export function serviceAddressController({ serviceCidr }: Pick<ControllerSettings, 'serviceCidr'>): Controller {
  return {
    name: 'service-address',
    initialKeys: [rangeKey],
    watches: [
      { resource: serviceCidrs.resource, keys: ({ metadata }) => (metadata.name === rangeName ? [rangeKey] : []) },
      {
        resource: services.resource,
        keys: (service) => [`service ${objectKey(service)}`, ...addressesOf(service).map((ip) => `address ${ip}`)],
      },
      { resource: ipAddresses.resource, keys: (address) => keysOfAddress(address) },
    ],
    reconcile(view, key, { wallMs }): Plan {
      if (key === rangeKey) return { writes: rangeWrites(view, serviceCidr, wallMs) };
      const [subject, name = ''] = key.split(' ');
      return { writes: subject === 'service' ? missingAddresses(view, name) : staleAddress(view, name) };
    },
  };
}

function addressesOf(service: AnyObject | undefined): readonly string[] {
  const { clusterIP, clusterIPs, type } = (service as { readonly spec?: ServiceSpec } | undefined)?.spec ?? {};
  if (type === 'ExternalName') return [];
  return (clusterIPs ?? [clusterIP]).filter((ip) => ip !== undefined && ip !== '' && ip !== 'None') as string[];
}

/** Includes the Service's key, so that a deleted IPAddress is created again. */
function keysOfAddress(address: AnyObject): readonly string[] {
  const holder = holderOf(address as Stored<IPAddress>);
  const own = `address ${address.metadata.name}`;
  return holder === undefined ? [own] : [own, `service ${holder}`];
}

/** The service that an address is for. */
function holderOf({ spec: { parentRef } }: Stored<IPAddress>): string | undefined {
  const { group = '', name, namespace, resource } = parentRef;
  return group === '' && resource === services.plural ? `${namespace}/${name}` : undefined;
}

function rangeWrites(view: View, cidr: string, wallMs: number): readonly Write[] {
  const range = view.of(serviceCidrs).get(rangeName);
  if (range === undefined) {
    const object: NewObject & Pick<ServiceCIDR, 'spec'> = {
      apiVersion: serviceCidrs.apiVersion,
      kind: serviceCidrs.kind,
      metadata: { name: rangeName },
      spec: { cidrs: [cidr] },
    };
    return [{ kind: 'create', resource: serviceCidrs.resource, object }];
  }
  if (range.status?.conditions?.some(({ type }) => type === 'Ready') === true) return [];
  const ready = {
    type: 'Ready',
    status: 'True',
    lastTransitionTime: formatTime(wallMs),
    reason: 'InUse',
    message: 'Services are allocated addresses from this range',
  };
  const object: Stored<ServiceCIDR> = { ...range, status: { conditions: [ready] } };
  return [{ kind: 'updateStatus', resource: serviceCidrs.resource, object }];
}

function missingAddresses(view: View, key: string): readonly Write[] {
  const service = view.of(services).get(key);
  if (service === undefined) return [];
  const { name, namespace = '' } = service.metadata;
  const known = view.of(ipAddresses);
  return addressesOf(service)
    .filter((ip) => known.get(ip) === undefined)
    .map((ip) => {
      const labels = { 'ipaddress.kubernetes.io/ip-family': ip.includes(':') ? 'IPv6' : 'IPv4', [managedBy]: manager };
      const object: NewObject & Pick<IPAddress, 'spec'> = {
        apiVersion: ipAddresses.apiVersion,
        kind: ipAddresses.kind,
        metadata: { name: ip, labels },
        spec: { parentRef: { resource: services.plural, namespace, name } },
      };
      return { kind: 'create', resource: ipAddresses.resource, object };
    });
}

/** Deletes an IPAddress that its Service no longer uses. Objects with a different manager are left alone. */
function staleAddress(view: View, ip: string): readonly Write[] {
  const address = view.of(ipAddresses).get(ip);
  if (address === undefined || address.metadata.labels?.[managedBy] !== manager) return [];
  const holder = holderOf(address);
  const isHeld = holder !== undefined && addressesOf(view.of(services).get(holder)).includes(ip);
  if (isHeld) return [];
  return [{ kind: 'delete', resource: ipAddresses.resource, key: ip, uid: address.metadata.uid }];
}

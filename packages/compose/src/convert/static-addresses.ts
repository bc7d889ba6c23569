import { isIpv4 } from '@berth/api';
import { isStaticAddress, stackListLengthMax } from '@berth/api/stack';
import type { ComposeService, Conversion } from './object-parts.ts';

/** The `ipv4_address`es of each service. The nodes translate them for the pods of the stack. */
export function staticAddresses(
  services: readonly ComposeService[],
  { cluster }: Conversion,
): ReadonlyMap<ComposeService, readonly string[]> {
  const owners = new Map<string, ComposeService>();
  const addressesOf = (service: ComposeService): string[] =>
    [...owners].flatMap(([address, owner]) => (owner === service ? address : []));
  const refusal = (address: string, service: ComposeService): string | undefined => {
    const owner = owners.get(address) ?? service;
    if (!isIpv4(address)) return `expected an IPv4 address such as 172.20.0.10, got ${JSON.stringify(address)}`;
    if (!isStaticAddress(address)) return `expected a unicast address outside 127.0.0.0/8, got ${address}`;
    if (owner !== service) return `${address} is already the address of ${owner.name}`;
    if (addressesOf(service).length >= stackListLengthMax)
      return `a service can have at most ${stackListLengthMax} static addresses`;
    const rejection = cluster?.rejectedAddresses?.get(address);
    return rejection && `${rejection}, or it would hide a gateway, name server or peer; choose another subnet`;
  };
  for (const service of services) {
    const networks = service.fields.fields('networks');
    for (const network of (networks?.names ?? []).map((name) => networks?.fields(name))) {
      const address = network?.text('ipv4_address') ?? '';
      if (network === undefined || address === '') continue;
      const error = refusal(address, service);
      if (error === undefined) owners.set(address, service);
      else network.error('ipv4_address', error);
    }
  }
  return new Map(services.map((service) => [service, addressesOf(service)]));
}

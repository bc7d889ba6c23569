import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkEndpointAddress } from '../../text/endpoint-address.ts';
import { checkIpAddress, isIpAddress, isIpv4, isIpv6 } from '../../text/ip-address.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import type { EndpointSlice } from './endpoint-slice.ts';

export function checkEndpointSlice(
  { endpoints = [], ports = [], addressType }: EndpointSlice,
  errors: FieldErrorList,
): void {
  endpoints.forEach(({ addresses = [] }, index) => {
    addresses.forEach((address, addressIndex) => {
      const error = addressError(addressType, address);
      if (error !== undefined) errors.invalid(`endpoints[${index}].addresses[${addressIndex}]`, address, error);
    });
  });
  const names = new Set<string>();
  ports.forEach(({ name = '' }, index) => {
    if (names.has(name)) errors.duplicate(`ports[${index}].name`, name);
    names.add(name);
  });
}

function addressError(addressType: string, address: string): string | undefined {
  if (addressType.startsWith('IPv') && !isIpAddress(address)) return checkIpAddress(address);
  switch (addressType) {
    case 'IPv4':
      return isIpv4(address) ? checkEndpointAddress(address) : 'must be an IPv4 address';
    case 'IPv6':
      return isIpv6(address) ? checkEndpointAddress(address) : 'must be an IPv6 address';
    case 'FQDN':
      return checkDnsSubdomain(address);
    default:
      return undefined;
  }
}

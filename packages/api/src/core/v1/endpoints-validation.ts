import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkEndpointAddress } from '../../text/endpoint-address.ts';
import type { EndpointSubset } from './endpoints.ts';

export function checkEndpointSubset(subset: EndpointSubset, errors: FieldErrorList): void {
  const { addresses = [], notReadyAddresses = [], ports = [] } = subset;
  if (addresses.length === 0 && notReadyAddresses.length === 0) {
    errors.required('', 'must specify `addresses` or `notReadyAddresses`');
  }
  for (const [field, list] of Object.entries({ addresses, notReadyAddresses })) {
    list.forEach(({ ip }, index) => {
      const error = ip === undefined || ip === '' ? undefined : checkEndpointAddress(ip);
      if (error !== undefined) errors.invalid(`${field}[${index}].ip`, ip, error);
    });
  }
  if (ports.length < 2) return;
  ports.forEach(({ name }, index) => {
    if (name === undefined) errors.required(`ports[${index}].name`);
  });
}

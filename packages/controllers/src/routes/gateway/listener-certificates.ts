import type { HostPattern } from '@berth/api';
import type { GatewayListener, GatewayReference } from '@berth/api/ingress';
import type { AnyObject } from '../../controller.ts';
import { everyHost, intersection } from '../inputs/host-patterns.ts';
import { keyPairIn } from '../inputs/key-pair.ts';
import {
  addCertificate,
  certificatePrefix,
  type Fault,
  servedSecret,
  type TableDraft,
} from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { isCoreKind, permittedKey } from './gateway-references.ts';

/** For all certificates of a listener after the first. A certificate beyond the limit is not used. */
export const furtherNamesMax = 100;
const hostPattern = /^(?:\*\.)?[a-z0-9-]+(?:\.[a-z0-9-]+)*$/;

export interface FurtherCertificates {
  /** The keys of the certificates for each name that one of them has. Other names get the first certificate. */
  readonly byName: ReadonlyMap<HostPattern, readonly string[]>;
  /** Why one is not used. */
  readonly fault: Fault | undefined;
}

export function referencedCertificate(
  view: StepView,
  table: TableDraft,
  owner: AnyObject,
  reference: GatewayReference | undefined,
): string | Fault {
  if (reference === undefined || !isCoreKind(reference, 'Secret'))
    return { reason: 'InvalidCertificateRef', message: 'tls.certificateRefs must name a Secret' };
  const key = permittedKey(view, owner, 'Secret', reference);
  return typeof key === 'string' ? addCertificate(view, table, key) : key;
}

function namesOf(view: StepView, key: string): ReadonlySet<string> {
  const secret = servedSecret(view, key.slice(certificatePrefix.length));
  const pair = secret && keyPairIn(view, secret);
  return typeof pair === 'object' ? pair.names : new Set();
}

/** Decides for which names the certificates of a listener after the first one are used. */
export function furtherCertificates(
  view: StepView,
  table: TableDraft,
  { owner, spec }: { readonly owner: AnyObject; readonly spec: GatewayListener },
  first: string,
): FurtherCertificates {
  const byName = new Map<HostPattern, readonly string[]>();
  const { hostname = everyHost, protocol, tls } = spec;
  const hostsOf = (key: string) => {
    const names = [
      ...namesOf(view, key)
        .values()
        .take(furtherNamesMax + 1),
    ].filter((name) => hostPattern.test(name));
    return names.length === 0 ? [] : intersection(hostname, names);
  };
  let count = 0;
  const add = (reference: GatewayReference): Fault | string | undefined => {
    if (protocol !== 'HTTPS') return 'a TLS listener has one certificate; add a listener for each hostname';
    const key = referencedCertificate(view, table, owner, reference);
    if (typeof key !== 'string') return key;
    count += namesOf(view, key).size;
    if (count > furtherNamesMax)
      return `the certificates after the first have more than ${furtherNamesMax} names; add a listener`;
    const [hosts, ofFirst] = [hostsOf(key), hostsOf(first)];
    for (const host of hosts)
      byName.set(host, [...new Set(byName.get(host) ?? (ofFirst.includes(host) ? [first] : [])).add(key)]);
    return hosts.length > 0 ? undefined : `it has no name that matches the hostname ${hostname}; remove it`;
  };
  const [fault] = (tls?.certificateRefs ?? []).slice(1).flatMap((reference, at) => {
    const found = add(reference);
    if (found === undefined) return [];
    const { message, reason } = typeof found === 'string' ? { reason: 'InvalidCertificateRef', message: found } : found;
    return { reason, message: `tls.certificateRefs[${at + 1}] is not used: ${message}` };
  });
  return { byName, fault };
}

import { checkCidr, checkIpAddress, isIpAddress, withoutLeadingZeros } from '../text/ip-address.ts';
import {
  checkDnsLabel,
  checkDnsSubdomain,
  checkDomainPrefixedPath,
  checkDriverName,
  checkEnvironmentName,
  checkLabelValue,
  checkPathSegment,
  checkPortName,
  checkQualifiedName,
} from '../text/name-format.ts';
import { checkNoBacksteps } from '../text/relative-path.ts';
import { checkSignalName } from '../text/signal-name.ts';
import type { TextFormat } from './value-type.ts';

const addressSpelling = {
  canonical: withoutLeadingZeros,
  warning(text: string): string | undefined {
    const plain = withoutLeadingZeros(text);
    if (plain !== text) return `"${text}" has leading zeros, which Kubernetes rejects; it is stored as "${plain}"`;
    return /^::ffff:[\d./]+\.[\d/]+$/i.test(text.slice(0, 50))
      ? `"${text}" is an IPv4-mapped address, which Kubernetes rejects; use the IPv4 form`
      : undefined;
  },
};

/** String formats for field definitions. */
export const dnsLabel: TextFormat = { name: 'RFC 1123 label', check: checkDnsLabel };
export const dnsSubdomain: TextFormat = { name: 'RFC 1123 subdomain', check: checkDnsSubdomain };
export const qualifiedName: TextFormat = { name: 'qualified name', check: checkQualifiedName };
export const labelValue: TextFormat = { name: 'label value', check: checkLabelValue };
export const portName: TextFormat = { name: 'IANA service name', check: checkPortName };
export const environmentName: TextFormat = { name: 'environment variable name', check: checkEnvironmentName };
export const ipAddress: TextFormat = { name: 'IP address', check: checkIpAddress, ...addressSpelling };
export const cidr: TextFormat = { name: 'CIDR', check: checkCidr, ...addressSpelling };
export const signalName: TextFormat = { name: 'signal name', check: checkSignalName };

export const pathSegment: TextFormat = { name: 'path segment', check: checkPathSegment };
export const domainPrefixedPath: TextFormat = { name: 'domain-prefixed path', check: checkDomainPrefixedPath };
export const driverName: TextFormat = { name: 'CSI driver name', check: checkDriverName };
/** An address or network whose syntax a rule of its message checks. */
export const addressText: TextFormat = { name: 'address', check: () => undefined, ...addressSpelling };

export const hostName: TextFormat = {
  name: 'host name',
  check: (name) => (isIpAddress(name) ? 'must be a DNS name, not an IP address' : checkDnsSubdomain(name)),
};

export const pathWithoutBacksteps: TextFormat = { name: 'path', check: checkNoBacksteps };
export const absolutePath: TextFormat = {
  name: 'absolute path',
  check: (path) => (path.startsWith('/') ? undefined : 'must be an absolute path'),
};

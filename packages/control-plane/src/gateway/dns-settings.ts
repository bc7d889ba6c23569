import { isIP, isIPv4, isIPv6 } from 'node:net';
import { type ConfigMap, FieldErrorList } from '@berth/api';
import { isInZone } from '@berth/api/ingress';
import type { agentV1 } from '@berth/wire';

/** Namespace and name of the DNS Service, and of the ConfigMap that configures the name servers of the nodes. */
export const clusterDnsKey = 'kube-system/kube-dns';

const serversMax = 8;
const domainName = /^(?=.{1,253}$)[a-z0-9_]([-a-z0-9_]*[a-z0-9_])?(\.[a-z0-9_]([-a-z0-9_]*[a-z0-9_])?)*$/;

/**
 * Reads the keys `stubDomains` and `upstreamNameservers` of the ConfigMap, which have the format of kube-dns. An entry that is not valid is left
 * out and added to `faults`: a ConfigMap stored by an earlier release was not checked.
 */
export function dnsSettings(
  { data = {} }: Pick<ConfigMap, 'data'>,
  errors: FieldErrorList = new FieldErrorList(),
  clusterDomain?: string,
): agentV1.DnsSettings {
  const { stubDomains: stubText = '', upstreamNameservers: upstreamText = '' } = data;
  const upstreamServers = upstreamText.trim() === '' ? [] : serverList(parseJson(upstreamText), upstreamField, errors);
  const stubs = stubText.trim() === '' ? {} : parseJson(stubText);
  if (typeof stubs !== 'object' || stubs === null || Array.isArray(stubs)) {
    errors.invalid(stubField, stubText, 'must be a JSON object such as {"corp.example": ["192.0.2.53"]}');
    return { stubDomains: [], upstreamServers };
  }
  const stubDomains = Object.entries(stubs).flatMap(([name, value]) => {
    const domain = name.toLowerCase().replace(/\.$/, '');
    const servers = serverList(value, stubField, errors);
    if (!domainName.test(domain)) errors.invalid(stubField, name, 'must be a domain name such as corp.example');
    else if (clusterDomain !== undefined && isInZone(clusterDomain, domain))
      errors.invalid(stubField, domain, `must be outside the cluster domain ${clusterDomain}`);
    else if (servers.length > 0) return [{ domain, servers }];
    else if (Array.isArray(value) && value.length === 0)
      errors.invalid(stubField, name, 'must have at least one server');
    return [];
  });
  return { stubDomains, upstreamServers };
}

const stubField = 'data[stubDomains]';
const upstreamField = 'data[upstreamNameservers]';

function serverList(value: unknown, field: string, errors: FieldErrorList): string[] {
  if (!Array.isArray(value) || value.length > serversMax) {
    errors.invalid(field, value, `must be a JSON list of at most ${serversMax} servers, such as ["192.0.2.53"]`);
    return [];
  }
  return value.filter((server: unknown) => {
    if (typeof server === 'string' && isNameServer(server)) return true;
    errors.invalid(field, server, 'must be an IP address with an optional port, such as 192.0.2.53 or 192.0.2.53:5353');
    return false;
  });
}

function isNameServer(text: string): boolean {
  const [, ipv6 = '', ipv4 = '', port] = /^(?:\[(.+)\]|([^:]+)):(\d{1,5})$/.exec(text) ?? [];
  if (port === undefined) return isIP(text) !== 0;
  return (isIPv6(ipv6) || isIPv4(ipv4)) && Number(port) >= 1 && Number(port) <= 65_535;
}

/** Text that is not JSON is returned as it is, for the error message. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

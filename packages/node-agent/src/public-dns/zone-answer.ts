import { isInZone, isReservedName, type PublicHost, type PublicZone, publicDnsTtlSeconds } from '@berth/api/ingress';
import type { Answer } from 'dns-packet';
import { chooseAddresses, familyOf, type ProxyWish, type SiteConditions } from './proxy-choice.ts';
import { parentsOf, type ZoneIndex } from './zone-index.ts';

const ttlSeconds = publicDnsTtlSeconds;
/** While a site is down, a resolver that has forgotten the name servers needs much longer for a lookup. */
const nameServerTtlSeconds = 3_600;
/** Further addresses are left out, so that an answer fits into one datagram. */
const addressesMax = 24;

export interface Question {
  /** In lower case, without the final dot. */
  readonly name: string;
  readonly type: 'A' | 'AAAA' | 'NS' | 'SOA' | 'TXT' | 'other';
}

export interface ZoneAnswer {
  readonly code: 'NOERROR' | 'NXDOMAIN' | 'SERVFAIL' | 'REFUSED';
  readonly answers?: Answer[];
  readonly authorities?: Answer[];
}

interface Lookup extends Question {
  readonly index: ZoneIndex;
  readonly zone: PublicZone;
  readonly conditions: SiteConditions;
}

/** Without contact, the zone may be outdated. SERVFAIL then makes the resolver ask another site. */
export function answerQuestion(index: ZoneIndex, conditions: SiteConditions, question: Question): ZoneAnswer {
  const [{ zone }, { name, type }] = [index, question];
  if (zone === undefined || !isInZone(zone.name, name)) return { code: 'REFUSED' };
  const found = (answers: Answer[], ttl: number): ZoneAnswer =>
    answers.length > 0 ? { code: 'NOERROR', answers } : { code: 'NOERROR', authorities: [soaOf(zone, ttl)] };
  if (name.startsWith('_acme-challenge.') || name.endsWith(`._acme-challenge.${zone.name}`)) {
    if (!conditions.hasContact) return { code: 'SERVFAIL' };
    // The next order uses the same name at once, so nothing about it may be cached.
    const values = type === 'TXT' ? (index.challenges.get(name) ?? []) : [];
    return found(
      values.map((data) => ({ name, type: 'TXT', ttl: 0, data })),
      0,
    );
  }
  const records = recordsOf({ name, type, index, zone, conditions });
  if (records !== undefined || index.leadsToEntry(name)) return found(records ?? [], ttlSeconds);
  return conditions.hasContact ? { code: 'NXDOMAIN', authorities: [soaOf(zone, ttlSeconds)] } : { code: 'SERVFAIL' };
}

/** Undefined if no entry has the name. */
function recordsOf(lookup: Lookup): Answer[] | undefined {
  const { index, name, type, zone } = lookup;
  if (name === zone.name && type === 'SOA') return [soaOf(zone, ttlSeconds)];
  if (name === zone.name && type === 'NS')
    return serverNames(zone).map((data) => ({ name, type, ttl: nameServerTtlSeconds, data }));
  if (name === `sites.${zone.name}` || index.sites.has(name))
    return proxyRecords(lookup, { site: index.sites.get(name) });
  if (isReservedName(zone.name, name)) {
    const addresses = zone.nameServers.flatMap((server) => (server.name === name ? server.addresses : []));
    return addresses.length > 0 || name === `ns.${zone.name}`
      ? addressRecords(lookup, addresses, nameServerTtlSeconds)
      : undefined;
  }
  // Unlike in a zone file, a deeper name hides no wildcard, because it may belong to another namespace.
  let host = index.hosts.get(name);
  if (host === undefined) for (const parent of parentsOf(name)) host ??= index.hosts.get(`*.${parent}`);
  return host && hostRecords(lookup, host);
}

function hostRecords(lookup: Lookup, { routes }: PublicHost): Answer[] {
  const { conditions, zone } = lookup;
  for (const { isInternal, services, target: key } of routes) {
    const target = zone.targets[key];
    if (target === undefined || (isInternal && !zone.isPrivate)) continue;
    if (target !== 'proxies') return addressRecords(lookup, [target.address], ttlSeconds);
    const avoidsOwnSite = services.length > 0 && services.every((service) => conditions.lostServices.has(service));
    return proxyRecords(lookup, { avoidsOwnSite });
  }
  return [];
}

function proxyRecords(lookup: Lookup, wish: Omit<ProxyWish, 'family'>): Answer[] {
  const { conditions, type: family, zone } = lookup;
  if (family !== 'A' && family !== 'AAAA') return [];
  return addressRecords(lookup, chooseAddresses(zone.proxies, conditions, { family, ...wish }), ttlSeconds);
}

function addressRecords({ name, type }: Question, addresses: readonly string[], ttl: number): Answer[] {
  return addresses
    .filter((data) => familyOf(data) === type)
    .slice(0, addressesMax)
    .map((data) => ({ name, type: familyOf(data), ttl, data }));
}

function serverNames({ nameServers }: PublicZone): readonly string[] {
  return [...new Set(nameServers.filter(({ addresses }) => addresses.length > 0).map(({ name }) => name))];
}

/** The zone has no transfers, so the serial number and the times for secondary servers have no effect. */
function soaOf(zone: PublicZone, ttl: number): Answer {
  const [{ name }, [mname = zone.name]] = [zone, serverNames(zone)];
  const times = { refresh: 3_600, retry: 600, expire: 1_209_600, minimum: ttl };
  return { name, type: 'SOA', ttl, data: { mname, rname: `hostmaster.${name}`, serial: 1, ...times } };
}

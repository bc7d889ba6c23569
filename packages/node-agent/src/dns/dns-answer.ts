import type { Answer, Question } from 'dns-packet';
import type { ClusterZone, ZoneEntry } from './cluster-zone.ts';
import { containerNameAt, type DockerClient, findAsReplica, searchName } from './docker-names.ts';

/** In seconds. Short, because endpoints change. */
const ttl = 5;

export type DnsAnswer =
  | {
      readonly kind: 'own';
      readonly rcode: DnsRcode;
      readonly answers: readonly Answer[];
      readonly authorities: readonly Answer[];
    }
  /** Not a name of the cluster. */
  | { readonly kind: 'ask-others' }
  /** A cluster name that is a CNAME for the external `target`. `answers` begins with that CNAME record. */
  | { readonly kind: 'follow'; readonly answers: readonly Answer[]; readonly target: string };

/** As dns-packet writes them into the flags. */
export const dnsRcode = { noError: 0, serverFailure: 2, noSuchName: 3, notImplemented: 4, refused: 5 } as const;
type DnsRcode = (typeof dnsRcode)[keyof typeof dnsRcode];

/**
 * `shuffle` spreads clients that take the first address over all of them. `client` is the client's address, unless it
 * resolves names as in Docker.
 */
export function dnsAnswer(
  zone: ClusterZone,
  question: Question,
  shuffle: <T>(items: readonly T[]) => readonly T[],
  client: string | DockerClient = '',
): DnsAnswer {
  const asked = withTrailingDot(question.name.toLowerCase());
  const docker = typeof client === 'string' ? undefined : client;
  // A replica binds to the first address of its own name.
  const order = <T>(items: readonly T[]): readonly T[] =>
    docker === undefined ? shuffle(items) : withFirst(shuffle(items), docker.address);
  if (question.type === 'PTR') return reverseAnswer(zone, question, asked, docker);
  if (!zone.owns(asked)) return searchedAnswer(zone, question, docker && searchName(zone, asked, docker), order);
  const { name } = question;
  if (asked === `dns-version.${zone.domain}`) return versionAnswer(zone, question);
  const entry = typeof client === 'string' ? zone.find(asked, client) : findAsReplica(zone, asked, client);
  if (entry === undefined) return noRecords(zone, dnsRcode.noSuchName);
  if (entry.alias !== undefined) return aliasAnswer(zone, question, entry.alias, shuffle);
  const answers = recordsOf(entry, question.type, name, order);
  return answers.length === 0 ? noRecords(zone, dnsRcode.noError) : own(answers);
}

function withFirst<T>(items: readonly T[], first: unknown): readonly T[] {
  return items.toSorted((left, right) => Number(right === first) - Number(left === first));
}

/** As in Docker, other types are forwarded: a mail server's host name may have TXT records in public DNS. */
const searchedTypes: ReadonlySet<string> = new Set(['A', 'AAAA', 'MX']);

function searchedAnswer(
  zone: ClusterZone,
  question: Question,
  entry: ZoneEntry | undefined,
  shuffle: <T>(items: readonly T[]) => readonly T[],
): DnsAnswer {
  if (entry === undefined) return { kind: 'ask-others' };
  if (entry.alias !== undefined) return aliasAnswer(zone, question, entry.alias, shuffle);
  const answers = recordsOf(entry, question.type, question.name, shuffle);
  return answers.length > 0 || searchedTypes.has(question.type) ? own(answers) : { kind: 'ask-others' };
}

function recordsOf(
  entry: ZoneEntry,
  type: Question['type'],
  name: string,
  shuffle: <T>(items: readonly T[]) => readonly T[],
): readonly Answer[] {
  if (type === 'A') return shuffle(entry.addresses).map((data) => ({ type: 'A', name, ttl, data }));
  if (type !== 'SRV') return [];
  const weight = Math.max(1, Math.floor(100 / Math.max(1, entry.services.length)));
  return entry.services.map(({ port, target }) => {
    return { type: 'SRV', name, ttl, data: { priority: 0, weight, port, target: withoutTrailingDot(target) } };
  });
}

function aliasAnswer(
  zone: ClusterZone,
  question: Question,
  alias: string,
  shuffle: <T>(items: readonly T[]) => readonly T[],
): DnsAnswer {
  const link: Answer = { type: 'CNAME', name: question.name, ttl, data: withoutTrailingDot(alias) };
  if (question.type === 'CNAME') return own([link]);
  if (!zone.owns(alias)) return { kind: 'follow', answers: [link], target: alias };
  // Follow one CNAME within the cluster. Kubernetes does not guarantee chains of aliases.
  const target = zone.find(alias);
  return own([
    link,
    ...(target === undefined ? [] : recordsOf(target, question.type, withoutTrailingDot(alias), shuffle)),
  ]);
}

function reverseAnswer(zone: ClusterZone, question: Question, asked: string, docker?: DockerClient): DnsAnswer {
  const address = /^(\d+)\.(\d+)\.(\d+)\.(\d+)\.in-addr\.arpa\.$/.exec(asked)?.slice(1).reverse().join('.');
  const name =
    address === undefined ? undefined : ((docker && containerNameAt(zone, address, docker)) ?? zone.nameOf(address));
  if (name !== undefined) return own([{ type: 'PTR', name: question.name, ttl, data: withoutTrailingDot(name) }]);
  return zone.owns(asked) ? noRecords(zone, dnsRcode.noSuchName) : { kind: 'ask-others' };
}

function versionAnswer(zone: ClusterZone, { type, name }: Question): DnsAnswer {
  return type === 'TXT' ? own([{ type: 'TXT', name, ttl, data: '1.1.0' }]) : noRecords(zone, dnsRcode.noError);
}

function own(answers: readonly Answer[]): DnsAnswer {
  return { kind: 'own', rcode: dnsRcode.noError, answers, authorities: [] };
}

/** Includes the SOA record, so that resolvers cache the negative answer briefly (RFC 2308). */
function noRecords(zone: ClusterZone, rcode: DnsRcode): DnsAnswer {
  const domain = withoutTrailingDot(zone.domain);
  const authority: Answer = {
    type: 'SOA',
    name: domain,
    ttl,
    data: {
      mname: `ns.dns.${domain}`,
      rname: `hostmaster.${domain}`,
      serial: 1,
      refresh: 7200,
      retry: 1800,
      expire: 86_400,
      minimum: ttl,
    },
  };
  return { kind: 'own', rcode, answers: [], authorities: [authority] };
}

function withTrailingDot(name: string): string {
  return name.endsWith('.') ? name : `${name}.`;
}

/** dns-packet writes names without the trailing dot. */
function withoutTrailingDot(name: string): string {
  return name.replace(/\.$/, '');
}

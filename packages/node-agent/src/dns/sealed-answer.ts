import type { Answer, Question } from 'dns-packet';
import type { SealedClient } from '../seal/placeholder-addresses.ts';
import type { ClusterZone } from './cluster-zone.ts';
import { type DnsAnswer, dnsAnswer, dnsRcode } from './dns-answer.ts';
import type { DockerClient } from './docker-names.ts';

/** In seconds. */
const ttl = 5;

/**
 * Like `dnsAnswer`, from the client's own namespace only, and without asking another server. An outside name gets a
 * placeholder, because NXDOMAIN would hide the port that the pod wants, and stop nginx from starting.
 */
export function sealedAnswer(
  cluster: ClusterZone,
  question: Question,
  shuffle: <T>(items: readonly T[]) => readonly T[],
  client: string | DockerClient,
  sealed: SealedClient,
): Extract<DnsAnswer, { kind: 'own' }> {
  const zone = cluster.within(sealed.namespace);
  const answer = dnsAnswer(zone, question, shuffle, client);
  const outside = (name: string, links: readonly Answer[] = []) => {
    const plain = name.replace(/\.$/, '');
    const exists = question.type !== 'PTR' && !/(?:^|\.)localhost$/i.test(plain);
    const answers: readonly Answer[] =
      exists && question.type === 'A'
        ? [...links, { type: 'A', name: plain, ttl, data: sealed.placeholderFor(plain.toLowerCase()) }]
        : links;
    return { kind: 'own', rcode: exists ? dnsRcode.noError : dnsRcode.noSuchName, answers, authorities: [] } as const;
  };
  if (answer.kind === 'ask-others') return outside(question.name);
  if (answer.kind === 'follow') return outside(answer.target, answer.answers);
  // Other pods try each outside name below the cluster's domain first, and must not find it there.
  const isOwn = `${question.name.toLowerCase()}.`.endsWith(`.${sealed.namespace}.svc.${zone.domain}`);
  return answer.rcode === dnsRcode.noSuchName && typeof client !== 'string' && !isOwn ? outside(question.name) : answer;
}

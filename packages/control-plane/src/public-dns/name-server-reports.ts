import { resources } from '@berth/api';
import { clusterSubject, type HealthProblem, healthProblem } from '@berth/api/health';
import { isNameServer, publicDnsLabel, publicDnsSection, zoneServers } from '@berth/api/ingress';
import { publicAddressAnnotation } from '@berth/api/overlay';
import { dnsZone, nodesForClients } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import type { NodeReports } from '../sections/node-reports.ts';

export interface NameServerSources {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly reports: Pick<NodeReports, 'get'>;
}

interface NameServerState {
  readonly node: string;
  /** Undefined if it does not listen, or has not reported. */
  readonly challenges: readonly unknown[] | undefined;
  readonly problem: string | undefined;
}

const problemLengthMax = 500;

/** The name servers whose nodes are ready. The others respond to challenges with SERVFAIL, if at all. */
export function readyNameServers({ cache, reports }: NameServerSources): readonly NameServerState[] {
  return cache
    .of(resources.nodes)
    .list()
    .filter(
      (node) =>
        isNameServer(node) &&
        node.status?.conditions?.some(({ status, type }) => type === 'Ready' && status === 'True'),
    )
    .map(({ metadata: { name: node } }) => {
      const { challenges, problem } = reports.get(publicDnsSection, node)?.report ?? {};
      return {
        node,
        challenges: Array.isArray(challenges) ? challenges : undefined,
        problem: typeof problem === 'string' ? problem.slice(0, problemLengthMax) : undefined,
      };
    });
}

export function publicDnsProblems(sources: NameServerSources): readonly HealthProblem[] {
  const zone = dnsZone(sources.cache);
  if (zone === undefined) return [];
  const { nameServers } = zoneServers(zone, nodesForClients(sources.cache));
  const unlabelled = `no node answers for the zone ${zone}; give nodes the label ${publicDnsLabel}=true`;
  if (nameServers.length === 0) return [healthProblem('PublicDnsDegraded', clusterSubject, unlabelled)];
  const about = (name: string, message: string) => healthProblem('PublicDnsDegraded', { kind: 'Node', name }, message);
  const silent = 'its name server has not reported yet';
  const hidden = `its name server has no public address, unlike the others; set the annotation ${publicAddressAnnotation}`;
  return [
    ...nameServers.filter(({ addresses }) => addresses.length === 0).map(({ node }) => about(node, hidden)),
    ...readyNameServers(sources)
      .filter(({ challenges, problem }) => problem !== undefined || challenges === undefined)
      .map(({ node, problem = silent }) => about(node, problem)),
  ];
}

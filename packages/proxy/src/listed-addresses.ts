import { cidrContains, cidrOf, isIpv4, type ProxyClusterAddresses, parseIpv4 } from '@berth/api';
import type { ConfigWriter } from './config-writer.ts';
import { inRanges } from './filter-context.ts';

/** Refuses the known addresses of the cluster, also where a label would be lost or a node has no packet rules. */
export class ListedAddresses {
  readonly #out: ConfigWriter;
  readonly #cluster: ProxyClusterAddresses;
  #isInside: string | undefined;
  readonly #entrances = new Map<number, string>();

  constructor(out: ConfigWriter, cluster: ProxyClusterAddresses) {
    this.#out = out;
    this.#cluster = cluster;
  }

  /** Whether the host is a refused address. An authentication request may use the `entrancePort` of a proxy. */
  refuses(host: string, entrancePort = 0): boolean {
    return isIpv4(host) && contains(this.#cluster.ranges, host) && !contains(this.#entrancesAt(entrancePort), host);
  }

  /** The same as a condition on the resolved address. */
  condition(entrancePort = 0): string {
    const isIn = (ranges: readonly string[]) => inRanges(this.#out, 'var(txn.address)', ranges);
    const isEntrance = this.#entrances.get(entrancePort) ?? isIn(this.#entrancesAt(entrancePort));
    this.#entrances.set(entrancePort, isEntrance);
    this.#isInside ??= isIn(this.#cluster.ranges);
    return `${this.#isInside} !${isEntrance}`;
  }

  #entrancesAt(port: number): readonly string[] {
    return this.#cluster.entrances.flatMap(({ addresses, ports }) => (ports.includes(port) ? addresses : []));
  }
}

function contains(ranges: readonly string[], ip: string): boolean {
  const wanted = parseIpv4(ip);
  return ranges.some((range) => {
    const [base = '', prefix = '32'] = range.split('/');
    return isIpv4(base) && cidrContains(cidrOf(parseIpv4(base), Number(prefix)), wanted);
  });
}

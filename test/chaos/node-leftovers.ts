import type { Pod } from '@berth/api';
import { isActive } from '../system/support/pod-status.ts';
import type { ChaosHost } from './chaos-host.ts';

const uid = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/;
const address = /\b\d+\.\d+\.\d+\.\d+\b/g;

/**
 * Finds resources on a host that belong to none of its pods: Docker networks, veth interfaces, mounts, addresses in
 * rules, and duplicate rules.
 */
export async function nodeLeftovers(
  node: ChaosHost,
  own: readonly Pod[],
  all: readonly Pod[],
): Promise<readonly string[]> {
  const output = await node.shell(`
    docker --host unix:///run/host/docker.sock network ls --format 'network {{.Name}}'
    ip -brief link | sed 's/^/link /'
    sed 's/^/mount /' /proc/mounts
    nft list ruleset | sed 's/^/nft /'
    iptables-save | sed 's/^/iptables /'`);
  const lines = output.split('\n');
  const of = (kind: string): readonly string[] =>
    lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1));
  const alive = own.filter(isActive);
  const uids = new Set(own.map(({ metadata }) => metadata.uid));
  const networks = of('network').filter((name) => !['bridge', 'host', 'none'].includes(name));
  const veths = of('link').filter((line) => line.startsWith('bv'));
  // A host boots with copies of the machine's mounts, including those of other clusters' pods.
  const isOfNode = (line: string): boolean => node.directories.some((directory) => line.includes(`${directory}/`));
  const ofPods = of('mount').filter((line) => line.includes('/pods/') && isOfNode(line));
  const mounts = ofPods.filter((line) => !uids.has(uid.exec(line)?.[0] ?? ''));
  const rules = of('iptables').filter((line) => line.includes('berth'));
  return [
    ...networks.map((name) => `network ${name} is left in the engine`),
    ...(veths.length === alive.length
      ? []
      : [`${veths.length} veth interfaces for ${alive.length} pods: ${veths.join('; ')}`]),
    ...mounts.map((line) => `a mount is left: ${line}`),
    ...staleTargets(of('nft'), node.podPrefix, all).map((found) => `the rules name ${found}, which no pod has`),
    ...rules.filter((rule, index) => rules.indexOf(rule) !== index).map((rule) => `duplicate rule: ${rule}`),
  ];
}

/** Finds Service targets that are addresses of deleted pods. */
function staleTargets(rules: readonly string[], podPrefix: string, pods: readonly Pod[]): readonly string[] {
  const alive = new Set(pods.filter(isActive).map(({ status }) => status?.podIP));
  // The targets of the kube-dns Service are the nodes' DNS servers, at the first address of each pod network.
  const isNodeDns = (target: string, line: string): boolean => target.endsWith('.1') && line.endsWith(':53');
  const named = rules
    .filter((line) => line.includes('dnat'))
    .flatMap(
      (line) =>
        line
          .slice(line.indexOf('dnat'))
          .match(address)
          ?.filter((target) => !isNodeDns(target, line)) ?? [],
    );
  return [...new Set(named)].filter((found) => found.startsWith(podPrefix) && !alive.has(found));
}

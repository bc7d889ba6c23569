import type { Pod } from '@berth/api';
import { isActive } from '../system/support/pod-facts.ts';
import type { MeddledHost } from './meddled-host.ts';

const uid = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/;
const address = /\b\d+\.\d+\.\d+\.\d+\b/g;

/** What lies about on a machine that no pod of its node accounts for: engine networks, wires, mounts, addresses in rules, doubled rules. */
export async function leftOnNode(
  node: MeddledHost,
  own: readonly Pod[],
  all: readonly Pod[],
): Promise<readonly string[]> {
  const said = await node.type(`
    docker --host unix:///run/host/docker.sock network ls --format 'network {{.Name}}'
    ip -brief link | sed 's/^/link /'
    sed 's/^/mount /' /proc/mounts
    nft list ruleset | sed 's/^/nft /'
    iptables-save | sed 's/^/iptables /'`);
  const lines = said.split('\n');
  const of = (kind: string): readonly string[] =>
    lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1));
  const alive = own.filter(isActive);
  const uids = new Set(own.map(({ metadata }) => metadata.uid));
  const networks = of('network').filter((name) => !['bridge', 'host', 'none'].includes(name));
  const wires = of('link').filter((line) => line.startsWith('bv'));
  // A host boots with copies of the machine's mounts, those of other clusters' pods too.
  const isOfNode = (line: string): boolean => node.folders.some((folder) => line.includes(`${folder}/`));
  const ofPods = of('mount').filter((line) => line.includes('/pods/') && isOfNode(line));
  const mounts = ofPods.filter((line) => !uids.has(uid.exec(line)?.[0] ?? ''));
  const rules = of('iptables').filter((line) => line.includes('berth'));
  return [
    ...networks.map((name) => `network ${name} is left in the engine`),
    ...(wires.length === alive.length ? [] : [`${wires.length} wires for ${alive.length} pods: ${wires.join('; ')}`]),
    ...mounts.map((line) => `a mount is left: ${line}`),
    ...strangers(of('nft'), node.podPrefix, all).map((found) => `the rules name ${found}, which no pod has`),
    ...rules.filter((rule, index) => rules.indexOf(rule) !== index).map((rule) => `a rule is there twice: ${rule}`),
  ];
}

/** Addresses of pods that are gone, in the targets of services. */
function strangers(rules: readonly string[], podPrefix: string, pods: readonly Pod[]): readonly string[] {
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

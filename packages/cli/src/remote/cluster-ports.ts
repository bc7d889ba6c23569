import { isIPv4 } from 'node:net';
import type { ApiClient } from '../client/api-client.ts';
import type { Firewall } from './machine-inspection.ts';
import type { SshHost } from './ssh.ts';

/** A machine of the cluster, or the one that joins it. */
export interface Peer {
  readonly name: string;
  readonly address: string;
  /** The address from which it connects, which can be a floating one. Default: `address`. */
  readonly source?: string | undefined;
  /** Those of a server: for the API, the gateway and Raft, in this order. Empty for a node. */
  readonly ports: readonly number[];
  /** Absent if this command cannot log in there. */
  readonly login?: { readonly host: Pick<SshHost, 'run' | 'values'>; readonly firewall: Firewall };
}

/** Only servers take part in Raft. */
function neededPorts(from: Peer, to: Peer): readonly number[] {
  return from.ports.length > 0 ? to.ports : to.ports.slice(0, 2);
}

/** Firewalls take no host names. Nodes report their own addresses, so this also keeps other text out of the commands. */
function isSource(text: string): boolean {
  return isIPv4(text.replace(/\/\d\d?$/, ''));
}

/** Each command can be repeated. An inactive ufw gets the rules too, so that enabling it does not split the cluster. */
function allowCommands(firewall: Firewall, source: string, ports: readonly number[]): readonly string[] {
  if (firewall.kind === 'none' || ports.length === 0 || !isSource(source)) return [];
  if (firewall.kind !== 'firewalld')
    return [`ufw prepend allow proto tcp from ${source} to any port ${ports.join()} comment berth`];
  const rules = ports.map(
    (port) => `--add-rich-rule='rule family=ipv4 source address=${source} port port=${port} protocol=tcp accept'`,
  );
  return ['', ' --permanent'].map((when) => `firewall-cmd${when} --zone=${firewall.zone} ${rules.join(' ')}`);
}

/** Opens the ports of servers between the new machine and the others, and the API for pods. */
export async function openPorts(added: Peer, others: readonly Peer[], podCidr: string): Promise<void> {
  for (const to of [added, ...others]) {
    if (to.login === undefined) continue;
    const { firewall, host } = to.login;
    const sources = (to === added ? others : [added]).filter(({ address }) => isIPv4(address));
    const commands = [
      ...sources.flatMap((from) =>
        [...new Set([from.address, from.source ?? from.address])].flatMap((source) =>
          allowCommands(firewall, source, neededPorts(from, to)),
        ),
      ),
      ...allowCommands(firewall, podCidr, to.ports.slice(0, 1)),
    ];
    if (commands.length > 0) await host.run(commands.join('\n'));
  }
}

/** Prints `open`, or the reason of the failure. A firewall that drops packets lets the time run out (status 124). */
const probe = `address=$1; shift
for port; do
  {
    result=open
    errors=$(LC_ALL=C timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$address" "$port" 2>&1) ||
      case $? in 124) result='no response' ;; *) result=\${errors##*: } ;; esac
    echo "berth-$port=$result"
  } &
done; wait`;

/** Tries the ports in both directions, and describes each closed path with its remedy. */
export async function closedPaths(added: Peer, others: readonly Peer[]): Promise<readonly string[]> {
  const check = async (from: Peer, to: Peer): Promise<readonly string[]> => {
    const ports = neededPorts(from, to);
    if (from.login === undefined || ports.length === 0) return [];
    const results = await from.login.host.values(probe, [to.address, ...ports.map(String)]);
    const resultOf = (port: number): string => results.get(String(port)) || 'no result';
    // Nothing listens on the new machine yet.
    const reachable = to === added ? ['open', 'Connection refused'] : ['open'];
    const closed = ports.filter((port) => !reachable.includes(resultOf(port)));
    if (closed.length === 0) return [];
    return [
      `${from.name} (${from.address}) cannot connect to TCP port ${closed.join(', ')} of ${to.name} (${to.address}): ${[...new Set(closed.map(resultOf))].join(', ')}. ${portRemedy(from, to)}`,
    ];
  };
  return (await Promise.all(others.flatMap((other) => [check(added, other), check(other, added)]))).flat();
}

function portRemedy(from: Peer, to: Peer): string {
  const ports = neededPorts(from, to);
  const { source = from.address } = from;
  const lines = (firewall: Firewall) => allowCommands(firewall, source, ports).map((line) => `  ${line}`);
  const provider = `Allow these connections in your provider's firewall. On ${to.name}, run as root`;
  if (to.login !== undefined)
    return `${provider} if it has iptables rules of its own, and save the rules:\n  iptables -I INPUT -p tcp -s ${source} -m multiport --dports ${ports.join()} -j ACCEPT`;
  return [
    `${provider} with ufw:`,
    ...lines({ kind: 'ufw' }),
    'or with firewalld:',
    ...lines({ kind: 'firewalld', zone: 'public' }),
  ].join('\n');
}

/** Only this command can use the SSH targets of a context, so its user must know if others cannot connect. */
export async function closedPortNotes(client: ApiClient): Promise<readonly string[]> {
  const { server: url, servers } = client.access;
  if (servers === undefined) return [];
  try {
    await client.at(url, { name: '', url }).json({ path: '/version', signal: AbortSignal.timeout(3_000) });
    return [];
  } catch {
    return [
      `Note: ${url} does not respond directly, so kubectl, Helm and other kubeconfigs cannot connect. To admit a client, open that port in the server's firewalls, for example with: ufw allow proto tcp from ADDRESS to any port ${new URL(url).port || 443}`,
    ];
  }
}

import { readlink } from 'node:fs/promises';
import type { Cidr } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import type { HostCommands } from '../host/host-commands.ts';
import type { Ipv6Ingress } from '../ipv6/ipv6-ingress.ts';
import { gatewayOf } from '../network/address-pool.ts';
import { isAttached } from '../network/bridge-veths.ts';
import { labellingRuleset, restrictedSources } from '../network/destination-rules.ts';
import { hostMtu } from '../network/host-mtu.ts';
import { bridgeName, vethName } from '../network/interface-names.ts';
import { connectNamespace } from '../network/pod-interface.ts';
import { rulesetReplacement } from '../network/ruleset.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';

/** The network in which the proxy runs. */
export interface ProxyNetwork {
  /** The command that executes HAProxy there. */
  readonly launcher: readonly string[];
  /** The same for the network of a running process. */
  joining?(pid: number): readonly string[];
  readonly listenAddress: string;
  readonly ipv6ListenAddress?: string | undefined;
  /** `ADDRESS:PORT`. */
  readonly nameServer: string;
  /** Connects the process, unless it is connected. Rejects if it cannot. */
  connect(pid: number): Promise<void>;
  /** Gives the process the `restrictedSources` and their packet rules, unless it has them. Rejects if it cannot. */
  restrict?(pid: number): Promise<void>;
}

/** The path is short, because it contains a socket. It is cleared on reboot. */
export function proxyDirectory({ filePrefix }: HostCommands, scope: NodeScope): string {
  return `${filePrefix}/run/berth/ingress-${bridgeName(scope)}`;
}

export interface BridgedNetworkOptions {
  readonly commands: HostCommands;
  readonly scope: NodeScope;
  readonly podCidr: Cidr;
  readonly cluster: { readonly podCidr: string; readonly serviceCidr: string };
  readonly ipv6: Pick<Ipv6Ingress, 'isEnabled' | 'connect'>;
  /** The addresses of this node's pods. */
  readonly podAddresses: () => readonly string[];
}

/** A network namespace of its own, which is connected to the node's bridge as that of a pod is. */
export function bridgedNetwork(options: BridgedNetworkOptions): ProxyNetwork {
  const { cluster, commands, scope, podCidr, podAddresses, ipv6 } = options;
  const bridge = bridgeName(scope);
  const sandboxId = `ingress-${bridge}`;
  const [podIp, gateway] = [proxyAddressOf(podCidr), gatewayOf(podCidr)];
  let connectedNamespace: string | undefined;
  let restrictedPid: number | undefined;
  return {
    launcher: ['unshare', '--net', '--'],
    joining: (pid) => ['nsenter', `--net=/proc/${pid}/ns/net`, '--'],
    listenAddress: '0.0.0.0',
    ipv6ListenAddress: ipv6.isEnabled ? '::' : undefined,
    nameServer: `${gateway}:53`,
    async connect(pid) {
      // The veth pair of a dead proxy may linger, but a new agent finds that of the running one.
      const namespace = await readlink(`/proc/${pid}/ns/net`);
      if (
        (connectedNamespace ?? namespace) !== namespace ||
        !(await isAttached(commands, bridge, vethName(sandboxId)))
      ) {
        if (podAddresses().includes(podIp))
          throw new Error(`a pod of an earlier release has the proxy's address ${podIp}: delete that pod`);
        await connectNamespace(commands, { sandboxId, pid, podIp, gateway, bridge, mtu: await hostMtu(), sysctls: {} });
      }
      connectedNamespace = namespace;
      await ipv6.connect(pid);
    },
    async restrict(pid) {
      if (restrictedPid === pid) return;
      const inside = (...args: string[]) => commands.run('nsenter', [`--net=/proc/${pid}/ns/net`, '--', ...args]);
      const ruleset = labellingRuleset({ ...scope, clusterCidr: cluster.podCidr, podCidr }, cluster.serviceCidr);
      await inside('nft', rulesetReplacement('destinations', ruleset).join('\n'));
      // The addresses come last, because the proxy cannot open these connections without them.
      for (const address of Object.values(restrictedSources))
        await inside('ip', 'address', 'replace', `${address}/32`, 'dev', 'lo');
      restrictedPid = pid;
    },
  };
}

import type { Cidr } from '@berth/api';
import { proxySection } from '@berth/api/ingress';
import type { NodeContext } from './host-pod-ports.ts';
import { IngressProxy } from './ingress/ingress-proxy.ts';
import { bridgedNetwork, proxyDirectory } from './ingress/proxy-network.ts';
import type { Ipv6Ingress } from './ipv6/ipv6-ingress.ts';
import type { ReachSource } from './network/node-reach.ts';
import type { ContainerTable } from './pod-model/container-table.ts';
import type { RequestLog } from './request-log/request-log.ts';
import type { NodeSections } from './session/node-sections.ts';

export interface IngressContext extends NodeContext {
  readonly requestLog: RequestLog;
}

/** Runs the node's ingress proxy by the routes that the servers send. `podCidr` resolves when the bridge is set up. */
export function openNodeIngress(
  { host: { commands }, identity, scope, metrics, requestLog, world, log }: IngressContext,
  parts: {
    readonly sections: NodeSections;
    readonly containers: ContainerTable;
    readonly podCidr: Promise<Cidr>;
    readonly reach: ReachSource;
    readonly ipv6: Ipv6Ingress;
  },
): AsyncDisposable {
  const { sections, containers, ipv6 } = parts;
  const podAddresses = () =>
    containers
      .existing()
      .flatMap((container) => (container.identity.role === 'sandbox' ? [container.identity.podIp] : []));
  const stack = new AsyncDisposableStack();
  const proxy = stack.use(
    new IngressProxy({
      commands,
      directory: proxyDirectory(commands, scope),
      network: parts.podCidr.then((podCidr) =>
        bridgedNetwork({ commands, scope, podCidr, podAddresses, ipv6, cluster: identity.settings }),
      ),
      clusterDomain: identity.settings.clusterDomain,
      reach: parts.reach,
      requestLog,
      metrics,
      world,
      log,
      onReport: (report) => sections.report(proxySection, report),
    }),
  );
  stack.use(
    sections.subscribe(
      proxySection,
      (entries) => proxy.apply(Object.fromEntries(entries)),
      () => proxy.draining,
    ),
  );
  return stack;
}

import { publicDnsPort, publicDnsSection } from '@berth/api/ingress';
import type { NodeContext } from './host-pod-ports.ts';
import { FirewallOpenings, publicDnsOpenings } from './network/firewall-openings.ts';
import type { NodeNetwork } from './node-network.ts';
import { PublicNameServer } from './public-dns/name-server.ts';
import type { NodeSections } from './session/node-sections.ts';

/** Answers for the public zone if the servers send it to this node. */
export function openNodePublicDns(
  { facts, hasContact, host, metrics, scope, world, log }: NodeContext & { readonly hasContact: () => boolean },
  { network, sections }: { readonly network: NodeNetwork; readonly sections: NodeSections },
): AsyncDisposable {
  const stack = new AsyncDisposableStack();
  const firewall = new FirewallOpenings(host.commands, publicDnsOpenings(scope), { world, log });
  network.firewallResetListeners.add(() => firewall.restore());
  // Another program that takes the port must not find it open.
  stack.defer(() => {
    firewall.set('closed');
    return firewall[Symbol.asyncDispose]();
  });
  const server = stack.use(
    new PublicNameServer({
      ...{ hasContact, metrics, world, log },
      nodeName: scope.nodeName,
      addresses: facts.addresses,
      port: publicDnsPort,
      reach: () => network.reach.current,
      services: () => [...(network.cluster.current?.services.values() ?? [])],
      onReport(report) {
        firewall.set(report.challenges === undefined ? 'closed' : 'open');
        sections.report(publicDnsSection, report);
      },
    }),
  );
  stack.use(sections.subscribe(publicDnsSection, (entries) => server.apply(entries)));
  return stack;
}

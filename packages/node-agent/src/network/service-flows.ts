import type { agentV1 } from '@berth/wire';
import type { HostCommands } from '../host/host-commands.ts';
import { dropFlows, flowKey, type StaleFlow } from './connection-tracking.ts';
import { type Reach, reachableOrAll, splitEndpoints } from './endpoint-choice.ts';
import { putEntry } from './network-update.ts';
import { kernelProtocols, type ServiceTarget, targetsOf, usableEndpoints } from './service-targets.ts';
import { dropUntranslatedFlows, servedUdpPorts, type UdpPort } from './untranslated-flows.ts';

/**
 * The conntrack entries to delete after a change. For UDP, those of every endpoint that no longer takes new flows,
 * because an active client would never move. For TCP and SCTP, only those of removed endpoints, because a terminating
 * endpoint still serves its connections. `withEndpointAt` finds the unchanged Services that may still use one.
 */
export function staleFlows(
  before: readonly agentV1.ServiceEntry[],
  after: readonly agentV1.ServiceEntry[],
  withEndpointAt: (ip: string) => readonly agentV1.ServiceEntry[] = () => [],
): readonly StaleFlow[] {
  const flows = before
    .flatMap((service) => targetsOf(service))
    .flatMap(({ protocol, endpoints }) => endpoints.map(({ ip, port }) => ({ protocol, ip, port })));
  const candidates = withoutUsed(flows, after);
  return withoutUsed(candidates, [...new Set(candidates.flatMap(({ ip }) => withEndpointAt(ip)))]);
}

function withoutUsed(flows: readonly StaleFlow[], services: readonly agentV1.ServiceEntry[]): readonly StaleFlow[] {
  if (flows.length === 0) return flows;
  const used = new Set(services.flatMap(usedFlows));
  return flows.filter((flow) => !used.has(flowKey(flow)));
}

function usedFlows({ clusterIp, ports }: agentV1.ServiceEntry): readonly string[] {
  return ports.flatMap(({ endpoints, protocol: name }) => {
    const protocol = kernelProtocols.get(name);
    if (protocol === undefined || (protocol === 'udp' && clusterIp === '')) return [];
    const used = protocol === 'udp' ? splitEndpoints(usableEndpoints(endpoints)).preferred : endpoints;
    return used.map(({ ip, port }) => flowKey({ protocol, ip, port }));
  });
}

/**
 * The UDP flows and unanswered TCP handshakes of the endpoints that the node avoids although the servers offer them.
 * Established connections stay, because the endpoint may return.
 */
function avoidedFlows(target: ServiceTarget, reach: Reach): readonly StaleFlow[] {
  const [{ endpoints, protocol }, reachable] = [target, reachableOrAll(target, reach)];
  if (reachable.length === endpoints.length || protocol === 'sctp') return [];
  const avoided = [...new Set(endpoints).difference(new Set(reachable))];
  return avoided.map(({ ip, port }) => ({ protocol, ip, port, ...(protocol === 'tcp' && { state: 'SYN_SENT' }) }));
}

/** What a Service's rules do apart from using its endpoints. */
interface FlowState {
  readonly avoided: readonly StaleFlow[];
  readonly udpPorts: readonly UdpPort[];
}

/** Collects the conntrack entries that changes of the rules have outdated, until they are deleted. */
export class ServiceFlows {
  /** By `flowKey`. The cluster's endpoint addresses limit the size while conntrack fails. */
  readonly #stale = new Map<string, StaleFlow>();
  /** By Service: its state at the last cleanup, and the one since, if it has changed. */
  readonly #cleaned = new Map<string, FlowState>();
  readonly #pending = new Map<string, FlowState>();

  /** Call when the table was replaced: flows may have begun while it was missing. */
  forgetCleanups(): void {
    this.#cleaned.clear();
  }

  /** Call when the kernel has the rules of these Services. */
  applied(targets: ReadonlyMap<string, readonly ServiceTarget[]>, stale: readonly StaleFlow[], reach: Reach): void {
    for (const [key, own] of targets) {
      // An endpoint may return before a failed cleanup is repeated.
      if (this.#stale.size > 0 && own[0]) for (const flow of usedFlows(own[0].service)) this.#stale.delete(flow);
      const avoided = own.flatMap((target) => avoidedFlows(target, reach));
      this.#pending.set(key, { avoided, udpPorts: servedUdpPorts(own) });
    }
    for (const flow of stale) this.#stale.set(flowKey(flow), flow);
  }

  async cleanUp(commands: HostCommands): Promise<void> {
    const [flows, pending] = [new Map(this.#stale), [...this.#pending]];
    for (const [key, { avoided }] of pending) {
      const known = new Set(this.#cleaned.get(key)?.avoided.map(flowKey));
      for (const flow of avoided) if (!known.has(flowKey(flow))) flows.set(flowKey(flow), flow);
    }
    await dropFlows(commands, [...flows.values()]);
    for (const [key, flow] of flows) if (this.#stale.get(key) === flow) this.#stale.delete(key);
    await dropUntranslatedFlows(
      commands,
      pending.flatMap(([key]) => this.#cleaned.get(key)?.udpPorts ?? []),
      pending.flatMap(([, { udpPorts }]) => udpPorts),
    );
    for (const [key, state] of pending) {
      putEntry(this.#cleaned, key, state.avoided.length + state.udpPorts.length > 0 ? state : undefined);
      if (this.#pending.get(key) === state) this.#pending.delete(key);
    }
  }
}

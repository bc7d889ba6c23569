import type { agentV1 } from '@berth/wire';
import type { HostCommands } from '../host/host-commands.ts';
import { dropFlows, flowKey, type StaleFlow } from './connection-tracking.ts';
import { type Reach, reachableOrAll, splitEndpoints } from './endpoint-choice.ts';
import { putEntry } from './network-update.ts';
import { endpointsKey, kernelProtocols, type ServiceTarget, targetsOf, usableEndpoints } from './service-targets.ts';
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
  const [candidates, isUsed] = [[] as StaleFlow[], usedFlows(after)];
  for (const { endpoints, keepsPort, port: own, protocol } of before.flatMap((service) => targetsOf(service)))
    for (const { ip, port } of endpoints) {
      const flow = { protocol, ip, port: keepsPort ? own : port };
      if (!isUsed(flow)) candidates.push(flow);
    }
  const ips = [...new Set(candidates.map(({ ip }) => ip))];
  const isUsedElsewhere = usedFlows([...new Set(ips.flatMap((ip) => withEndpointAt(ip)))]);
  return candidates.filter((flow) => !isUsedElsewhere(flow));
}

/** Returns the test for whether one of the Services uses a flow's endpoint. It reads them at its first call. */
function usedFlows(services: readonly agentV1.ServiceEntry[]): (flow: StaleFlow) => boolean {
  let byAddress: ReadonlyMap<string, readonly EndpointUse[]> | undefined;
  return ({ ip, port, protocol }) => {
    byAddress ??= Map.groupBy(services.flatMap(endpointUses), (use) => use.ip);
    return byAddress.get(ip)?.some((use) => use.protocol === protocol && use.ports.has(port)) === true;
  };
}

interface EndpointUse extends Pick<StaleFlow, 'ip' | 'protocol'> {
  readonly ports: Set<number>;
}

function endpointUses({ clusterIp, ports }: agentV1.ServiceEntry): readonly EndpointUse[] {
  const [listed, shared] = [new Map<string, EndpointUse>(), [] as EndpointUse[]];
  for (const [first, ...sharing] of Map.groupBy(ports, endpointsKey).values()) {
    const { endpoints, protocol: name } = first as agentV1.ServicePort;
    const protocol = kernelProtocols.get(name);
    if (protocol === undefined || (protocol === 'udp' && clusterIp === '')) continue;
    const targets = new Set(sharing.flatMap(({ targetPort }) => targetPort ?? []));
    for (const { ip, port } of protocol === 'udp' ? splitEndpoints(usableEndpoints(endpoints)).preferred : endpoints) {
      const use = listed.get(protocol + ip) ?? { protocol, ip, ports: new Set<number>() };
      listed.set(protocol + ip, use);
      use.ports.add(port);
      if (targets.size > 0) shared.push({ protocol, ip, ports: targets });
    }
  }
  return [...listed.values(), ...shared];
}

/**
 * The UDP flows and unanswered TCP handshakes of the endpoints that the node avoids although the servers offer them.
 * Established connections stay, because the endpoint may return.
 */
function avoidedFlows(target: ServiceTarget, reach: Reach): readonly StaleFlow[] {
  const [{ endpoints, protocol }, reachable] = [target, reachableOrAll(target, reach)];
  if (reachable.length === endpoints.length || protocol === 'sctp') return [];
  const avoided = [...new Set(endpoints).difference(new Set(reachable))];
  return avoided.map(({ ip, port }) => ({
    protocol,
    ip,
    port: target.keepsPort ? target.port : port,
    ...(protocol === 'tcp' && { state: 'SYN_SENT' }),
  }));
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
    // An endpoint may return before a failed cleanup is repeated.
    const isUsed = usedFlows([...targets.values()].flatMap((own) => own[0]?.service ?? []));
    for (const [key, flow] of this.#stale) if (flow.state === undefined && isUsed(flow)) this.#stale.delete(key);
    for (const [key, own] of targets) {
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

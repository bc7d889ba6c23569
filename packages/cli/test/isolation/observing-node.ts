import {
  type ProxySectionEntry,
  type PublicDnsEntry,
  type PublicDnsReport,
  proxySection,
  publicDnsSection,
  type RouteTraffic,
} from '@berth/api/ingress';
import { type PolicySectionEntry, policySection } from '@berth/api/network-policy';
import { realWorld } from '@berth/world';
import {
  type AgentIdentity,
  type FromServer,
  ScriptedAgent,
} from '../../../../test/support/control-plane/scripted-agent.ts';

export const nodeAddress = '127.0.0.1';

/** The agent of the node `n1`. It keeps the sections that it receives, and reports a proxy that serves them. */
export class ObservingNode implements Disposable {
  readonly proxy: Map<string, ProxySectionEntry> = new Map();
  readonly policies: Map<string, PolicySectionEntry> = new Map();
  readonly publicDns: Map<string, PublicDnsEntry> = new Map();
  readonly #agent: ScriptedAgent;
  readonly #following: Disposable;
  #traffic: readonly RouteTraffic[] = [];

  constructor(address: string, identity: AgentIdentity) {
    this.#agent = new ScriptedAgent(address, 'n1', identity);
    const capacity = { cpu: '4', memory: '8Gi', pods: '500' };
    const status = { capacity, allocatable: capacity, addresses: [{ type: 'InternalIP', address: nodeAddress }] };
    this.#agent.hello(
      { features: { sections: [proxySection.name, policySection.name, publicDnsSection.name] } },
      { metadata: { annotations: { 'berth.dev/version': '0.6.0' } }, status },
    );
    this.#agent.keepAlive();
    // Unlike a wait, a timer outlasts the test in which it began.
    this.#following = realWorld.timers.every(5, () => this.#follow());
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
    this.#agent[Symbol.dispose]();
  }

  reportPublicDns(report: PublicDnsReport): void {
    this.#agent.send({ $case: 'sectionReport', value: { name: publicDnsSection.name, json: JSON.stringify(report) } });
  }

  reportTraffic(traffic: readonly RouteTraffic[]): void {
    this.#traffic = traffic;
    this.#reportProxy();
  }

  #follow(): void {
    for (const message of this.#agent.received.splice(0)) if (message.$case === 'section') this.#apply(message.value);
  }

  #apply({ complete, entries, name, removedKeys, version }: Extract<FromServer, { $case: 'section' }>['value']): void {
    const section: Map<string, unknown> =
      name === proxySection.name ? this.proxy : name === policySection.name ? this.policies : this.publicDns;
    if (complete) section.clear();
    for (const key of removedKeys) section.delete(key);
    for (const { json, key } of entries) section.set(key, JSON.parse(json));
    this.#agent.send({ $case: 'sectionApplied', value: { name, version } });
    if (name === proxySection.name) this.#reportProxy();
  }

  #reportProxy(): void {
    const all = [...this.proxy.values()];
    const ports = all.flatMap((entry) => (entry.kind === 'binding' ? entry.port : []));
    const challenges = all.flatMap((entry) => (entry.kind === 'challenge' ? entry.token : []));
    const json = JSON.stringify({ status: { state: 'ready', ports, challenges, faults: {} }, traffic: this.#traffic });
    this.#agent.send({ $case: 'sectionReport', value: { name: proxySection.name, json } });
  }
}

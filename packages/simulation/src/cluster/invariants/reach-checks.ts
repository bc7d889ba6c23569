import { agentParts } from '@berth/node-agent';
import { SeededRandom } from '@berth/world';
import type { Cluster } from '../hosts/cluster.ts';
import type { NodeHost, RunningAgent } from '../hosts/node-host.ts';
import type { Fail } from './violation.ts';

/** The time for which an agent may run with a wrong opinion of a peer. */
const settleTicks = 5_000 / agentParts.probeTickMs;
/** No fault names this port, so only a cut of all ports stops probes. */
const probePort = 0;

/** `mute`: the machine is reachable, but its agent is stopped or paused. */
type PeerState = 'answering' | 'mute' | 'cut';

/**
 * Runs the product's tracker for each agent over modelled probes, and checks the endpoints that the agent would choose.
 * It has its own timer and random stream, so it does not change the course of a run.
 */
export function startReachChecks(cluster: Cluster, fail: Fail): Disposable {
  const { scenario, virtual } = cluster.environment;
  const random = new SeededRandom(scenario.seed, 'probes');
  const probers = new WeakMap<RunningAgent, ModelProber>();
  return virtual.timers.every(agentParts.probeTickMs, () => {
    for (const node of cluster.nodes) {
      const { process, running } = node;
      if (running === undefined || process?.isPaused !== false) continue;
      const prober = probers.get(running) ?? new ModelProber(cluster, node, running, random);
      probers.set(running, prober);
      prober.tick();
      const [problem] = prober.problems();
      if (problem !== undefined) fail(23, `${node.host.name} ${problem}`);
    }
  });
}

class ModelProber {
  readonly #cluster: Cluster;
  readonly #node: NodeHost;
  readonly #agent: RunningAgent;
  readonly #tracker: agentParts.ReachTracker;
  /** The real state of each peer, and for how many ticks of this agent it has lasted. */
  readonly #peers = new Map<string, { readonly state: PeerState; readonly ticks: number }>();
  readonly #replies: (() => void)[] = [];

  constructor(cluster: Cluster, node: NodeHost, agent: RunningAgent, random: SeededRandom) {
    this.#cluster = cluster;
    this.#node = node;
    this.#agent = agent;
    const { loss, zoneDelayMs } = cluster.environment.scenario.settings;
    const stateOf = (name: string) => (random.chance(loss) ? 'cut' : this.#peers.get(name)?.state);
    const probe = (name: string): void => {
      if (stateOf(name) === 'answering') this.#replies.push(() => this.#tracker.answered(name, 2 * zoneDelayMs));
    };
    this.#tracker = new agentParts.ReachTracker({
      probe,
      probeOnce: probe,
      probeMachine: (name) => {
        if (stateOf(name) !== 'cut') this.#replies.push(() => this.#tracker.machineAnswered(name));
      },
      onChange: (measured) => agent.reach.measured(measured),
    });
    const peers = cluster.nodes.filter((peer) => peer !== node);
    this.#tracker.setPeers(
      node.host,
      peers.map(({ host: { name, zone } }) => ({ name, zone, isProbed: true })),
    );
  }

  tick(): void {
    const { network } = this.#cluster.environment;
    const own = this.#node.host;
    for (const { host, process, running } of this.#cluster.nodes) {
      const isLinked = network.passes(own, host, probePort) && network.passes(host, own, probePort);
      const linkedState = running !== undefined && process?.isPaused === false ? 'answering' : 'mute';
      const state = isLinked ? linkedState : 'cut';
      const before = this.#peers.get(host.name);
      this.#peers.set(host.name, { state, ticks: before?.state === state ? before.ticks + 1 : 0 });
    }
    for (const reply of this.#replies.splice(0)) reply();
    this.#tracker.tick(new Set());
  }

  *problems(): Generator<string, void, undefined> {
    const { network, podManager } = this.#agent;
    const reach = this.#agent.reach.current;
    for (const name of reach.unreachableNodes)
      if (this.#hasBeen(name, 'answering')) yield `avoids ${name}, which answers`;
    for (const {
      pod,
      status: { conditions, podIP = '' },
    } of podManager.reported())
      if (reach.unreadyPods.has(podIP) && conditions?.some(({ type, status }) => type === 'Ready' && status === 'True'))
        yield `avoids its ready pod ${pod.metadata.name}`;
    for (const service of network.table?.services ?? [])
      for (const offer of agentParts.offersOf(service)) {
        const { preferred, fallback } = agentParts.chooseEndpoints(offer, reach);
        const lost = [...preferred, ...fallback].find(({ nodeName }) => this.#hasBeen(nodeName, 'cut'));
        const good = offer.endpoints.find(
          ({ ip, nodeName }) => this.#hasBeen(nodeName, 'answering') && !reach.unreadyPods.has(ip),
        );
        if (lost !== undefined && good !== undefined)
          yield `sends traffic of ${service.name} to the unreachable ${lost.nodeName}, although it reaches ${good.nodeName}`;
      }
  }

  #hasBeen(name: string | undefined, state: PeerState): boolean {
    const peer = this.#peers.get(name ?? '');
    return peer?.state === state && peer.ticks >= settleTicks;
  }
}

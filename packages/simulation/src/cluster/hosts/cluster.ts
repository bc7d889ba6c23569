import type { Host } from '../machine/host.ts';
import { hostNames, zoneOf } from '../scenario/scenario.ts';
import type { Environment } from './environment.ts';
import { NodeHost } from './node-host.ts';
import { type RunningServer, ServerHost } from './server-host.ts';

/** The hosts of a run. */
export class Cluster {
  readonly environment: Environment;
  readonly servers: readonly ServerHost[];
  readonly nodes: readonly NodeHost[];

  constructor(environment: Environment) {
    const { settings } = environment.scenario;
    const hostsOf = (role: Host['role'], count: number, block: string): Host[] =>
      hostNames(role, count).map((name, index) => {
        const cpu = role === 'server' && settings.cpuFactor > 0 ? { factor: settings.cpuFactor, workMs: 0 } : undefined;
        const host = {
          name,
          role,
          ip: `${block}.${index + 1}`,
          zone: zoneOf(index, settings),
          isUp: true,
          skewMs: 0,
          cpu,
        };
        environment.network.add(host);
        return host;
      });
    this.environment = environment;
    this.servers = hostsOf('server', settings.servers, '192.0.2').map((host) => new ServerHost(environment, host));
    const addresses = this.servers.map((server) => server.addresses);
    this.nodes = hostsOf('node', settings.nodes, '198.51.100').map(
      (host) => new NodeHost(environment, host, addresses),
    );
  }

  /** Of the servers that consider themselves the leader, the one with the latest term. */
  get leader(): ServerHost | undefined {
    const termOf = ({ running }: ServerHost): number => {
      const leadership = running?.store.status().leadership;
      return leadership?.kind === 'leader' ? Number(leadership.fence.token) : 0;
    };
    return this.servers
      .filter((server) => !server.isAbandoned && termOf(server) > 0)
      .sort((a, b) => termOf(b) - termOf(a))[0];
  }

  /** Bootstraps the first server and joins the others. The agents start once all servers vote. */
  async form(): Promise<void> {
    const { timers } = this.environment.virtual;
    const leading = async (): Promise<RunningServer> => {
      for (; ; await timers.sleep(20)) if (this.leader?.running !== undefined) return this.leader.running;
    };
    for (const [index, server] of this.servers.entries()) {
      if (index > 0) {
        const directory = await server.directoryId();
        const admission = await (await leading()).store.members.add({ ...server.addresses, directory });
        server.found = { kind: 'join', admission };
      }
      server.start();
      const voters = async () => (await leading()).store.members.list().filter(({ role }) => role === 'voter');
      while ((await voters()).length <= index) await timers.sleep(20);
      // A membership change must be committed before the next one.
      await timers.sleep(200);
    }
    for (const node of this.nodes) node.start();
  }

  /** Hands the leadership to the next server. A failed transfer is not an error. */
  transferLeadership(): void {
    const { leader } = this;
    const store = leader?.running?.store;
    if (store === undefined) return;
    const members = store.members.list();
    const next = members[(members.findIndex(({ memberId }) => memberId === store.memberId) + 1) % members.length];
    if (next !== undefined)
      leader?.process?.later(0, () => store.members.transfer(next.memberId)).catch(() => undefined);
  }
}

import type { agentV1 } from '@berth/wire';
import { messageOf } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import { type ApiAddresses, type ApiTarget, readyApiTargets } from './api-endpoints.ts';

export interface ApiConnectionsOptions {
  readonly commands: HostCommands;
  readonly apiAddresses?: ApiAddresses | undefined;
  /** A process in the network namespace of the pod that has this address. Undefined for an address of the host. */
  readonly pidAt: (ip: string) => number | undefined;
  readonly log: Log;
}

/**
 * Closes the connections of pods to a server that the `kubernetes` Service no longer uses. A client that only waits
 * for the events of a watch sends no packet, so it would not notice that its server is cut off.
 */
export class ApiConnections {
  readonly #options: ApiConnectionsOptions;
  #ready: ReadonlyMap<string, ApiTarget> = new Map();

  constructor(options: ApiConnectionsOptions) {
    this.#options = options;
  }

  /** Call it when the kernel has the rules for `services`, so that clients reconnect to other servers. Never rejects. */
  async update(services: readonly agentV1.ServiceEntry[]): Promise<void> {
    const { apiAddresses, log } = this.#options;
    const ready = readyApiTargets(services, apiAddresses);
    // Without another server, a client is better off with the connection that it has.
    if (ready.size === 0) return;
    const lost = [...this.#ready].filter(([advertised]) => !ready.has(advertised));
    this.#ready = ready;
    for (const [server, target] of lost) {
      await this.#close(server, target).catch((error: unknown) => {
        log.warn({ server, error: messageOf(error) }, 'cannot close the connections of pods to an unreachable server');
      });
    }
  }

  async #close(server: string, { clusterIp, servicePort, ip, port }: ApiTarget): Promise<void> {
    const { commands, pidAt, log } = this.#options;
    const listing = await commands.run('conntrack', [
      ...['-L', '--proto', 'tcp', '--state', 'ESTABLISHED', '--orig-dst', clusterIp],
      ...['--reply-src', ip, '--reply-port-src', String(port)],
    ]);
    // The first tuple of a line is the one that the client sees.
    const flows = [...listing.matchAll(/^tcp .*? src=([\d.]+) dst=\S+ sport=(\d+) /gm)];
    const failures: unknown[] = [];
    for (const [client, own] of Map.groupBy(flows, ([, source = '']) => source)) {
      const ports = own.map(([, , sourcePort]) => `sport = :${sourcePort}`).join(' or ');
      const args = [
        '--kill',
        '--tcp',
        '--numeric',
        `src ${client} and dst ${clusterIp}:${servicePort} and ( ${ports} )`,
      ];
      const pid = pidAt(client);
      await (pid === undefined
        ? commands.run('ss', args)
        : commands.run('nsenter', [`--net=/proc/${pid}/ns/net`, '--', 'ss', ...args])
      ).catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
    if (flows.length > 0)
      log.info({ server, count: flows.length }, 'asked the kernel to close the connections to an unreachable server');
  }
}

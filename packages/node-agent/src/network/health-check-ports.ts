import { createServer, type Server } from 'node:http';
import type { agentV1 } from '@berth/wire';
import { WorkStatus, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { reachableEndpoints } from './endpoint-choice.ts';
import type { ReachSource } from './node-reach.ts';

/** Per port. Further connections are closed at once. */
const connectionsMax = 64;
const requestTimeoutMs = 5_000;

export interface HealthCheckPortsOptions {
  readonly nodeName: string;
  /** The address to listen on. */
  readonly host: string;
  readonly reach: ReachSource;
  readonly world: World;
  readonly log: Log;
}

/**
 * Serves the `healthCheckNodePort` of each Service as kube-proxy does: 200 while this node has a ready endpoint, otherwise 503. An external load
 * balancer uses it to find the nodes that serve a Service with `externalTrafficPolicy: Local`.
 */
export class HealthCheckPorts implements Disposable {
  readonly #options: HealthCheckPortsOptions;
  readonly #servers = new Map<number, Server>();
  readonly #statuses = new Map<number, WorkStatus>();
  #services: ReadonlyMap<number, agentV1.ServiceEntry> = new Map();

  constructor(options: HealthCheckPortsOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.update([]);
  }

  /** Opens and closes ports to match the Services. A port that could not be opened is tried again with each call. */
  update(services: readonly agentV1.ServiceEntry[]): void {
    this.#services = new Map(
      services.flatMap((service) => (service.healthCheckNodePort ? [[service.healthCheckNodePort, service]] : [])),
    );
    for (const [port, status] of this.#statuses) {
      if (this.#services.has(port)) continue;
      status[Symbol.dispose]();
      this.#statuses.delete(port);
      this.#servers.get(port)?.close().closeAllConnections();
      this.#servers.delete(port);
    }
    for (const port of this.#services.keys()) if (!this.#servers.has(port)) this.#open(port);
  }

  #open(port: number): void {
    const { host, reach } = this.#options;
    const status = this.#statuses.get(port) ?? new WorkStatus('healthCheckPorts', this.#options);
    this.#statuses.set(port, status);
    const server = createServer({ requestTimeout: requestTimeoutMs }, (_request, response) => {
      const { name, namespace, ports = [], publishNotReadyAddresses } = this.#services.get(port) ?? {};
      const localEndpoints = this.#readyHere(
        ports.flatMap(({ endpoints }) => reachableEndpoints({ endpoints, publishNotReadyAddresses }, reach.current)),
      );
      const headers = {
        'content-type': 'application/json',
        'x-content-type-options': 'nosniff',
        'x-load-balancing-endpoint-weight': localEndpoints,
      };
      const body = { service: { namespace, name }, localEndpoints, serviceProxyHealthy: true };
      response.writeHead(localEndpoints > 0 ? 200 : 503, headers).end(JSON.stringify(body));
    });
    server.maxConnections = connectionsMax;
    server.setTimeout(requestTimeoutMs);
    server.on('error', (error) => {
      if (server.listening) return;
      if (this.#servers.get(port) === server) this.#servers.delete(port);
      status.failed(error);
    });
    this.#servers.set(port, server);
    server.listen(port, host, () => status.succeeded());
  }

  #readyHere(endpoints: readonly agentV1.Endpoint[]): number {
    const here = endpoints.filter(
      ({ nodeName, ready, terminating }) => nodeName === this.#options.nodeName && ready && !terminating,
    );
    return new Set(here.map(({ ip }) => ip)).size;
  }
}

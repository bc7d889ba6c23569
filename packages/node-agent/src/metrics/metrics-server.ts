import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { copyDataPath } from '@berth/api/databases';
import { nodeRequestsPath } from '@berth/api/requests';
import { archiveRequest, volumeTaskRequest } from '@berth/restic';
import type { Registry } from 'prom-client';
import { type ImageEndpointsOptions, serveImages } from '../image/image-endpoints.ts';
import { type PolicyEndpointsOptions, servePolicies } from '../policy/policy-endpoints.ts';
import { endpointOf, type KubeletEndpoints, serveEndpoint } from './kubelet-endpoints.ts';

export interface AgentEndpointsOptions {
  readonly registry: Registry;
  /** The reasons why the agent is not ready. Empty if it is ready. */
  readonly notReady: () => readonly string[];
  /** Absent on listeners that clients outside the cluster can reach. */
  readonly images?: ImageEndpointsOptions;
  readonly policies?: PolicyEndpointsOptions;
  /** Also absent on those listeners. */
  readonly backups?: RequestListener;
  readonly endedRuns?: RequestListener;
  readonly requests?: RequestListener;
  /** Resolves with the reason if the orphaned directory stays. */
  readonly eraseDirectory?: (directory: string) => Promise<string | undefined>;
  /** Also absent on those listeners, because these endpoints describe the node's pods. */
  readonly kubelet?: KubeletEndpoints;
  /** Reads the data of copies. Also absent on those listeners. */
  readonly copyData?: RequestListener;
  /** For the servers' network status. Also absent on those listeners. */
  readonly network?: () => object;
}

export interface MetricsServerOptions extends AgentEndpointsOptions {
  /** `host:port` on a loopback address. */
  readonly listen: string;
}

/** Creates the HTTP server for the agent's own endpoints. It is not listening yet. */
export function agentEndpoints({
  backups,
  copyData,
  endedRuns,
  eraseDirectory,
  images,
  kubelet,
  network,
  notReady,
  policies,
  registry,
  requests,
}: AgentEndpointsOptions): Server {
  return createServer((request, response) => {
    if (images !== undefined && /^\/images(?:[/?]|$)/.test(request.url ?? '')) {
      void serveImages(images, request, response);
      return;
    }
    if (policies !== undefined && request.url?.startsWith('/network-policies'))
      return void servePolicies(policies, request, response);
    const isVolumeTask = request.url === volumeTaskRequest.path || request.url?.startsWith(`${archiveRequest.path}?`);
    if (backups !== undefined && request.method === volumeTaskRequest.method && isVolumeTask)
      return backups(request, response);
    if (endedRuns !== undefined && request.method === 'POST' && request.url?.startsWith('/ended-runs?'))
      return endedRuns(request, response);
    if (requests !== undefined && request.method === 'POST' && request.url === nodeRequestsPath)
      return requests(request, response);
    if (copyData !== undefined && request.method === 'POST' && request.url === copyDataPath)
      return copyData(request, response);
    if (eraseDirectory !== undefined && request.method === 'DELETE' && request.url?.startsWith('/volumes/'))
      return void eraseDirectory(request.url.replaceAll(/^\/volumes\/|\?.*/g, '')).then(
        (refusal) => response.end(JSON.stringify({ refusal })),
        (error: Error) => response.writeHead(500).end(error.message),
      );
    const page = kubelet && endpointOf(kubelet, request);
    if (page !== undefined) return void serveEndpoint(page, request, response);
    const respond = (code: number, body: string, type = 'text/plain; charset=utf-8') => {
      response.writeHead(code, { 'content-type': type }).end(body);
    };
    const path = request.url?.split('?')[0];
    if (network !== undefined && path === '/network')
      return respond(200, JSON.stringify(network()), 'application/json');
    switch (path) {
      case '/metrics':
        registry.metrics().then(
          (text) => respond(200, text, registry.contentType),
          () => respond(500, 'metrics could not be collected\n'),
        );
        return;
      case '/healthz':
      case '/livez':
        respond(200, 'ok\n');
        return;
      case '/readyz': {
        const reasons = notReady();
        respond(reasons.length === 0 ? 200 : 503, reasons.length === 0 ? 'ok\n' : `${reasons.join('\n')}\n`);
        return;
      }
      default:
        respond(404, 'not found; the endpoints are /metrics, /livez and /readyz\n');
    }
  });
}

/** Serves `/metrics`, `/livez` and `/readyz` on a loopback address. */
export class MetricsServer implements AsyncDisposable {
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  static async open({ listen, ...pages }: MetricsServerOptions): Promise<MetricsServer> {
    const server = agentEndpoints(pages);
    const at = listen.lastIndexOf(':');
    const host = listen.slice(0, at).replace(/^\[|\]$/g, '');
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(Number(listen.slice(at + 1)), host, () => resolve());
    });
    return new MetricsServer(server);
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }
}

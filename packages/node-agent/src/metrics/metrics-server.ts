import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Registry } from 'prom-client';
import { type ImagePagesOptions, serveImages } from '../image/image-pages.ts';
import { type KubeletPages, pageOf, servePage } from './kubelet-pages.ts';

export interface AgentPagesOptions {
  readonly registry: Registry;
  /** The reasons why the agent is not ready. Empty if it is ready. */
  readonly notReady: () => readonly string[];
  /** Absent on listeners that clients outside the cluster can reach. */
  readonly images?: ImagePagesOptions;
  /** Also absent on those listeners, because these endpoints describe the node's pods. */
  readonly kubelet?: KubeletPages;
}

export interface MetricsServerOptions extends AgentPagesOptions {
  /** `host:port` on a loopback address. */
  readonly listen: string;
}

/** Creates the HTTP server for the agent's own endpoints. It is not listening yet. */
export function agentPages({ images, kubelet, notReady, registry }: AgentPagesOptions): Server {
  return createServer((request, response) => {
    if (images !== undefined && /^\/images(?:[/?]|$)/.test(request.url ?? '')) {
      void serveImages(images, request, response);
      return;
    }
    const page = kubelet && pageOf(kubelet, request);
    if (page !== undefined) return void servePage(page, request, response);
    const answer = (code: number, body: string, type = 'text/plain; charset=utf-8') => {
      response.writeHead(code, { 'content-type': type }).end(body);
    };
    switch (request.url) {
      case '/metrics':
        registry.metrics().then(
          (text) => answer(200, text, registry.contentType),
          () => answer(500, 'metrics could not be collected\n'),
        );
        return;
      case '/healthz':
      case '/livez':
        answer(200, 'ok\n');
        return;
      case '/readyz': {
        const reasons = notReady();
        answer(reasons.length === 0 ? 200 : 503, reasons.length === 0 ? 'ok\n' : `${reasons.join('\n')}\n`);
        return;
      }
      default:
        answer(404, 'not found; the endpoints are /metrics, /livez and /readyz\n');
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
    const server = agentPages(pages);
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

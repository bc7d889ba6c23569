import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { nextBackoffDelay } from '@berth/api';
import { aeadCipherSuites } from '@berth/wire';
import { WorkStatus, type World } from '@berth/world';
import { SharedSlots } from '../concurrency/shared-slots.ts';
import { messageOf } from '../engine/engine-error.ts';
import { certificateRequest, newPrivateKey } from '../identity/certificate-request.ts';
import type { NodeIdentity } from '../identity/node-identity.ts';
import type { Log } from '../logging/log.ts';
import { type AskReview, KubeletAccess } from './kubelet-access.ts';
import { endpointOf, type KubeletEndpoints, respondText, serveEndpoint } from './kubelet-endpoints.ts';

const retryMsMin = 500;
/** Also how often the certificate is checked. */
const retryMsMax = 30_000;
/** A certificate that does not name the node's address is asked for again after this time: the Node may have had an older address. */
const unnamedRenewalMs = 300_000;
const connectionSlots = { shared: 128, guaranteed: 8 };
const requestTimeoutMs = 10_000;
/** Longer than common scrape intervals, so that a scraper keeps its connection. */
const idleMs = 90_000;

export interface KubeletPortOptions {
  readonly host: string;
  readonly port: number;
  readonly pages: KubeletEndpoints;
  readonly identity: () => Pick<NodeIdentity, 'caCertificate' | 'nodeName'>;
  /** Has a server sign a certificate request; both are PEM. */
  readonly askCertificate: (request: string) => Promise<string>;
  readonly askReview: AskReview;
  readonly onListening: (port: number) => void;
  readonly onRenewalFailure?: () => void;
  readonly world: World;
  readonly log: Log;
}

/**
 * The kubelet's HTTPS port, for monitoring tools. It serves only read-only pages, to clients that a server has authenticated and authorized. The
 * agent does not depend on it: while the port is taken or no server issues a certificate, it logs that and keeps trying.
 */
export class KubeletPort implements AsyncDisposable {
  readonly #options: KubeletPortOptions;
  readonly #server: Server;
  readonly #access: KubeletAccess;
  readonly #sockets = new Set<Socket>();
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  /** The key is kept in memory only. */
  #certificate: { readonly caBundle: string; readonly renewAtMs: number } | undefined;

  constructor(options: KubeletPortOptions) {
    this.#options = options;
    this.#access = new KubeletAccess(options.askReview, options.world.clock);
    const limits = {
      handshakeTimeout: requestTimeoutMs,
      headersTimeout: requestTimeoutMs,
      requestTimeout: requestTimeoutMs,
      keepAliveTimeout: idleMs,
    };
    this.#server = createServer(
      { requestCert: true, rejectUnauthorized: false, ...limits },
      (request, response) => void this.#serve(request, response),
    );
    this.#server.setTimeout(idleMs);
    // A failure to listen is handled where the port is opened, and a failure to accept concerns one client only.
    this.#server.on('error', () => undefined);
    const slots = new SharedSlots(connectionSlots);
    this.#server.on('connection', (socket: Socket) => {
      const slot = slots.take(socket.remoteAddress ?? '');
      if (slot === undefined) return void socket.destroy();
      this.#sockets.add(socket);
      socket.once('close', () => {
        slot[Symbol.dispose]();
        this.#sockets.delete(socket);
      });
    });
    this.#running = this.#run();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #run(): Promise<void> {
    const { host, log, onListening, port, world } = this.#options;
    const { signal } = this.#stop;
    let lastError = '';
    using status = new WorkStatus('kubeletPort', { world });
    for (let pauseMs = retryMsMin; !signal.aborted; pauseMs = nextBackoffDelay(pauseMs, retryMsMax)) {
      try {
        await this.#renewCertificate().catch((error: unknown) => {
          if (this.#certificate !== undefined) this.#options.onRenewalFailure?.();
          throw error;
        });
        if (!this.#server.listening && !signal.aborted) {
          await once(this.#server.listen(port, host), 'listening');
          onListening((this.#server.address() as AddressInfo).port);
        }
        lastError = '';
        status.succeeded();
      } catch (error) {
        // The first attempts come before the agent has a session.
        if (this.#certificate !== undefined) status.failed(error);
        const isStarting = this.#certificate === undefined && pauseMs < retryMsMax;
        if (!isStarting && messageOf(error) !== lastError) {
          lastError = messageOf(error);
          log.warn({ error: lastError, host, port }, 'cannot serve the kubelet port; retrying. See --kubelet-port');
        }
      }
      await world.timers.sleep(pauseMs, signal).catch(() => undefined);
    }
  }

  async #renewCertificate(): Promise<void> {
    const { askCertificate, host, identity, world } = this.#options;
    const { caCertificate: caBundle, nodeName } = identity();
    if (this.#certificate?.caBundle === caBundle && world.clock.wallMs() < this.#certificate.renewAtMs) return;
    const key = newPrivateKey();
    const cert = await askCertificate(certificateRequest(key, nodeName));
    this.#server.setSecureContext({ key, cert, ca: caBundle, ciphers: aeadCipherSuites, minVersion: 'TLSv1.2' });
    const issued = new X509Certificate(cert);
    const halfLifeMs = (issued.validToDate.getTime() - issued.validFromDate.getTime()) / 2;
    const renewAtMs = world.clock.wallMs() + (issued.checkIP(host) === undefined ? unnamedRenewalMs : halfLifeMs);
    this.#certificate = { caBundle, renewAtMs };
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const socket = request.socket as TLSSocket;
    const page = endpointOf(this.#options.pages, request);
    // A 403 that names `nodes/proxy` would invite granting that permission to a scraper.
    const subresources = [...(page?.subresources ?? [request.url?.startsWith('/metrics/') ? 'metrics' : 'proxy'])];
    // A resumed session counts as authorized even when the client has no certificate.
    const certificate = (socket.authorized ? socket.getPeerX509Certificate()?.raw : undefined) ?? Buffer.alloc(0);
    try {
      const asked = { authorization: request.headers.authorization ?? '', certificate, subresources };
      const review = await this.#access.review(asked, socket.remoteAddress ?? '');
      if (review === undefined) respondText(response.setHeader('retry-after', 1), 429, 'Too many requests');
      else if (review.user === '') respondText(response, 401, 'Unauthorized');
      else if (!review.allowed)
        respondText(
          response,
          403,
          `Forbidden (user=${review.user}, verb=get, resource=nodes, subresource=${subresources[0]})`,
        );
      else if (page === undefined)
        respondText(response, 404, `this port serves ${[...this.#options.pages.keys()].join(', ')}`);
      else await serveEndpoint(page, request, response);
    } catch (error) {
      this.#options.log.debug({ error: messageOf(error) }, 'cannot authorize a request to the kubelet port');
      respondText(response, 503, 'the request cannot be authorized, because no server is reachable');
    }
  }
}

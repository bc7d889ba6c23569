import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingHttpHeaders, type RequestListener, type RequestOptions, request } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { ProxyCertificate, ProxyRoute, ProxyRule, RouteFilter, RouteTarget } from '@berth/api';
import type { ProxyEndpoints, ProxyReport, ProxySectionEntry } from '@berth/api/ingress';
import { requestLogDescriptor } from '@berth/proxy';
import { freePorts, temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import { HaproxyProcess } from '../../../packages/node-agent/src/ingress/haproxy-process.ts';
import { IngressProxy, type IngressProxyOptions } from '../../../packages/node-agent/src/ingress/ingress-proxy.ts';
import { type TrafficInstruments, trafficInstruments } from '../../../packages/node-agent/src/ingress/traffic-meter.ts';
import { silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { NodeReach } from '../../../packages/node-agent/src/network/node-reach.ts';

export type Entries = Record<string, ProxySectionEntry>;

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** What an echo server received. */
export interface Echo {
  readonly name: string;
  readonly url: string;
  readonly headers: Record<string, string>;
}

/** The proxy runs with the rules of the request log, as in a cluster, but nothing reads the lines. */
const discardedLog: NonNullable<IngressProxyOptions['requestLog']> = {
  failures: [],
  update: () => undefined,
  loggingOf: async () => ({
    logsRequests: true,
    launcher: ['sh', '-c', `exec "$@" ${requestLogDescriptor}>/dev/null`, 'sh'],
    needsNewMaster: false,
  }),
};

/** The agent's supervisor with the real HAProxy on loopback. It has the frontends `http` (80) and `tls` (443). */
export class ProxyLab implements AsyncDisposable {
  readonly metrics: TrafficInstruments = trafficInstruments();
  readonly reach: NodeReach = new NodeReach('here');
  readonly haproxy: HaproxyProcess;
  readonly httpPort: number;
  readonly tlsPort: number;
  /** The fields of the warnings in the agent's log. */
  readonly warnings: object[] = [];
  /** How far the agent's monotonic clock is ahead. */
  aheadMs = 0;
  report: ProxyReport | undefined;
  onReport: ((report: ProxyReport) => void) | undefined;
  proxy: IngressProxy;
  readonly #stack = new AsyncDisposableStack();
  readonly #options: IngressProxyOptions;
  readonly #directory: string;

  static async open(
    commands: IngressProxyOptions['commands'] = new HostCommands(undefined),
    cpus?: number,
  ): Promise<ProxyLab> {
    return new ProxyLab(await temporaryDirectory('proxy'), await freePorts(2), commands, cpus);
  }

  private constructor(
    directory: AsyncDisposable & { path: string },
    [httpPort = 0, tlsPort = 0]: readonly number[],
    commands: IngressProxyOptions['commands'],
    cpus: number | undefined,
  ) {
    this.#directory = this.#stack.use(directory).path;
    this.httpPort = httpPort;
    this.tlsPort = tlsPort;
    const network = { launcher: [], listenAddress: '127.0.0.1', nameServer: '127.0.0.1:9', connect: async () => {} };
    const warn = (fields: object) => void this.warnings.push(fields);
    this.#options = {
      commands,
      cpus,
      directory: join(directory.path, 'proxy'),
      network: Promise.resolve(network),
      clusterDomain: 'cluster.local',
      reach: this.reach,
      requestLog: discardedLog,
      metrics: this.metrics,
      world: {
        ...realWorld,
        clock: { ...realWorld.clock, monotonicMs: () => realWorld.clock.monotonicMs() + this.aheadMs },
      },
      log: { ...silentLog, warn, error: warn },
      onReport: (report) => {
        this.report = report;
        this.onReport?.(report);
      },
    };
    this.haproxy = new HaproxyProcess(this.#options);
    this.proxy = new IngressProxy(this.#options);
    this.#stack.defer(() => this.haproxy.remove());
    this.#stack.defer(() => this.proxy[Symbol.asyncDispose]());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  async restartAgent(change: Partial<IngressProxyOptions> = {}): Promise<void> {
    await this.proxy[Symbol.asyncDispose]();
    this.proxy = new IngressProxy({ ...this.#options, ...change });
  }

  /** Throws if the proxy does not become ready. */
  async serve(entries: Entries): Promise<void> {
    await this.proxy.apply({
      http: { kind: 'frontend', port: 80, protocol: 'http' },
      tls: { kind: 'frontend', port: 443, protocol: 'tls' },
      'bind-http': { kind: 'binding', frontend: 'http', port: this.httpPort },
      'bind-tls': { kind: 'binding', frontend: 'tls', port: this.tlsPort },
      ...entries,
    });
    if (this.report?.status?.state === 'failed') throw new Error(this.report.status.message);
  }

  get(host: string, path: string, options: RequestOptions & { body?: string } = {}): Promise<Reply> {
    const { promise, resolve, reject } = Promise.withResolvers<Reply>();
    const target = { host: '127.0.0.1', port: this.httpPort, path, agent: false };
    request({ ...target, ...options, headers: { host, ...options.headers } }, (response) => {
      text(response).then(
        (body) => resolve({ status: response.statusCode ?? 0, headers: response.headers, body }),
        reject,
      );
    })
      .on('error', reject)
      .end(options.body);
    return promise;
  }

  async echo(host: string, path: string, options: RequestOptions = {}): Promise<Echo> {
    const { status, body } = await this.get(host, path, options);
    if (status !== 200) throw new Error(`${host}${path} responded with ${status}`);
    return JSON.parse(body) as Echo;
  }

  /** Listens on loopback until the lab closes, and returns the port. */
  async listen(server: Server): Promise<number> {
    const sockets = new Set<Socket>();
    server.on('connection', (socket) => sockets.add(socket)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#stack.defer(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    return (server.address() as AddressInfo).port;
  }

  /** The endpoints of a Service with one pod. By default, the pod responds with an `Echo`. */
  async service(name: string, handler: RequestListener = echoing(name)): Promise<Entries> {
    return { [`endpoints-${name}`]: endpoints(name, [await this.listen(createServer(handler))]) };
  }

  async certificate(name: string, keyType = 'ec -pkeyopt ec_paramgen_curve:P-256'): Promise<ProxyCertificate> {
    const [key, chain] = [join(this.#directory, 'key.pem'), join(this.#directory, 'chain.pem')];
    const args = `req -x509 -newkey ${keyType} -nodes -subj /CN=${name} -addext subjectAltName=DNS:${name}`;
    await promisify(execFile)('openssl', [...args.split(' '), '-keyout', key, '-out', chain]);
    return { kind: 'certificate', chainPem: await readFile(chain, 'utf8'), keyPem: await readFile(key, 'utf8') };
  }
}

export function echoing(name: string): RequestListener {
  return ({ url, headers }, response) => response.end(JSON.stringify({ name, url, headers }));
}

export function endpoints(name: string, ports: readonly number[]): ProxyEndpoints {
  return {
    kind: 'endpoints',
    service: { namespace: 'shop', name, port: 80 },
    endpoints: ports.map((port) => ({
      family: 'IPv4',
      address: '127.0.0.1',
      port,
      pod: `${name}-${port}`,
      revision: `r${port}`,
    })),
  };
}

export function target(name: string, more: Partial<RouteTarget> = {}): RouteTarget {
  return { weight: 1, service: { namespace: 'shop', name, port: 80 }, ...more };
}

export function route(to: string | readonly RouteTarget[], more: Partial<ProxyRoute> = {}): ProxyRoute {
  const targets = typeof to === 'string' ? [target(to)] : to;
  const source = { kind: 'Ingress', namespace: 'shop', name: 'web' };
  return { kind: 'route', source, action: { type: 'forward', targets }, ...more };
}

export function prefix(value: string, key: string, more: Partial<ProxyRule> = {}): ProxyRule {
  return { route: key, path: { type: 'prefix', value }, ...more };
}

export function host(name: string, rules: readonly ProxyRule[], more: object = {}): Entries {
  const entry = { kind: 'host', frontend: 'http', host: name, rules, ...more } as const;
  return { [`host-${entry.frontend}-${name}`]: entry };
}

/** A host whose every request goes to the route. */
export function site(name: string, served: ProxyRoute, path = '/'): Entries {
  return { ...host(name, [prefix(path, `route-${name}`)]), [`route-${name}`]: served };
}

/** A host whose requests pass the filters on their way to the Service `a`. */
export function filtered(name: string, ...filters: readonly RouteFilter[]): Entries {
  return site(name, route('a', { filters }));
}

/** The same in a second namespace. */
export function filteredInBlog(name: string, ...filters: readonly RouteFilter[]): Entries {
  return site(name, route('a', { filters, source: { kind: 'Ingress', namespace: 'blog', name: 'web' } }));
}

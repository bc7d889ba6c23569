import { X509Certificate } from 'node:crypto';
import {
  type ApiObject,
  customKinds,
  type Kind,
  kinds,
  type ProxyHost,
  type ProxyRoute,
  type ProxyRule,
  type ProxyTlsHost,
} from '@berth/api';
import { gatewayDefinitions } from '@berth/api/ingress';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import {
  type CertificateDetails,
  certificatePem,
  tlsData,
} from '../../../../test/support/controllers/test-certificate.ts';
import { readKeyPair } from '../../../world/src/index.ts';
import type { KindView } from '../../src/controller.ts';
import { ingressClassController } from '../../src/routes/ingress/default-classes.ts';
import { connectRouteCompiler } from '../../src/routes/inputs/compiler-ports.ts';
import { certificateCopyController } from '../../src/routes/status/certificate-copy-controller.ts';
import type { ProxyReach } from '../../src/routes/status/gateway-status.ts';
import { routeStatusController } from '../../src/routes/status/route-status-controller.ts';
import { routeTable } from '../../src/routes/table/route-compiler.ts';

const allKinds = [...kinds, ...gatewayDefinitions.flatMap((definition) => customKinds(definition))];

export interface RequestDetails {
  readonly gateway?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A cluster with the route controllers. It answers requests from the route table, by the rules of the table's types. */
export class RouteCluster extends FakeCluster {
  reach: ProxyReach = { addresses: ['192.0.2.1'] };
  readonly #indexes = new Map<string, KindView<ApiObject>>();
  readonly #loops = new Loops(this, [
    ingressClassController,
    certificateCopyController,
    routeStatusController(() => this.reach),
  ]);

  constructor(ingress = 'on') {
    super();
    connectRouteCompiler(this, { readKeyPair });
    this.add('ConfigMap', 'kube-system/berth-network', { data: { overlay: 'on', policies: 'enforce', ingress } });
  }

  /** Returns the same index each time, as a server's cache does, so that the compiler reuses its results. */
  override of<T extends ApiObject>(kind: Kind<T>): KindView<T>;
  override of(resource: string): KindView<ApiObject>;
  override of<T extends ApiObject>(kind: Kind<T> | string): KindView<T> {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    const index = this.#indexes.get(resource) ?? super.of<ApiObject>(resource);
    this.#indexes.set(resource, index);
    return index as unknown as KindView<T>;
  }

  override kinds(): readonly Kind[] {
    return allKinds;
  }

  /** Creates an object one second after the previous one, and runs the controllers. */
  add(
    kind: string,
    key: string,
    { metadata, ...content }: { readonly metadata?: object; readonly [field: string]: unknown },
  ): void {
    const { apiVersion, resource } = allKinds.find((each) => each.kind === kind) as Kind;
    const [name, namespace] = key.split('/').reverse();
    this.advance(1_000);
    this.create(resource, { apiVersion, kind, metadata: { name, namespace, ...metadata }, ...content });
    this.settle();
  }

  replaceSpec(resource: string, key: string, spec: object): void {
    this.edit(resource, key, () => ({ spec }));
    this.settle();
  }

  settle(): void {
    this.#loops.settle();
  }

  wait(ms: number): void {
    this.advance(ms);
    this.#loops.wakeDue();
    this.settle();
  }

  /** Each Service has a ready endpoint. */
  addServices(...keys: readonly string[]): void {
    const ports = [{ name: 'web', port: 80 }];
    for (const key of keys) {
      const metadata = { labels: { 'kubernetes.io/service-name': key.split('/')[1] } };
      this.add('EndpointSlice', key, {
        metadata,
        addressType: 'IPv4',
        ports,
        endpoints: [{ addresses: ['192.0.2.9'] }],
      });
      this.add('Service', key, { spec: { ports } });
    }
  }

  /** The certificate's subject is the key of the Secret, so that a test can see which one is served. */
  addCertificate(key: string, details?: CertificateDetails): void {
    this.add('Secret', key, { data: tlsData(certificatePem(key, details)) });
  }

  /** The key of the Secret for a server name, `passthrough to SERVICE`, or undefined if the handshake fails. */
  handshake(name: string, gateway?: string): string | undefined {
    const table = routeTable(this);
    const { certificate = '', route = '' } = this.#entryFor<ProxyTlsHost>('tlsHost', gateway, 443, name) ?? {};
    const [found, stream] = [table[certificate], table[route]];
    if (found?.kind === 'certificate') return new X509Certificate(found.chainPem).subject.slice('CN='.length);
    return stream?.kind === 'route' ? `passthrough to ${outcomeOf(stream)}` : undefined;
  }

  routeFor(url: string, details: RequestDetails = {}): ProxyRoute | undefined {
    const { hostname, pathname, protocol } = new URL(url);
    const host = this.#entryFor<ProxyHost>('host', details.gateway, protocol === 'https:' ? 443 : 80, hostname);
    const rule = host?.rules.find((each) => matches(each, pathname, details));
    return routeTable(this)[rule?.route ?? ''] as ProxyRoute | undefined;
  }

  /** The Services that receive the request, or the status of the response. */
  request(url: string, details: RequestDetails = {}): string | number {
    const route = this.routeFor(url, details);
    return route === undefined ? 404 : outcomeOf(route);
  }

  #entryFor<T extends ProxyHost | ProxyTlsHost>(
    kind: T['kind'],
    gateway: string | undefined,
    port: number,
    name: string,
  ): T | undefined {
    const entries = Object.entries(routeTable(this));
    const [frontend] =
      entries.find(([, each]) => each.kind === 'frontend' && each.gateway === gateway && each.port === port) ?? [];
    const covers = (entry: T): boolean => {
      if (!entry.host.startsWith('*')) return entry.host === name;
      const depth = name.split('.').length - entry.host.split('.').length;
      return name.endsWith(entry.host.slice(1)) && (depth === 0 || !('singleLabel' in entry));
    };
    const length = ({ host }: T): number => (host === name ? 1_000 : host.length);
    return entries
      .map(([, entry]) => entry as T)
      .filter((entry) => entry.kind === kind && entry.frontend === frontend && covers(entry))
      .sort((left, right) => length(right) - length(left))[0];
  }
}

function matches({ headers = [], method, path }: ProxyRule, requested: string, details: RequestDetails): boolean {
  const isPath = {
    exact: () => requested === path.value,
    prefix: () => `${requested}/`.startsWith(path.value.replace(/\/?$/, '/')),
    regex: () => new RegExp(`^(?:${path.value})$`, path.ignoreCase ? 'i' : '').test(requested),
  }[path.type]();
  const isMethod = method === undefined || method === (details.method ?? 'GET');
  return isPath && isMethod && headers.every(({ name, value }) => details.headers?.[name] === value);
}

function outcomeOf({ action }: ProxyRoute): string | number {
  if (action.type !== 'forward') return action.status;
  return action.targets.map(({ service }) => (service ? `${service.namespace}/${service.name}` : 500)).join(' ');
}

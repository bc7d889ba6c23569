/** Measures what one change costs a server with 500 and with 5,000 Ingresses, ten in each namespace. */

import { type Kind, kinds, resources } from '../../../packages/api/src/index.ts';
import { proxyProvider } from '../../../packages/control-plane/src/ingress/proxy-provider.ts';
import { SectionFeed } from '../../../packages/control-plane/src/sections/section-feed.ts';
import type { SectionContext } from '../../../packages/control-plane/src/sections/section-provider.ts';
import {
  type AnyObject,
  reviewRouteObject,
  routeCompiler,
  type View,
} from '../../../packages/controllers/src/index.ts';
import { objectKey } from '../../../packages/controllers/src/object-key.ts';
import { proxyServiceController } from '../../../packages/controllers/src/proxy/proxy-service-controller.ts';
import { certificateCopyController } from '../../../packages/controllers/src/routes/status/certificate-copy-controller.ts';
import { entranceStatusController } from '../../../packages/controllers/src/routes/status/entrance-status.ts';
import { routeStatusController } from '../../../packages/controllers/src/routes/status/route-status-controller.ts';
import { ObjectIndex } from '../../../packages/registry/src/cache/object-index.ts';
import type { ObjectChange } from '../../../packages/registry/src/index.ts';
import { realWorld } from '../../../packages/world/src/index.ts';

/** With few rounds, garbage collection makes a median of about 1 ms vary widely. */
const rounds = 401;
const slowRounds = 21;
const ingresses = resources.ingresses.resource;
const now = { wallMs: 0, monotonicMs: 0, observingSinceMonotonicMs: 0 };
const reachOf = () => ({ addresses: ['192.0.2.1'] });

/** The parts of a server that work on routes, without the API and the store. */
class RouteServer {
  readonly #indexes = new Map<string, ObjectIndex>();
  readonly view = { of: this.#of.bind(this), kinds: () => kinds, revision: 1 } as unknown as View;
  readonly #feed = new SectionFeed(
    proxyProvider(routeCompiler),
    { cache: this.view, world: realWorld } as unknown as SectionContext,
    () => undefined,
  );
  readonly #queues = [
    routeStatusController(reachOf),
    entranceStatusController(reachOf),
    certificateCopyController,
    proxyServiceController(routeCompiler),
  ].map((controller) => ({ controller, keys: new Set<string>() }));
  #sent: ReadonlyMap<string, string> | undefined;

  put(resource: string, object: object): void {
    const after = object as AnyObject;
    this.#of(resource).put(objectKey(after), after);
    this.#feed.consider({ resource, key: objectKey(after), after, revision: 1 } as ObjectChange);
    for (const { controller, keys } of this.#queues)
      for (const watch of controller.watches.filter((each) => each.resource === resource))
        for (const key of watch.keys(after, this.view, resource)) keys.add(key);
  }

  /** Runs the controllers until their writes cause no further work. */
  reconcile(): void {
    while (this.#queues.some(({ keys }) => keys.size > 0))
      for (const { controller, keys } of this.#queues)
        for (const key of keys) {
          keys.delete(key);
          for (const write of controller.reconcile(this.view, key, now).writes)
            if ('object' in write && 'resource' in write) this.put(write.resource, write.object);
        }
  }

  updateNode(): void {
    const section = this.#feed.read('n1');
    this.#feed.encoder.difference(this.#sent ?? new Map(), section.entries);
    this.#sent = section.entries;
  }

  #of(kind: Kind | string): ObjectIndex {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    if (!this.#indexes.has(resource)) this.#indexes.set(resource, new ObjectIndex(resource));
    return this.#indexes.get(resource) as ObjectIndex;
  }
}

function ingressSpec(at: number, path: string, label = `h${at}`): object {
  const backend = { service: { name: `web-${at}`, port: { number: 80 } } };
  const paths = ['/', path].map((each) => ({ path: each, pathType: 'Prefix', backend }));
  return { ingressClassName: 'berth', rules: [{ host: `${label}.example.test`, http: { paths } }] };
}

function serverWith(count: number): RouteServer {
  const server = new RouteServer();
  server.put('namespaces', { metadata: { name: 'kube-system' } });
  server.put('nodes', { metadata: { name: 'n1' }, spec: {} });
  server.put(resources.ingressClasses.resource, {
    metadata: { name: 'berth' },
    spec: { controller: 'berth.dev/ingress' },
  });
  server.put(resources.entrances.resource, { metadata: { name: 'default' } });
  for (let at = 0; at < count; at += 1) {
    const metadata = { namespace: `team-${Math.floor(at / 10)}`, name: `web-${at}` };
    server.put('services', { metadata, spec: { ports: [{ port: 80 }] } });
    server.put(ingresses, { kind: 'Ingress', metadata, spec: ingressSpec(at, '/api') });
  }
  server.reconcile();
  server.updateNode();
  return server;
}

/** The median CPU time of each stage, in milliseconds. */
function measure(count: number): ReadonlyMap<string, number> {
  const server = serverWith(count);
  const samples = new Map<string, number[]>();
  const time = (stage: string, work: () => unknown): void => {
    const before = process.cpuUsage();
    work();
    const { system, user } = process.cpuUsage(before);
    samples.set(stage, [...(samples.get(stage) ?? []), (system + user) / 1_000]);
  };
  for (let round = 0; round < rounds; round += 1) {
    const stored = server.view.of(ingresses).get('team-0/web-0') as AnyObject;
    const changed = { ...stored, spec: ingressSpec(0, `/v${round}`) };
    time('a changed Ingress, in all', () => {
      time('admission', () => reviewRouteObject(server.view, ingresses, changed));
      server.put(ingresses, changed);
      time('compilation and merge', () => routeCompiler.routeTable(server.view));
      time('controllers', () => server.reconcile());
      time('update of a node', () => server.updateNode());
    });
    time('a changed Secret that no route uses', () => {
      server.put('secrets', { metadata: { namespace: 'team-0', name: 'password' } });
      server.reconcile();
      server.updateNode();
    });
  }
  for (let round = 0; round < slowRounds; round += 1) {
    const stored = server.view.of(ingresses).get('team-0/web-0') as AnyObject;
    time('an Ingress with a new host', () => {
      server.put(ingresses, { ...stored, spec: ingressSpec(0, '/api', `new${round}`) });
      server.reconcile();
      server.updateNode();
    });
    time('a changed Service', () => {
      server.put('services', { ...server.view.of('services').get('team-0/web-0') });
      server.reconcile();
      server.updateNode();
    });
  }
  return new Map([...samples].map(([stage, all]) => [stage, all.sort((a, b) => a - b)[all.length >> 1] ?? 0]));
}

// The first run warms up the JavaScript engine.
const [, small, large] = [measure(500), measure(500), measure(5_000)];
process.stdout.write('| stage | 500 Ingresses | 5,000 Ingresses | ratio |\n| --- | --- | --- | --- |\n');
for (const [stage, smallMs] of small) {
  const largeMs = large.get(stage) ?? 0;
  process.stdout.write(
    `| ${stage} | ${smallMs.toFixed(1)} ms | ${largeMs.toFixed(1)} ms | ${(largeMs / smallMs).toFixed(1)} |\n`,
  );
}

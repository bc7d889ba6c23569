import { ApiError, type ApiObject, type Kind, type Pod, resources, type Service } from '@berth/api';
import { acmeObjectNames } from '@berth/api/ingress';
import {
  entranceFindings,
  type MissingReference,
  type RouteFindings,
  routeFindings,
  systemNamespace,
} from '@berth/controllers';
import type { Fork } from '../fork/fork.ts';
import { modelContext } from '../fork/machines.ts';
import { assumedCertificate, assumedUsers, withProxies } from '../model/route-stand-ins.ts';
import { openSimulatedCluster } from '../serve/simulated-cluster.ts';
import { selects } from './controller-workloads.ts';
import { fieldAt, groupOf, keyOf, kindRole, listAt, textsAt } from './input-kinds.ts';

/** The others would compile the routes again after each write. */
const controllers = ['custom-definition', 'ingress-classes', 'network-settings', 'system-namespaces'];
/** Long enough for the cache and for these controllers. */
const settleMs = 1_000;

/** A new cluster in memory, with the real admission and route compiler. */
export class TrialCluster implements AsyncDisposable {
  /** `KIND NAMESPACE/NAME` of the Services and Secrets that stand for missing ones. */
  readonly assumed: Set<string> = new Set();
  readonly #fork: Fork;
  readonly #namespaces = new Set<string>();
  #certificate: Readonly<Record<string, string>> | undefined;

  private constructor(fork: Fork) {
    this.#fork = fork;
  }

  static async open(nowMs: number): Promise<TrialCluster> {
    const topology = { dataCenters: 1, nodesPerDataCenter: 1, servers: 1, demo: false };
    return new TrialCluster(await openSimulatedCluster(topology, nowMs, { controllers }));
  }

  /** Creates or replaces an object. Resolves to the reason if the API rejects it. */
  async write(given: ApiObject): Promise<string | undefined> {
    const { core, world } = this.#fork;
    const kind = this.#kindOf(given);
    if (kind === undefined) {
      const served = core.registry.kinds.all.find((each) => each.kind === given.kind)?.apiVersion;
      return `Berth does not serve ${given.kind} in ${given.apiVersion}; convert it to ${served}`;
    }
    const { name = '', namespace } = given.metadata;
    if (kind.namespaced && namespace !== undefined && !this.#namespaces.has(namespace))
      await this.write({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
    if (kind === resources.namespaces) this.#namespaces.add(name);
    const object = portable(given, kind);
    // An unknown field of a route can be a restriction. Other kinds only provide what routes refer to.
    const context = { ...modelContext, fieldValidation: kind.group === '' ? 'Ignore' : 'Strict' } as const;
    const where = kind.namespaced ? { namespace: namespace ?? '', name } : { name };
    const write = core.registry.create(kind, where.namespace, object, context).catch((error: unknown) => {
      if (!(error instanceof ApiError && error.reason === 'AlreadyExists')) throw error;
      return core.registry.patch(kind, where, 'object', { type: 'merge', value: object }, context);
    });
    try {
      await world.run(write);
      // The older of two routes gets a contested host or path, and ages are in seconds.
      if (kindRole(object)?.role === 'route') await world.runFor(1_000);
      return undefined;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return `the API rejects it: ${error.message}; correct the manifest`;
    }
  }

  /** Serves the kind of an object without a schema, as if its controller's definition were installed. */
  async define(object: Pick<ApiObject, 'apiVersion' | 'kind'>): Promise<void> {
    if (this.#kindOf(object) !== undefined) return;
    const { apiVersion = '', kind = '' } = object;
    const [group, plural] = [groupOf(object), `${kind.toLowerCase().replace(/y$/, 'ie')}s`];
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const versions = [{ name: apiVersion.slice(group.length + 1), served: true, storage: true, schema }];
    await this.write({
      apiVersion: resources.customResourceDefinitions.apiVersion,
      kind: resources.customResourceDefinitions.kind,
      metadata: { name: `${plural}.${group}` },
      ...{ spec: { group, scope: 'Namespaced', names: { kind, plural }, versions } },
    });
    await this.#fork.world.runFor(settleMs);
  }

  /** A fork opens no connection, so nothing is ordered. */
  async turnOnAcme(): Promise<void> {
    const data = { directory: 'https://acme.invalid/directory', acceptTerms: 'true' };
    const metadata = { namespace: systemNamespace, name: acmeObjectNames.settings };
    await this.write({ apiVersion: 'v1', kind: 'ConfigMap', metadata, ...{ data } });
  }

  /** Creates a stand-in, or adds a port to one. Resolves to false if that changes nothing. */
  async assume(missing: Extract<MissingReference, { readonly key: string }>): Promise<boolean> {
    const [namespace = '', name = ''] = missing.key.split('/');
    const base = {
      apiVersion: 'v1',
      kind: missing.type === 'service' ? 'Service' : 'Secret',
      metadata: { namespace, name },
    };
    const id = `${base.kind} ${missing.key}`;
    let content: object;
    if (missing.type === 'service') {
      const stored = this.#fork.core.cache.of(resources.services).get(missing.key);
      if (stored !== undefined && (!this.assumed.has(id) || missing.port === undefined)) return false;
      content = { spec: { clusterIP: 'None', ports: withPort(stored, missing.port) } };
    } else if (missing.type === 'users') content = { data: assumedUsers };
    else {
      this.#certificate ??= await assumedCertificate(this.#fork.world);
      content = { type: 'kubernetes.io/tls', data: this.#certificate };
    }
    if ((await this.write({ ...base, ...content })) !== undefined) return false;
    this.assumed.add(id);
    await this.#fork.world.runFor(1);
    return true;
  }

  /** `workloads` show the labels and ports of the pods behind the Services. */
  async findings(workloads: readonly ApiObject[]): Promise<{
    readonly routes: readonly RouteFindings[];
    readonly entrances: ReadonlyMap<string, readonly string[]>;
  }> {
    const { core, world } = this.#fork;
    await world.runFor(settleMs);
    const byNamespace = Map.groupBy(workloads, ({ metadata }) => metadata.namespace);
    const routes = routeFindings(withProxies(core.cache), {
      nowMs: world.clock.wallMs(),
      isKnownSecret: (key) => !this.assumed.has(`Secret ${key}`),
      podsOf(key) {
        const service = core.cache.of(resources.services).get(key);
        return service === undefined ? [] : podsBehind(service, byNamespace.get(service.metadata.namespace) ?? []);
      },
    });
    return { routes, entrances: entranceFindings(core.cache) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#fork[Symbol.asyncDispose]();
  }

  #kindOf(object: Pick<ApiObject, 'apiVersion' | 'kind'>): Kind | undefined {
    const { all } = this.#fork.core.registry.kinds;
    return all.find(({ apiVersion, kind }) => apiVersion === object.apiVersion && kind === object.kind);
  }
}

/** Without what another cluster has assigned, and what would need addresses or ports of this one. */
function portable({ status: _status, ...object }: ApiObject & { readonly status?: unknown }, kind: Kind): ApiObject {
  const { annotations, labels, name = '', namespace } = object.metadata;
  const metadata = {
    name,
    ...(kind.namespaced && { namespace }),
    ...(labels && { labels }),
    ...(annotations && { annotations }),
  };
  if (kind !== resources.services) return { ...object, metadata } as ApiObject;
  const { externalName, selector, sessionAffinity, type } = Object(fieldAt(object, 'spec')) as Service['spec'];
  const ports = listAt(object, 'spec.ports').map((port) => ({ ...Object(port), nodePort: undefined }));
  const isHeadless = fieldAt(object, 'spec.clusterIP') === 'None';
  const address = type === 'ExternalName' ? { type, externalName } : isHeadless && { clusterIP: 'None' };
  return JSON.parse(JSON.stringify({ ...object, metadata, spec: { ...address, ports, selector, sessionAffinity } }));
}

function withPort(service: Service | undefined, wanted: string | undefined): readonly object[] {
  const ports = service?.spec.ports ?? [];
  if (wanted === undefined) return ports;
  const isNumber = /^\d+$/.test(wanted);
  const port = isNumber ? Number(wanted) : 65_535 - ports.length;
  return [...ports, { name: isNumber ? `port-${wanted}` : wanted, port }];
}

/** Without a workload in the input, a pod has the labels of the selector. */
function podsBehind(service: Service, workloads: readonly ApiObject[]): readonly Pod[] {
  const { selector = {} } = service.spec;
  const templates = workloads
    .map((workload) => ({
      labels: textsAt(workload, 'spec.template.metadata.labels'),
      ports: listAt(workload, 'spec.template.spec.containers').flatMap((container) =>
        listAt(container, 'ports').map(Object),
      ),
    }))
    .filter(({ labels }) => selects(selector, labels));
  return (templates.length > 0 ? templates : [{ labels: selector, ports: [] }]).map(({ labels, ports }) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: service.metadata.namespace ?? '', name: 'assumed', uid: keyOf(service), labels },
    spec: { nodeName: 'assumed', containers: [{ name: 'assumed', ports }] },
  }));
}

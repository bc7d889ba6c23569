// A deploy requests all that it will read at once, so that a distant server costs few round trips.

import { imageNamespace, nodeImages, resources } from '@berth/api';
import { localityTest, refuseOldServers, userName } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import {
  hasNamespace,
  liveServices,
  managedKinds,
  mayCreate,
  objectsOf,
  readTurnAhead,
  releaseSelector,
  resourceOf,
  SharedReads,
  type SharingClient,
} from '@berth/stack';
import type { Timers } from '@berth/world';
import { ApiClient, type ApiRequest } from '../client/api-client.ts';
import { omittedMounts } from '../client/omitted-mounts.ts';
import { NamespaceImages } from '../image/node-images.ts';
import { missingBackupLines } from './backup-warning.ts';
import type { StackContext } from './stack-context.ts';

const nodePath = `/${nodeImages.plural}/`;

/** Shares reads as `SharedReads` does, and also the inspections of images. It retries its requests. */
class SharedClient extends ApiClient implements SharingClient {
  readonly #client: ApiClient;
  readonly #reads: SharedReads;

  constructor({ client, world }: StackContext) {
    super(client.access);
    this.#client = client.withRetries(world);
    this.#reads = new SharedReads(this.#client, world.clock);
  }

  override json<T>(request: ApiRequest): Promise<T> {
    return (request.signal ? this.#client : this.#reads).json(request);
  }

  override text(request: ApiRequest): Promise<string> {
    const { body, method = 'GET', path, signal } = request;
    const ask = () => this.#client.text(request);
    if (method === 'GET') return ask();
    if (!path.includes(nodePath)) return ask().finally(() => this.forgetReads());
    // Only a pull has a time limit. Loads and pulls change nothing but the images of nodes, which may share an engine.
    if (path.endsWith('/inspect') && signal === undefined) return this.#reads.shared(JSON.stringify([path, body]), ask);
    return ask().finally(() => this.#reads.forgetMatching(nodePath));
  }

  override open(request: ApiRequest): ReturnType<ApiClient['open']> {
    return this.#client.open(request);
  }

  override asOf(moment: string): ApiClient {
    return this.#client.asOf(moment);
  }

  override withRetries(): ApiClient {
    return this;
  }

  forgetReads(): void {
    this.#reads.forgetReads();
  }
}

/** The context with a client that all later calls of `sharing` use. */
export function withSharedClient(context: StackContext): StackContext {
  return { ...context, sharedClient: context.sharedClient ?? new SharedClient(context) };
}

/** For the steps that plan a release or report its result. Its waits forget the reads, so they can poll. */
export function sharing(context: StackContext): StackContext {
  const { sharedClient: client = new SharedClient(context), world } = context;
  const timers: Timers = {
    after: (delayMs, run) => world.timers.after(delayMs, run),
    every: (intervalMs, run) => world.timers.every(intervalMs, run),
    soon: (run) => world.timers.soon(run),
    sleep: (delayMs, signal) => world.timers.sleep(delayMs, signal).finally(() => client.forgetReads()),
  };
  return { ...context, client, sharedClient: client, world: { ...world, timers } };
}

/** The releases come first, because their state must not be newer than that of the objects. */
const listedKinds = [
  ...[resources.stackReleases, resources.secrets, resources.configMaps, resources.services, resources.ingresses],
  ...[resources.deployments, resources.daemonSets, resources.jobs, resources.cronJobs, resources.networkPolicies],
  ...[resources.routeMiddlewares, resources.horizontalPodAutoscalers, resources.persistentVolumeClaims],
  resources.restores,
];

/** Starts the reads of a plan. The step that needs a response reports its error. */
export function readPlanAhead(shared: StackContext): void {
  const { client, namespace } = shared;
  void Promise.allSettled([
    ...listedKinds.map((kind) => objectsOf(shared, kind)),
    ...[hasNamespace, liveServices, managedKinds, readTurnAhead, userName].map((read) => read(shared)),
    new NamespaceImages(client, namespace).nodes(),
    mayCreate(shared, resources.pods),
    refuseOldServers(client),
    client.json({ path: pathOf(resourceOf(resources.serviceAccounts), namespace, 'default') }),
    client.json({ path: pathOf(resourceOf(resources.ingressClasses), undefined, 'berth') }),
  ]);
}

/** Further images are inspected when the plan needs them. */
const inspectedAheadMax = 16;

/** Asks the nodes about the built images that they run, as the first plan will, while the Compose files are read. */
async function inspectAhead(shared: StackContext): Promise<void> {
  const images = new NamespaceImages(shared.client, shared.namespace);
  const [live, nodes] = await Promise.all([liveServices(shared), images.nodes()]);
  const ready = new Set(nodes.flatMap(({ name, ready }) => (ready ? name : [])));
  const uses = [...live.values()]
    .flatMap(({ pods }) => pods)
    .flatMap(({ spec: { containers, nodeName: node = '' } }) =>
      containers.map(({ image: name = '' }) => ({ name, node })),
    )
    .filter(({ name, node }) => ready.has(node) && imageNamespace(name) !== undefined)
    .slice(0, inspectedAheadMax);
  await Promise.all(uses.map(({ name, node }) => images.inspect(node, { name, pull: 'never', pullSecrets: [] })));
}

/** For the start of the command. The watch and the report's health each need another connection, opened meanwhile. */
export function readingAhead(context: StackContext): StackContext {
  const own = withSharedClient(context);
  readPlanAhead(sharing(own));
  inspectAhead(sharing(own)).catch(() => undefined);
  if (context.sharedClient === undefined && context.client.access.servers !== undefined)
    void Promise.allSettled([1, 2].map(async () => (await context.client.open({ path: '/version' })).resume()));
  return own;
}

/** Starts the reads of the report that follows a release. */
export function readReportAhead(shared: StackContext): void {
  const { client } = shared;
  const kinds = [resources.persistentVolumeClaims, resources.services, resources.ingresses];
  void Promise.allSettled([
    ...kinds.map((kind) => objectsOf(shared, kind)),
    objectsOf(shared, resources.secrets, releaseSelector(shared.stack)),
    omittedMounts(client, shared, () => undefined),
    missingBackupLines(shared),
    localityTest(client),
    liveServices(shared),
  ]);
}

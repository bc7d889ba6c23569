import { randomUUID } from 'node:crypto';
import { type Deployment, formatTime, type Node, type Pod } from '@berth/api';
import type { ControlPlane } from './control-planes.ts';
import { type LoadClient, mergePatch, RequestFailure, strategicPatch } from './load-client.ts';
import { inParallel, pause, until } from './waiting.ts';

export interface LoadSize {
  readonly pods: number;
  readonly nodes: number;
  /** Of one Deployment. */
  readonly replicas: number;
  /** The number of Deployments that have a Service. */
  readonly services: number;
}

export type Report = (row: string, value: number) => void;

const concurrency = 32;

function podTemplate(app: string, spec: object) {
  const resources = { requests: { cpu: '10m', memory: '16Mi' } };
  const containers = [{ name: 'main', image: 'bench:1', ports: [{ containerPort: 8080 }], resources }];
  return { metadata: { labels: { app, tier: 'bench' } }, spec: { containers, ...spec } };
}

function readyStatus({ spec }: Pod, number: number): object {
  const [now, ip] = [formatTime(Date.now()), `10.200.${(number >> 8) & 255}.${number & 255}`];
  const running = { ready: true, started: true, restartCount: 0, state: { running: { startedAt: now } } };
  return {
    ...{ phase: 'Running', startTime: now, hostIP: '10.199.0.1', podIP: ip, podIPs: [{ ip }] },
    conditions: ['Initialized', 'ContainersReady', 'Ready'].map((type) => ({
      type,
      status: 'True',
      lastTransitionTime: now,
    })),
    containerStatuses: spec.containers.map(({ image, name }) => ({ name, image, imageID: image, ...running })),
  };
}

/** The load on one control plane, in a namespace of its own. */
export class Workloads implements Disposable {
  readonly #controlPlane: ControlPlane;
  readonly #client: LoadClient;
  readonly #size: LoadSize;
  readonly #report: Report;
  readonly #namespace = `bench-${randomUUID().slice(0, 6)}`;
  readonly #root = `/api/v1/namespaces/${this.#namespace}`;
  readonly #deployments = `/apis/apps/v1/namespaces/${this.#namespace}/deployments`;

  constructor(controlPlane: ControlPlane, size: LoadSize, report: Report) {
    this.#controlPlane = controlPlane;
    this.#client = controlPlane.connect();
    this.#size = size;
    this.#report = report;
  }

  [Symbol.dispose](): void {
    this.#client[Symbol.dispose]();
  }

  async run(part: 'life' | 'api'): Promise<void> {
    await this.#addNamespace();
    await (part === 'life' ? this.#podLife('deleted') : this.#requests());
    await this.#client.send('DELETE', this.#root);
    await until(async () => !(await this.#exists(this.#root)), 250);
    await this.#settle();
  }

  /** Leaves its objects on the control plane. */
  async runUntilReady(): Promise<void> {
    await this.#addNamespace();
    await this.#podLife('ready');
  }

  /**
   * Creates the Deployments, and then a ConfigMap every 100 ms until all pods are bound. Every response other than a
   * success counts as a failure, also 429. Leaves its objects on the control plane.
   */
  async writeDuringBurst(): Promise<void> {
    const { pods, replicas } = this.#size;
    await this.#addNamespace();
    await this.#addNodes();
    const workloads = await this.#client.follow<Deployment>(this.#deployments);
    let [writes, failures, slowestMs, isOver] = [0, 0, 0, false];
    const create = async (path: string, object: object): Promise<number> => {
      const beginMs = performance.now();
      const code = await this.#client.open('POST', path, object).then(
        (response) => response.resume().statusCode ?? 0,
        () => 0,
      );
      writes++;
      slowestMs = Math.max(slowestMs, performance.now() - beginMs);
      // A conflict means that an attempt that was counted as failed has been applied.
      if (code !== 201 && code !== 409) failures++;
      return code;
    };
    const isCreated = async (at: number) =>
      [201, 409].includes(await create(this.#deployments, this.#deployment(`d-${at}`)));
    const burst = async (): Promise<void> => {
      await inParallel(pods / replicas, 8, (at) => until(() => isCreated(at), 100));
      await until(() => workloads.values().reduce((sum, { status }) => sum + (status?.replicas ?? 0), 0) >= pods, 200);
      const unbound = `${this.#root}/pods?fieldSelector=spec.nodeName%3D&limit=1`;
      await until(
        async () => (await this.#client.get<{ readonly items: readonly Pod[] }>(unbound)).items.length === 0,
        1000,
      );
      isOver = true;
    };
    const write = async (): Promise<void> => {
      for (; !isOver; await pause(100)) await create(`${this.#root}/configmaps`, { metadata: { generateName: 'c-' } });
    };
    await this.#measure(
      `pod created and bound, of ${pods}`,
      pods,
      async () => void (await Promise.all([burst(), write()])),
    );
    this.#report(`client writes while ${pods} pods are created`, writes);
    this.#report('of these, failed', failures);
    this.#report('of these, the slowest, ms', slowestMs);
  }

  #exists(path: string): Promise<boolean> {
    return this.#client.get(path).then(Boolean, () => false);
  }

  async #addNamespace(): Promise<void> {
    await this.#client.send('POST', '/api/v1/namespaces', { metadata: { name: this.#namespace } });
    await until(() => this.#exists(`${this.#root}/serviceaccounts/default`), 100);
  }

  #deployment(name: string): object {
    const template = podTemplate(name, { nodeSelector: { bench: this.#namespace } });
    return {
      metadata: { name },
      spec: { replicas: this.#size.replicas, selector: { matchLabels: { app: name } }, template },
    };
  }

  /** Deployments on Node objects. This process reports their pods as ready, and removes terminating ones. */
  async #podLife(last: 'ready' | 'deleted'): Promise<void> {
    const { pods: count, replicas, services } = this.#size;
    const client = this.#client;
    const deployments = this.#deployments;
    const nodes = await this.#addNodes();
    const queued: (() => Promise<unknown>)[] = [];
    let [bound, freeSlots] = [0, 0];
    const sendQueued = (): void => {
      for (; freeSlots > 0 && queued.length > 0; freeSlots--)
        void queued
          .shift()?.()
          .catch((error: unknown) =>
            error instanceof RequestFailure && error.code === 404 ? undefined : Promise.reject(error),
          )
          .then(() => {
            freeSlots++;
            sendQueued();
          });
    };
    const pods = await client.follow<Pod>(`${this.#root}/pods`, (pod, before) => {
      const path = `${this.#root}/pods/${pod.metadata.name}`;
      if (pod.spec.nodeName !== undefined && before?.spec.nodeName === undefined) {
        const status = readyStatus(pod, ++bound);
        queued.push(() => client.send('PATCH', `${path}/status`, { status }, strategicPatch));
      }
      if (pod.metadata.deletionGracePeriodSeconds && before?.metadata.deletionTimestamp === undefined)
        queued.push(() => client.send('DELETE', `${path}?gracePeriodSeconds=0`));
      sendQueued();
    });
    const workloads = await client.follow<Deployment>(deployments);
    const areComplete = (generation: number): boolean =>
      workloads
        .values()
        .every(
          ({ status = {} }) =>
            status.observedGeneration === generation &&
            [status.replicas, status.updatedReplicas, status.availableReplicas].every((each) => each === replicas),
        );
    const forEach = (send: (name: string) => Promise<unknown>) =>
      inParallel(count / replicas, 8, (at) => send(`d-${at}`));
    await inParallel(services, 8, (at) => {
      const spec = { selector: { app: `d-${at}` }, ports: [{ port: 8080 }] };
      return client.send('POST', `${this.#root}/services`, { metadata: { name: `d-${at}` }, spec });
    });
    await this.#settle();

    await this.#measure('pod created and bound', count, async () => {
      await forEach((name) => client.send('POST', deployments, this.#deployment(name)));
      await until(() => bound >= count);
    });
    await this.#measure('pod reported Ready', count, async () => {
      freeSlots = concurrency;
      sendQueued();
      await until(() => areComplete(1));
    });
    if (last === 'ready') return;
    await this.#measure('pod replaced in a rollout', count, async () => {
      const patch = { spec: { template: { spec: { containers: [{ name: 'main', image: 'bench:2' }] } } } };
      await forEach((name) => client.send('PATCH', `${deployments}/${name}`, patch, strategicPatch));
      await until(() => pods.size === count && areComplete(2));
    });
    await this.#measure('pod deleted', count, async () => {
      await forEach((name) => client.send('DELETE', `${deployments}/${name}?propagationPolicy=Background`));
      await until(() => pods.size === 0);
    });
    await client.send('DELETE', nodes);
  }

  /** Returns the path that selects the nodes. */
  async #addNodes(): Promise<string> {
    const { nodes, pods } = this.#size;
    const capacity = { cpu: '64', memory: '256Gi', pods: String(Math.max(110, Math.ceil((2 * pods) / nodes))) };
    const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] };
    await inParallel(nodes, 8, async (at) => {
      const name = `${this.#namespace}-${at}`;
      const labels = { 'kubernetes.io/hostname': name, bench: this.#namespace };
      await this.#client.send('POST', '/api/v1/nodes', { metadata: { name, labels } });
      await this.#client.send('PATCH', `/api/v1/nodes/${name}/status`, { status }, mergePatch);
    });
    const path = `/api/v1/nodes?labelSelector=bench%3D${this.#namespace}`;
    const list = () => this.#client.get<{ readonly items: readonly Node[] }>(path);
    await until(async () => (await list()).items.every(({ spec }) => (spec.taints ?? []).length === 0), 200);
    return path;
  }

  /** Requests for pods that no scheduler places. */
  async #requests(): Promise<void> {
    const client = this.#client;
    const [count, pods] = [this.#size.pods, `${this.#root}/pods`];
    const measure = (row: string, requests: number, width: number, send: (at: number) => Promise<unknown>) =>
      this.#measure(row, requests, () => inParallel(requests, width, send));
    const patch = (at: number, value: string) =>
      client.send('PATCH', `${pods}/p-${at}`, { metadata: { annotations: { value } } }, mergePatch);
    await measure('create', count, concurrency, (at) => {
      const { metadata, spec } = podTemplate(`a-${at % 100}`, { schedulerName: 'none' });
      return client.send('POST', pods, { metadata: { ...metadata, name: `p-${at}` }, spec });
    });
    await measure('get', count, concurrency, (at) => client.send('GET', `${pods}/p-${at}`));
    await measure('patch', count, concurrency, (at) => patch(at, 'patched'));
    await measure('list of all pods', 10, 1, () => client.send('GET', pods));
    await measure('list of 1 % by label', 200, 4, (at) =>
      client.send('GET', `${pods}?labelSelector=app%3Da-${at % 100}`),
    );

    const [watchers, changes, version] = [200, 200, await client.resourceVersion(pods)];
    using watches = new DisposableStack();
    let lines = 0;
    await inParallel(watchers, 8, async () => {
      const response = await client.open('GET', `${pods}?watch=1&resourceVersion=${version}`);
      watches.defer(() => response.destroy());
      response
        .on('error', () => undefined)
        .on('data', (chunk: Buffer) => {
          for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, at + 1)) lines++;
        });
    });
    await this.#settle();
    await this.#measure(`change sent to ${watchers} watchers`, changes, async () => {
      await inParallel(changes, 1, (at) => patch(0, `watched-${at}`));
      await until(() => lines >= watchers * changes);
    });
  }

  /** Work that follows the responses, such as writing Events, is included. */
  async #measure(row: string, count: number, work: () => Promise<void>): Promise<void> {
    const beforeMs = this.#controlPlane.cpuMs();
    await work();
    await this.#settle();
    this.#report(`${row}, CPU ms`, (this.#controlPlane.cpuMs() - beforeMs) / count);
  }

  /** Waits until the control plane uses less than a tenth of a core, for at most a minute. */
  async #settle(): Promise<void> {
    for (let checks = 0, beforeMs = Number.NEGATIVE_INFINITY; checks < 120; checks++) {
      const usedMs = this.#controlPlane.cpuMs();
      if (usedMs - beforeMs < 50) return;
      beforeMs = usedMs;
      await pause(500);
    }
  }
}

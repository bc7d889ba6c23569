import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Deployment, Node, Pod, Stored } from '@berth/api';
import { untilResult } from '@berth/testing';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { freePorts, startTestServer } from '../../support/control-plane/running-server.ts';
import { type ApiClient, type ApiRequest, keepAliveClient } from './api-client.ts';

/** The waiting states of containers with these images on a hollow node. Every other image runs. */
const waitingStates: Readonly<Record<string, { readonly reason: string; readonly message: string }>> = {
  'example/broken': { reason: 'CrashLoopBackOff', message: 'back-off 40s restarting failed container' },
  'example/missing': { reason: 'ImagePullBackOff', message: 'Back-off pulling image "example/missing:2"' },
};

export interface FleetPlan {
  readonly zones: number;
  readonly racksPerZone: number;
  readonly nodesPerRack: number;
}

/** A complete in-process server with hollow nodes, whose pods are reported as running without any container. */
export interface HollowFleet extends AsyncDisposable {
  readonly url: string;
  readonly kubeconfig: string;
  readonly client: ApiClient;
  /** Throws for any status code except 2xx. */
  send<T>(request: ApiRequest): Promise<T>;
  /** Creates a Deployment and waits until its status counts all replicas. */
  deploy(name: string, options: HollowApplication): Promise<void>;
}

export interface HollowApplication {
  readonly namespace?: string;
  readonly image: string;
  readonly replicas: number;
  readonly cpu: string;
  readonly memory: string;
}

export async function openHollowFleet(plan: FleetPlan): Promise<HollowFleet> {
  await using opening = new AsyncDisposableStack();
  const dataDir = mkdtempSync(join(tmpdir(), 'berth-hollow-'));
  opening.defer(() => rmSync(dataDir, { recursive: true, force: true }));
  const ports = await freePorts(3);
  // These nodes never send heartbeats.
  const server = await startTestServer({
    name: 'server-1',
    dataDir,
    ports,
    flags: ['--new-leader-grace', '10h', '--pod-cidr', '10.128.0.0/12'],
  });
  opening.use(server);
  await server.ready();
  const access = loadKubeconfig(server.kubeconfigPath, undefined);
  const client = keepAliveClient(server.url, {
    ca: access.ca ?? '',
    ...(access.clientCertificate === undefined ? {} : { certificate: access.clientCertificate }),
    ...(access.clientKey === undefined ? {} : { key: access.clientKey }),
  });
  opening.use(client);
  const send = async <T>(request: ApiRequest): Promise<T> => {
    const { body, status } = await client.send<T>(request.path, { ...request, timeoutMs: 60_000 });
    if (status >= 300) throw new Error(`${request.method ?? 'GET'} ${request.path}: ${status} ${JSON.stringify(body)}`);
    return body;
  };
  const waiting = [...hollowNodes(plan)].reverse();
  const register = async (): Promise<void> => {
    for (let node = waiting.pop(); node !== undefined; node = waiting.pop())
      await send({ method: 'POST', path: '/api/v1/nodes', body: node });
  };
  await Promise.all(Array.from({ length: 32 }, register));
  const leaving = new AbortController();
  const hollow = simulateAgents(client, send, leaving.signal);
  opening.defer(async () => {
    leaving.abort();
    await hollow;
  });
  const closing = opening.move();
  return {
    url: server.url,
    kubeconfig: readFileSync(server.kubeconfigPath, 'utf8'),
    client,
    send,
    async deploy(name, { namespace = 'default', ...options }) {
      const path = `/apis/apps/v1/namespaces/${namespace}/deployments`;
      await send({ method: 'POST', path, body: hollowDeployment(name, options) });
      await untilResult(
        () => send<Deployment>({ path: `${path}/${name}` }),
        ({ status }) => (status?.updatedReplicas ?? 0) === options.replicas,
      );
    },
    [Symbol.asyncDispose]: () => closing.disposeAsync(),
  };
}

function hollowNodes({ nodesPerRack, racksPerZone, zones }: FleetPlan): readonly object[] {
  const nodes: object[] = [];
  for (let zone = 1; zone <= zones; zone += 1)
    for (let rack = 1; rack <= racksPerZone; rack += 1)
      for (let place = 1; place <= nodesPerRack; place += 1)
        nodes.push(hollowNode(`node-${nodes.length + 1}`, `dc-${zone}`, `rack-${rack}`));
  return nodes;
}

function hollowNode(name: string, zone: string, rack: string): object {
  const capacity = { cpu: '16', memory: '64Gi', pods: '110' };
  return {
    metadata: {
      name,
      labels: {
        'kubernetes.io/hostname': name,
        'topology.kubernetes.io/region': 'north',
        'topology.kubernetes.io/zone': zone,
        'berth.dev/rack': rack,
      },
    },
    status: {
      capacity: capacity,
      allocatable: capacity,
      conditions: [{ type: 'Ready', status: 'True', reason: 'AgentReady', message: 'hollow' }],
    },
  } satisfies Partial<Omit<Node, 'metadata'>> & { metadata: object };
}

function hollowDeployment(name: string, { cpu, image, memory, replicas }: HollowApplication): object {
  const labels = { app: name };
  const container = { name: 'main', image, resources: { requests: { cpu, memory } }, ports: [{ containerPort: 8080 }] };
  return {
    metadata: { name },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
    },
  };
}

type Send = HollowFleet['send'];

/** Simulates the agents: reports a status for every bound pod, depending on its image, and completes pod deletions. */
async function simulateAgents(client: ApiClient, send: Send, signal: AbortSignal): Promise<void> {
  const reported = new Set<string>();
  const work = new Set<Promise<void>>();
  const reportStatus = (pod: Stored<Pod>): Promise<void> => {
    const { deletionTimestamp, name, namespace, uid } = pod.metadata;
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    const key = `${uid} ${deletionTimestamp ?? ''}`;
    if (pod.spec.nodeName === undefined || reported.has(key)) return Promise.resolve();
    reported.add(key);
    if (deletionTimestamp !== undefined)
      return send<object>({ method: 'DELETE', path: `${path}?gracePeriodSeconds=0` }).then(
        () => undefined,
        () => undefined,
      );
    const headers = { 'content-type': 'application/merge-patch+json' };
    const body = { status: hollowStatus(pod) };
    return send<object>({ method: 'PATCH', path: `${path}/status`, body, headers }).then(
      () => undefined,
      () => undefined,
    );
  };
  await client
    .stream(
      '/api/v1/pods?watch=true',
      (line) => {
        const doing = reportStatus((JSON.parse(line) as { readonly object: Stored<Pod> }).object);
        work.add(doing);
        void doing.finally(() => work.delete(doing));
      },
      signal,
    )
    .catch(() => undefined);
  await Promise.all(work);
}

function hollowStatus({ spec, status }: Pod): Pod['status'] & object {
  const now = new Date().toISOString().replace(/\.\d+Z$/, 'Z');
  const containerStatuses = spec.containers.map(({ image = '', name }) => {
    const waitingState = waitingStates[image.split(':')[0] ?? ''];
    const state = waitingState === undefined ? { running: { startedAt: now } } : { waiting: waitingState };
    return {
      name,
      image,
      imageID: image,
      ready: waitingState === undefined,
      restartCount: waitingState === undefined ? 0 : 4,
      state,
    };
  });
  const isReady = containerStatuses.every(({ ready }) => ready) ? ('True' as const) : ('False' as const);
  const conditions = (['Initialized', 'ContainersReady', 'Ready'] as const).map((type) => ({
    type,
    status: type === 'Initialized' ? ('True' as const) : isReady,
    lastTransitionTime: now,
  }));
  const scheduled = (status?.conditions ?? []).filter(({ type }) => type === 'PodScheduled');
  return {
    phase: 'Running',
    podIP: '10.244.0.1',
    startTime: now,
    conditions: [...scheduled, ...conditions],
    containerStatuses,
  };
}

import { formatTime } from '@berth/api';
import { randomCases } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { deployment, namespace, node, readyStatus, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { allControllers } from '../../src/index.ts';

const slices = 'endpointslices.discovery.k8s.io';
const nodeNames = ['n0', 'n1', 'n2'];

/** The user's desired state for this cluster. */
interface DesiredState {
  readonly replicas: number;
  readonly image: string;
  readonly minReadySeconds: number;
  readonly podLabel: string;
  readonly note: string;
  readonly port: number;
  readonly portName: string;
  readonly selects: 'web' | 'nobody';
  readonly publishNotReady: boolean;
  readonly headless: boolean;
  readonly serviceLabel: string;
  readonly zones: readonly string[];
  readonly taintedNode: string;
}

const desiredStates: fc.Arbitrary<DesiredState> = fc.record({
  replicas: fc.integer({ min: 0, max: 4 }),
  image: fc.constantFrom('web:1', 'web:2'),
  minReadySeconds: fc.constantFrom(0, 5),
  podLabel: fc.constantFrom('a', 'b'),
  note: fc.constantFrom('first', 'second'),
  port: fc.constantFrom(8080, 9090),
  portName: fc.constantFrom('http', 'web'),
  selects: fc.constantFrom('web', 'web', 'web', 'nobody'),
  publishNotReady: fc.boolean(),
  headless: fc.boolean(),
  serviceLabel: fc.constantFrom('x', 'y'),
  zones: fc.tuple(...nodeNames.map(() => fc.constantFrom('east', 'west'))),
  taintedNode: fc.constantFrom('', '', 'n1'),
});

const usual: DesiredState = {
  replicas: 3,
  image: 'web:1',
  minReadySeconds: 0,
  podLabel: 'a',
  note: 'first',
  port: 8080,
  portName: 'http',
  selects: 'web',
  publishNotReady: false,
  headless: false,
  serviceLabel: 'x',
  zones: ['east', 'east', 'east'],
  taintedNode: '',
};

const otherwise: DesiredState = {
  replicas: 1,
  image: 'web:2',
  minReadySeconds: 5,
  podLabel: 'b',
  note: 'second',
  port: 9090,
  portName: 'web',
  selects: 'nobody',
  publishNotReady: true,
  headless: true,
  serviceLabel: 'y',
  zones: ['west', 'west', 'west'],
  taintedNode: 'n1',
};

const settingNames = Object.keys(usual) as (keyof DesiredState)[];

/** A change of some settings, with the others unchanged. */
const edits: fc.Arbitrary<readonly Partial<DesiredState>[]> = fc.array(
  fc
    .tuple(desiredStates, fc.subarray(settingNames, { minLength: 1, maxLength: 3 }))
    .map(([all, names]) => Object.fromEntries(names.map((name) => [name, all[name]]))),
  { minLength: 1, maxLength: 6 },
);

/** Each setting changed alone and then reverted. Among random changes, another one could wake a loop that missed it. */
const singleChanges = settingNames.map((name): [DesiredState, readonly Partial<DesiredState>[]] => [
  usual,
  [{ [name]: otherwise[name] }, { [name]: usual[name] }],
]);

/** Objects as their user writes them. */
function desiredObjects(desired: DesiredState): readonly (readonly [resource: string, key: string, object: Loose])[] {
  const labels = { app: 'web', version: desired.podLabel };
  const containers = [{ name: 'web', image: desired.image }];
  const workload = deployment(desired.replicas, {
    minReadySeconds: desired.minReadySeconds,
    template: { metadata: { labels }, spec: { containers } },
  });
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web', namespace: 'default', labels: { team: desired.serviceLabel } },
    spec: {
      clusterIP: desired.headless ? 'None' : '10.96.0.10',
      selector: { app: desired.selects },
      publishNotReadyAddresses: desired.publishNotReady,
      ports: [{ name: desired.portName, port: 80, targetPort: desired.port, protocol: 'TCP' }],
    },
  };
  const nodes = nodeNames.map((name, index) =>
    node(name, {
      metadata: { labels: { 'topology.kubernetes.io/zone': desired.zones[index] } },
      spec: name === desired.taintedNode ? { taints: [{ key: 'broken', effect: 'NoExecute' }] } : {},
    }),
  );
  const annotated = {
    ...workload,
    metadata: { ...(workload['metadata'] as object), annotations: { note: desired.note } },
  };
  return [
    ...nodes.map((each, index) => ['nodes', nodeNames[index] ?? '', each as unknown as Loose] as const),
    ['services', 'default/web', service as unknown as Loose],
    ['deployments.apps', 'default/web', annotated as unknown as Loose],
  ];
}

class SimulatedCluster {
  readonly cluster: FakeCluster = new FakeCluster();
  readonly #loops: Loops;
  #desired: DesiredState;
  #changes = 0;

  constructor(desired: DesiredState) {
    this.#desired = desired;
    for (const name of nodeNames) this.cluster.connect(name);
    this.cluster.onChange(() => {
      this.#changes += 1;
    });
    this.#loops = new Loops(this.cluster, allControllers(settings));
    this.cluster.create('namespaces', namespace('default'));
    for (const [resource, , object] of desiredObjects(desired)) this.cluster.create(resource, object);
  }

  /** Like `kubectl apply`: fields that the user does not set are kept. */
  change(edit: Partial<DesiredState>): void {
    this.#desired = { ...this.#desired, ...edit };
    for (const [resource, key, { metadata, spec }] of desiredObjects(this.#desired))
      this.cluster.edit(resource, key, (before) => ({
        spec: { ...spec, ...(spec.taints === undefined ? {} : { taints: spec.taints }) },
        metadata: {
          ...before.metadata,
          labels: metadata.labels,
          annotations: { ...before.metadata.annotations, ...metadata.annotations },
        },
      }));
  }

  /** Runs the loops and the simulated scheduler and agents until nothing changes and no timer is pending. */
  rest(): void {
    for (let rounds = 0; rounds < 100; rounds += 1) {
      this.#loops.settle();
      if (this.#movePods() === 0 && !this.#wait()) return;
    }
    throw new Error('the cluster does not converge');
  }

  resyncWrites(): readonly string[] {
    return this.#loops.resyncWrites();
  }

  #movePods(): number {
    const free = nodeNames.filter((name) => name !== this.#desired.taintedNode);
    let moved = 0;
    for (const { metadata, spec, status } of this.cluster.all('pods')) {
      const key = `default/${metadata.name}`;
      if (metadata.deletionTimestamp !== undefined) this.cluster.finishDeletion(key);
      else if (spec.nodeName === undefined)
        this.cluster.edit('pods', key, (pod) => ({ spec: { ...pod.spec, nodeName: free[moved % free.length] } }));
      else if (status?.phase !== 'Running')
        this.cluster.editStatus('pods', key, readyStatus(formatTime(this.cluster.now.wallMs)));
      else continue;
      moved += 1;
    }
    return moved;
  }

  /** Advances time to the loops' timers, and returns whether any loop had work. */
  #wait(): boolean {
    this.cluster.advance(10_000);
    this.#loops.wakeDue();
    const before = this.#changes;
    this.#loops.settle();
    return this.#changes !== before;
  }
}

/**
 * The objects that the loops have produced, without names, times and the old ReplicaSets that are kept for rollback.
 */
function produced({ cluster }: SimulatedCluster): unknown {
  const sets = cluster
    .all('replicasets.apps')
    .filter(({ spec, status }) => spec.replicas !== 0 || status?.replicas !== 0);
  const endpoints = cluster.all(slices).map((slice) => {
    const { ports, endpoints: listed = [] } = slice as unknown as Record<string, { targetRef?: object }[]>;
    const { labels } = slice.metadata;
    // The placement of pods is random, but the description of each node is not.
    const places = new Set(listed.map(({ targetRef: _pod, ...endpoint }) => JSON.stringify(endpoint)));
    return { labels, ports, count: listed.length, described: described(places, cluster) };
  });
  const { status } = cluster.at('deployments.apps', 'default/web');
  return {
    sets: sets.map(({ metadata, spec }) => ({
      name: metadata.name,
      labels: metadata.labels,
      note: metadata.annotations?.['note'],
      spec,
    })),
    pods: cluster.all('pods').map(({ metadata, spec }) => ({ labels: metadata.labels, containers: spec.containers })),
    available: status?.availableReplicas ?? 0,
    endpoints,
  };
}

/** Endpoints with the zone that their node has now, so that clusters whose pods landed elsewhere can be compared. */
function described(places: ReadonlySet<string>, cluster: FakeCluster): readonly string[] {
  const forms = [...places].map((text) => {
    const { nodeName, zone, ...endpoint } = JSON.parse(text) as { nodeName: string; zone?: string };
    const isOfNode = zone === cluster.at('nodes', nodeName).metadata.labels?.['topology.kubernetes.io/zone'];
    return JSON.stringify({ ...endpoint, isOfNode });
  });
  return [...new Set(forms)].sort();
}

test('after any changes, the cluster equals one created with the final state, and a full resync writes nothing', async () => {
  await fc.assert(
    fc.property(desiredStates, edits, (first, changes) => {
      const changed = new SimulatedCluster(first);
      changed.rest();
      for (const edit of changes) {
        changed.change(edit);
        changed.rest();
        expect(changed.resyncWrites()).toEqual([]);
      }
      const fresh = new SimulatedCluster(Object.assign({}, first, ...changes) as DesiredState);
      fresh.rest();
      expect(produced(changed)).toEqual(produced(fresh));
    }),
    { examples: singleChanges, numRuns: singleChanges.length + randomCases(60) },
  );
});

import { formatIpv4, hostnameLabel, type Node, parseCidr, regionLabel, resources, zoneLabel } from '@berth/api';
import { parseSchedulers, serverVersion, standardSchedulers } from '@berth/control-plane';
import { type Fork, type ForkOptions, openFork } from '../fork/fork.ts';
import { modelContext } from '../fork/machines.ts';
import { plausibleUsage } from '../model/modelled-usage.ts';
import { defaultSettings } from '../state/fork-source.ts';
import { forkStateOf } from '../state/fork-state.ts';
import { demoAssumptions, demoObjects } from './demo-objects.ts';

export interface SimulatedTopology {
  readonly dataCenters: number;
  readonly nodesPerDataCenter: number;
  readonly servers: number;
  readonly demo: boolean;
  /** The text of a file with scheduler profiles. */
  readonly schedulerConfig?: string;
}

/** Large enough for a /24 on each of 32,768 nodes. */
const podCidr = '10.128.0.0/9';
const dataCentersPerRegion = 6;
const nodesPerRack = 10;
/** The cluster runs this long before it is served, so that the demo application is ready. */
const startMs = 20_000;

/** A cluster of modelled nodes that has no source. Its clock has reached `nowWallMs` when this resolves. */
export async function openSimulatedCluster(
  topology: SimulatedTopology,
  nowWallMs: number,
  { controllers }: Pick<ForkOptions, 'controllers'> = {},
): Promise<Fork> {
  const { dataCenters, nodesPerDataCenter, schedulerConfig } = topology;
  const state = forkStateOf({
    header: {
      format: 1,
      version: serverVersion['gitVersion'] ?? '',
      clusterId: 'simulated',
      revision: 1,
      wallMs: nowWallMs - startMs,
      requester: modelContext.requester,
      settings: { ...defaultSettings, podCidr },
      schedulers: schedulerConfig === undefined ? standardSchedulers : parseSchedulers(schedulerConfig),
      timings: {},
      caBundle: 'This cluster is simulated.\n',
      servers: Array.from({ length: topology.servers }, (_, index) => ({
        name: `server-${index + 1}`,
        zone: `dc-${(index % dataCenters) + 1}`,
        role: 'voter',
      })),
      withheld: {},
      usage: {},
    },
    objects: [],
    deletedPods: [],
  });
  const fork = await openFork(state, {
    seed: 1,
    recordsEvents: true,
    usage: plausibleUsage,
    assume: demoAssumptions,
    controllers,
  });
  const { core, world } = fork;
  const { registry } = core;
  const count = dataCenters * nodesPerDataCenter;
  const nodes = Array.from({ length: count }, (_, index) => simulatedNode(index, nodesPerDataCenter));
  await world.run(Promise.all(nodes.map((node) => registry.create(resources.nodes, undefined, node, modelContext))));
  await world.runFor(1_000);
  for (const { kind, object } of topology.demo ? demoObjects(count) : [])
    await world.run(registry.create(kind, kind.namespaced ? 'shop' : undefined, object, modelContext));
  await world.runFor(Math.max(0, startMs - world.nowMs));
  return fork;
}

function simulatedNode(index: number, nodesPerDataCenter: number): Node {
  const name = `node-${index + 1}`;
  const [dataCenter, position] = [Math.floor(index / nodesPerDataCenter) + 1, index % nodesPerDataCenter];
  const labels = {
    [hostnameLabel]: name,
    [regionLabel]: `region-${Math.ceil(dataCenter / dataCentersPerRegion)}`,
    [zoneLabel]: `dc-${dataCenter}`,
    'topology.kubernetes.io/rack': `rack-${Math.floor(position / nodesPerRack) + 1}`,
    'kubernetes.io/os': 'linux',
    'kubernetes.io/arch': 'amd64',
  };
  const capacity = { cpu: '4', memory: '16Gi', 'ephemeral-storage': '200Gi', pods: '110' };
  const addresses = [
    { type: 'InternalIP', address: `172.16.${dataCenter}.${position + 1}` },
    { type: 'Hostname', address: name },
  ];
  const nodeInfo = {
    ...{ architecture: 'amd64', operatingSystem: 'linux', osImage: 'simulated', kernelVersion: 'simulated' },
    ...{ containerRuntimeVersion: 'simulated://1', kubeletVersion: serverVersion['gitVersion'] ?? '' },
    ...{ kubeProxyVersion: '', machineID: '', systemUUID: '', bootID: '' },
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels },
    spec: { podCIDR: `${formatIpv4(parseCidr(podCidr).base + index * 256)}/24` },
    status: {
      capacity,
      allocatable: capacity,
      addresses,
      nodeInfo,
      conditions: [{ type: 'Ready', status: 'True', reason: 'AgentReady', message: "the node's agent is connected" }],
    },
  };
}

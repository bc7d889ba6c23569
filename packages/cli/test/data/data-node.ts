import { createServer } from 'node:http';
import { basename } from 'node:path';
import { buildVersionAnnotation, type PersistentVolume, type Pod, podClaims, type Stored } from '@berth/api';
import { ownBuild } from '@berth/upgrade';
import { realWorld as world } from '@berth/world';
import { objectOf, type ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import {
  type TestPod,
  testCaptures,
  testFreezer,
  testSpace,
} from '../../../../test/support/node-agent/capture-fixture.ts';
import { serveVolumeTask } from '../../../node-agent/src/backup/task-endpoint.ts';
import { HostCommands } from '../../../node-agent/src/host/host-commands.ts';
import type { KnownServer } from '../../../node-agent/src/identity/node-identity.ts';
import { silentLog as log } from '../../../node-agent/src/logging/log.ts';
import {
  describedNode,
  missingDirectoriesOf,
  type NodeFacts,
  nodeStatus,
} from '../../../node-agent/src/node/node-status.ts';
import { openVolumeTasks, resticHost } from '../../../node-agent/src/node-backups.ts';
import { openVolumeCopies } from '../../../node-agent/src/node-volume-copies.ts';
import { NodeSections } from '../../../node-agent/src/session/node-sections.ts';
import { TunnelHandler } from '../../../node-agent/src/tunnel/tunnel-handler.ts';
import { volumeInventory } from '../../../node-agent/src/volume/copy/volume-inventory.ts';
import { DirectoryQuota } from '../../../node-agent/src/volume/directory-quota.ts';
import { VolumeGate } from '../../../node-agent/src/volume/file-system/volume-gate.ts';
import { VolumeWorker } from '../../../node-agent/src/volume/files/volume-worker.ts';
import { LocalVolumes } from '../../../node-agent/src/volume/local-volumes.ts';
import { PodDirectories } from '../../../node-agent/src/volume/pod-directories.ts';
import { VolumeDisk } from '../../../node-agent/src/volume/volume-disk.ts';
import { type PodState, statusOf } from '../fake-nodes.ts';

export interface StartedPod extends TestPod {
  /** The directories of its claims. */
  readonly paths: readonly string[];
}

export interface DataNodeOptions {
  readonly agent: ScriptedAgent;
  readonly server: KnownServer;
  readonly dataDir: string;
  /** The node keeps its running pods here, by UID. */
  readonly started: Map<string, StartedPod>;
  volumeOf(namespace: string, claim: string): Promise<PersistentVolume>;
  /** Stands for the containers. It is called repeatedly while the pod runs. */
  run(pod: Pod): PodState;
  /** The ID of the image that the pod has started with. */
  imageIdOf(pod: Pod): string;
  mayStop(pod: Pod): boolean;
  pause(): Promise<void>;
  /** What the node reports of its file system. */
  readonly fileSystem: object;
}

const tickMs = 100;

/** All of the agent's code for volumes, copies and backups on a real session. Only the containers are modelled. */
export async function openDataNode(options: DataNodeOptions): Promise<AsyncDisposable> {
  const { agent } = options;
  const stack = new AsyncDisposableStack();
  stack.use(agent);
  const { disk, sections, tunnels, volumes } = await openStorage(options, stack);
  const facts = factsOf(agent.nodeName);
  const healthy = { engineResponds: true, images: [], problems: {} };
  agent.hello({ features: { sections: [...sections.names()] } }, describedNode(facts, healthy));
  agent.keepAlive();
  const pods = new Map<string, Stored<Pod>>();
  const sent = new Map<string, string>();
  const isNews = (key: string, value: unknown) => sent.get(key) !== sent.set(key, JSON.stringify(value)).get(key);
  const tick = async (): Promise<void> => {
    for (const { $case, value } of agent.received.splice(0)) {
      if ($case === 'section') sections.set(value.name, value.content);
      if ($case === 'volumes') disk.learn(value);
      if ($case === 'removeFolder') void volumes.remove(value);
      if ($case === 'openTunnel') tunnels.open(value);
      if ($case === 'pod') pods.set(objectOf<Stored<Pod>>(value.pod).metadata.uid, objectOf(value.pod));
      if ($case === 'reportPod') sent.delete(value.uid);
      if ($case === 'podGone') for (const map of [pods, options.started]) map.delete(value.uid);
    }
    for (const pod of pods.values()) {
      const { name, namespace = '', uid } = pod.metadata;
      const status = await syncPod(options, volumes, pod);
      if (status === undefined || !isNews(uid, status)) continue;
      if (status !== 'gone') agent.podStatus({ name, namespace, uid }, status);
      else agent.send({ $case: 'podStatus', value: { name, namespace, uid, status: Buffer.alloc(0), gone: true } });
    }
    const health = { ...healthy, problems: await disk.problems() };
    const status = Buffer.from(JSON.stringify(nodeStatus(facts, health)));
    if (isNews('node', health))
      agent.send({ $case: 'nodeStatus', value: { status, missingDirectories: missingDirectoriesOf(health) } });
  };
  const running = (async () => {
    for (; !stack.disposed; await world.timers.sleep(tickMs)) await tick();
    for (const uid of pods.keys()) options.started.delete(uid);
  })();
  stack.defer(() => running);
  return stack;
}

/** Undefined while the pod waits for a volume. */
async function syncPod(
  { imageIdOf, mayStop, run, started, volumeOf }: DataNodeOptions,
  volumes: LocalVolumes,
  pod: Stored<Pod>,
) {
  const { deletionTimestamp, namespace = '', uid } = pod.metadata;
  if (deletionTimestamp !== undefined && (!started.has(uid) || mayStop(pod))) {
    started.delete(uid);
    return 'gone';
  }
  if (pod.status?.phase === 'Succeeded') return void started.delete(uid);
  const mount = async ({ name }: { name: string }) => (await volumes.open(await volumeOf(namespace, name))).path;
  const paths = started.get(uid)?.paths ?? (await Promise.all(podClaims(pod).map(mount)).catch(() => undefined));
  if (paths === undefined) return undefined;
  started.set(uid, { pod, paths, containers: new Map(pod.spec.containers.map(({ name }) => [name, uid])) });
  const status = statusOf(pod, run(pod), () => imageIdOf(pod));
  const containerStatuses = status?.containerStatuses?.map((each) => ({ ...each, containerID: `docker://${uid}` }));
  return { ...status, containerStatuses };
}

function factsOf(name: string): NodeFacts {
  const capacity = { cpu: '64', memory: '64Gi', pods: '110' };
  const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name };
  const annotations = { [buildVersionAnnotation]: ownBuild().version };
  const system = {} as NodeFacts['system'];
  return {
    name,
    labels,
    annotations,
    capacity,
    allocatable: capacity,
    system,
    addresses: [],
    runtimes: [],
    taints: [],
  };
}

async function openStorage(
  { agent, dataDir, fileSystem, pause, server, started }: DataNodeOptions,
  stack: AsyncDisposableStack,
) {
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  const commands = new HostCommands(undefined);
  const disk = new VolumeDisk(directories, world.timers);
  const storage = { access: stack.use(new VolumeWorker({ world })), disk, space: testSpace(dataDir) };
  const quota = new DirectoryQuota(commands);
  const volumes = stack.use(
    new LocalVolumes({
      ...storage,
      directories,
      quota,
      world,
      log,
      report: (value) => agent.send({ $case: 'folder', value }),
    }),
  );
  const sections = new NodeSections({
    reports: {
      sectionApplied: (value) => agent.send({ $case: 'sectionApplied', value }),
      sectionReport: (value) => agent.send({ $case: 'sectionReport', value }),
    },
    world,
    log,
  });
  const usersOf = (names?: readonly string[]) =>
    [...started.values()].filter(({ paths }) => paths.some((path) => names?.includes(basename(path)) ?? true));
  const freezer = testFreezer((_id, state) => state === 'paused' && pause());
  const work = {
    ...{
      host: { commands, directories, fileSystem },
      runtimeDir: dataDir,
      sections,
      storage: { ...storage, localVolumes: volumes, gate: new VolumeGate() },
    },
    captures: stack.use(testCaptures(dataDir, usersOf, { freezer })),
    containers: { subscribe: () => undefined },
    podManager: { pods: () => [] },
    watch: { health: { engineResponds: true } },
  } as never;
  const restic = resticHost({ dataDir, runtimeDir: dataDir } as never, work, world);
  const volumeTasks = openVolumeTasks({ restic, work, world, log } as never);
  const link = { identity: () => agent.identity, servers: () => [server], world, log };
  const { sender } = stack.use(await openVolumeCopies({ ...link, session: {}, volumeTasks, work } as never));
  const pages = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://node');
    const selection = { only: searchParams.get('directory') ?? undefined, retentionMs: volumes.retentionMs };
    if (pathname === '/volumes') response.end(JSON.stringify(await volumeInventory(commands, directories, selection)));
    else if (request.method === 'DELETE')
      response.end(JSON.stringify({ refusal: await volumes.erase(basename(pathname)) }));
    else await serveVolumeTask(volumeTasks, world.timers, request, response);
  });
  const addresses = { addressOf: () => server.apiAddress, failed: () => undefined };
  const tunnels = new TunnelHandler({
    ...link,
    addresses,
    pages,
    find: () => undefined,
    sendVolume: sender.serve.bind(sender),
  } as never);
  return { disk, sections, tunnels, volumes };
}

import { execFile } from 'node:child_process';
import { createHash, generateKeyPairSync } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  isNodeReady,
  localVolumeLocation,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  podClaims,
} from '@berth/api';
import { patchForRestore } from '@berth/client';
import type { Server, ServerEnvironment } from '@berth/control-plane';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { type TestPod, testCaptures, testSpace } from '../../../test/support/node-agent/capture-fixture.ts';
import { VolumeTasks } from '../../node-agent/src/backup/volume-tasks.ts';
import { HostCommands } from '../../node-agent/src/host/host-commands.ts';
import { joinAt } from '../../node-agent/src/identity/join-cluster.ts';
import type { KnownServer } from '../../node-agent/src/identity/node-identity.ts';
import { PodDirectories } from '../../node-agent/src/volume/pod-directories.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { createToken } from '../src/client/token.ts';
import type { EmbeddedServers } from './embedded-servers.ts';
import { TaskAgent } from './task-agent.ts';

export const run: typeof execFile.__promisify__ = promisify(execFile);

/** Nodes without an engine: the agent's backup code works on directories, and hooks run as local processes. */
export class BackupNodes implements AsyncDisposable {
  readonly running: TestPod[] = [];
  /** `NAMESPACE/CLAIM` by directory. */
  readonly #claims = new Map<string, string>();
  readonly #directory: string;
  readonly #tasks = new Map<string, VolumeTasks>();
  readonly #agents = new Map<string, TaskAgent>();
  #server: KnownServer = { name: '', apiAddress: '', gatewayAddress: '' };
  #run: BackupNodes['runOnNode'] | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  readonly runOnNode: NonNullable<ServerEnvironment['runOnNode']> = (node, task, signal, progress = () => undefined) =>
    this.#tasksOf(node).run(task, { signal, progress });

  /** Starts a server, and reconnects the agents. Only probes and `berth backup verify` may bypass their sessions. */
  async startServer(
    servers: EmbeddedServers,
    name: string,
    runTask: BackupNodes['runOnNode'] = this.runOnNode,
  ): Promise<Server> {
    const server = await servers.start(name, [], {
      runOnNode: (node, task, ...rest) =>
        task.kind === 'probe' || task.kind === 'compare-disks' || task.kind === 'verify'
          ? runTask(node, task, ...rest)
          : Promise.reject(new Error(`the task ${task.kind} was not sent in the section`)),
    });
    await server.ready();
    this.#run = runTask;
    this.#server = { name, apiAddress: new URL(server.url).host, gatewayAddress: servers.gatewayAddress(name) };
    for (const agent of this.#agents.values()) await agent.connect();
    return server;
  }

  /** Joins the node and starts its agent, unless that runs. */
  async agent(client: ApiClient, nodeName: string): Promise<TaskAgent> {
    const known = this.#agents.get(nodeName);
    if (known !== undefined) return known;
    const { token } = await createToken(client, { role: 'agent' });
    const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' });
    const identity = await joinAt(`https://${this.#server.apiAddress}`, { nodeName, token, privateKey: String(key) });
    const agent = new TaskAgent(identity, this.#server, {
      snapshotSources: async () => [],
      run: async (task, { progress, signal }) => await this.#run?.(nodeName, task, signal, progress),
    });
    this.#agents.set(nodeName, agent);
    await agent.connect();
    await eventually(() => client.json({ path: `/api/v1/nodes/${nodeName}` }));
    await until(async () => isNodeReady(await client.json<Node>({ path: `/api/v1/nodes/${nodeName}` })));
    return agent;
  }

  async stopAgent(nodeName: string): Promise<void> {
    await this.#agents.get(nodeName)?.[Symbol.asyncDispose]();
    this.#agents.delete(nodeName);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const nodeName of this.#agents.keys()) await this.stopAgent(nodeName);
  }

  /** Creates a pod for the claim on the node, and returns the directory of the claim's volume. */
  async bind(client: ApiClient, node: string, namespace: string, claim: string): Promise<string> {
    const root = `/api/v1/namespaces/${namespace}`;
    await this.agent(client, node);
    const spec = {
      containers: [{ name: 'c', image: 'i' }],
      volumes: [{ name: 'v', persistentVolumeClaim: { claimName: claim } }],
    };
    const pod = { metadata: { name: 'first' }, spec: { ...spec, nodeName: node } };
    await eventually(() => client.json({ path: `${root}/serviceaccounts/default` }));
    await client.json({ method: 'POST', path: `${root}/pods`, body: pod });
    await client.json({ method: 'DELETE', path: `${root}/pods/first`, query: { gracePeriodSeconds: 0 } });
    return await this.directoryOf(client, namespace, claim);
  }

  /** The present directory of the claim's volume, which a restore changes. */
  async directoryOf(client: ApiClient, namespace: string, claim: string): Promise<string> {
    const bound = await client.json<PersistentVolumeClaim>({
      path: `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${claim}`,
    });
    const volume = await client.json<PersistentVolume>({ path: `/api/v1/persistentvolumes/${bound.spec?.volumeName}` });
    const { directory = '', nodeName: node = '' } = localVolumeLocation(volume) ?? {};
    this.#claims.set(directory, `${namespace}/${claim}`);
    return join(this.#directory, node, 'volumes', directory);
  }

  /** A new claim whose volume has one file, `rows`. Returns the volume's directory. */
  async claimWithData(
    client: ApiClient,
    namespace: string,
    name: string,
    rows: string,
    storage = '1Gi',
  ): Promise<string> {
    const spec = {
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'standard',
      resources: { requests: { storage } },
    };
    await client.json({
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/persistentvolumeclaims`,
      body: { metadata: { name }, spec },
    });
    const directory = await this.bind(client, 'old-node', namespace, name);
    await mkdir(directory, { recursive: true, mode: 0o750 });
    await writeFile(join(directory, 'rows'), rows);
    const annotations = { 'folder.berth.dev/made': '2026-01-01T00:00:00Z' };
    await patchForRestore(client, `/api/v1/persistentvolumes/${directory.split('/').at(-1)}`, {
      metadata: { annotations },
    });
    return directory;
  }

  #mounts({ pod }: TestPod, directory: string): boolean {
    return podClaims(pod).some(({ name }) => this.#claims.get(directory) === `${pod.metadata.namespace}/${name}`);
  }

  #tasksOf(node: string): VolumeTasks {
    const dataDir = join(this.#directory, node);
    const done = async (): Promise<void> => undefined;
    const tasks =
      this.#tasks.get(node) ??
      new VolumeTasks({
        commands: new HostCommands(undefined),
        space: testSpace(dataDir),
        captures: testCaptures(dataDir, (names) =>
          this.running.filter((each) => names?.some((name) => this.#mounts(each, name)) ?? true),
        ),
        directories: new PodDirectories({ root: '', dataDir, runtimeDir: dataDir }),
        disk: { mark: done, require: done },
        restic: { world: realWorld, temporaryDirectory: join(dataDir, 'temporary') },
        runningPods: () => this.running,
        removeTree: (path) => rm(path, { recursive: true }),
        mounts: async () => [],
        servers: { serversOf: async () => [], timers: realWorld.timers },
        sync: done,
        applyQuota: done,
      });
    this.#tasks.set(node, tasks);
    return tasks;
  }
}

/** The hashes of all files below a directory, by path. */
export async function filesIn(directory: string): Promise<Readonly<Record<string, string>>> {
  const found = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = found.filter((entry) => entry.isFile()).map(({ name, parentPath }) => join(parentPath, name));
  const hashOf = async (path: string) => [
    path,
    createHash('sha256')
      .update(await readFile(path))
      .digest('hex'),
  ];
  return Object.fromEntries(await Promise.all(paths.map(hashOf)));
}

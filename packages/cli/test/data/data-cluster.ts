import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { cp, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  isNodeReady,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type VolumeFileSystem,
} from '@berth/api';
import { eventually } from '@berth/testing';
import { messageOf, realWorld, type World } from '@berth/world';
import type { Command } from 'commander';
import { expect } from 'vitest';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../../control-plane/src/join/join-client.ts';
import { createToken } from '../../src/client/token.ts';
import { berthCommand } from '../../src/command-line.ts';
import { addCheapVolumes, useCheapKeys } from '../cheap-restic-keys.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from '../cluster-fixture.ts';
import type { PodState } from '../fake-nodes.ts';
import { openDataNode, type StartedPod } from './data-node.ts';
import { mountSmallDisk, type SmallDisk } from './small-disk.ts';

export interface CommandOptions {
  readonly kubeconfig?: string;
  /** The command is interrupted when it prints a matching line. */
  readonly stopAt?: RegExp;
}

/**
 * A real server with a backup target, and nodes with real files. The data of a namespace is the file `rows` in the
 * volumes of its running pods, which its other pods reach as over a network. The image says what a container does:
 * the tag `bad` damages the data, `app` is ready only with intact data, and `once` exits.
 */
export class DataCluster implements AsyncDisposable {
  readonly fixture: ClusterFixture;
  /** In these namespaces, pods with the tag `bad` do not stop. */
  readonly slowToStop: Set<string> = new Set();
  /** The digests that tags have in the registry. */
  readonly tags: Map<string, string> = new Map();
  /** On these nodes, the work in a pause begins only when the function resolves. */
  readonly pauseDelays: Map<string, () => Promise<void>> = new Map();
  /** All nodes report these facts, whatever file system they really have. */
  readonly fileSystem: { facts?: VolumeFileSystem } = {};
  readonly #imageIds = new Map<unknown, string>();
  readonly #started = new Map<string, StartedPod>();
  readonly #nodes = new Map<string, AsyncDisposable>();
  readonly #disks = new AsyncDisposableStack();

  private constructor(fixture: ClusterFixture) {
    this.fixture = fixture;
  }

  static async open(nodes: readonly string[], world: World = realWorld): Promise<DataCluster> {
    const cluster = new DataCluster(await openCluster({ world }));
    await mkdir(cluster.path('target'));
    const password = await cluster.fixture.file('password', 'right\n');
    await cluster.succeed(`berth backup target set ${cluster.path('target')} --password-file ${password}`);
    await useCheapKeys(cluster.path('target/cluster'), ['right']);
    await cp(cluster.path('target/cluster'), cluster.path('empty-repository'), { recursive: true });
    for (const name of nodes) await cluster.startNode(name);
    return cluster;
  }

  path(name: string): string {
    return join(dirname(this.fixture.dataDir), name);
  }

  /** Saves the seconds that restic would spend on the keys of the namespace's repository. */
  async prepareRepository(namespace: string, target: string = this.path('target')): Promise<void> {
    await addCheapVolumes(target, namespace, this.path('empty-repository'));
  }

  async mountDisk(path: string): Promise<SmallDisk> {
    return this.#disks.use(await mountSmallDisk(path));
  }

  async startNode(name: string, givenToken?: string): Promise<void> {
    const { client, gatewayAddress, server } = this.fixture;
    const token = givenToken ?? (await createToken(client, { role: 'agent' })).token;
    const node = await openDataNode({
      agent: new ScriptedAgent(gatewayAddress, name, await joinCluster({ url: server.url, token, name })),
      server: { name: 'server-1', apiAddress: new URL(server.url).host, gatewayAddress },
      dataDir: this.path(name),
      started: this.#started,
      fileSystem: this.fileSystem,
      volumeOf: (namespace, claim) => this.volumeOf(namespace, claim),
      run: (pod) => this.#run(pod),
      imageIdOf: (pod) => this.#imageIdOf(pod),
      pause: async () => await this.pauseDelays.get(name)?.(),
      mayStop: (pod) => !(imageOf(pod).endsWith(':bad') && this.slowToStop.has(pod.metadata.namespace ?? '')),
    });
    this.#nodes.set(name, node);
    await eventually(async () => expect(isNodeReady(await client.json({ path: `/api/v1/nodes/${name}` }))).toBe(true));
  }

  async stopNode(name: string): Promise<void> {
    await this.#nodes.get(name)?.[Symbol.asyncDispose]();
  }

  async volumeOf(namespace: string, claim: string): Promise<PersistentVolume> {
    const { client } = this.fixture;
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${claim}`;
    const { spec } = await client.json<PersistentVolumeClaim>({ path });
    return await client.json({ path: `/api/v1/persistentvolumes/${spec?.volumeName}` });
  }

  /** Runs a command line, as the administrator by default. The output ends with `exit CODE`. */
  async run(line: string, { kubeconfig = this.fixture.kubeconfig, stopAt }: CommandOptions = {}): Promise<string> {
    return await runCommand(line, kubeconfig, stopAt);
  }

  async succeed(line: string, options?: CommandOptions): Promise<string> {
    const output = await this.run(line, options);
    expect(output, `${line}: ${output.split('\n').slice(-4).join(' | ')}`).toMatch(/exit 0$/);
    return output;
  }

  running(namespace: string | undefined): readonly StartedPod[] {
    return [...this.#started.values()].filter(({ pod }) => pod.metadata.namespace === namespace);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#nodes.keys()) await this.stopNode(name);
    await this.#disks.disposeAsync();
    await this.fixture[Symbol.asyncDispose]();
  }

  #imageIdOf(pod: Pod): string {
    const id =
      this.#imageIds.get(pod.metadata.uid) ?? [imageOf(pod), this.tags.get(imageOf(pod)) ?? []].flat().join('@');
    this.#imageIds.set(pod.metadata.uid, id);
    return id;
  }

  #run(pod: Pod): PodState {
    const paths = this.running(pod.metadata.namespace).flatMap((each) => each.paths.filter(existsSync));
    const image = imageOf(pod);
    if (this.#imageIdOf(pod).includes(':bad')) for (const path of paths) writeFileSync(join(path, 'rows'), 'damaged');
    else if (image.startsWith('app:') && paths.map(rowsIn).includes('damaged')) return 'crashing';
    // A crash loop would begin at once here, although the database may start a moment later.
    else if (image.startsWith('app:') && paths.length === 0) return 'unhealthy';
    return image.startsWith('once:') ? 'done' : 'healthy';
  }
}

export async function runCommand(
  line: string,
  kubeconfig: string,
  stopAt?: RegExp,
  { isInteractive = false }: { readonly isInteractive?: boolean } = {},
): Promise<string> {
  const terminal = { ...recordingTerminal(), isInteractive };
  const print = (text = ''): void => {
    terminal.line(text);
    if (stopAt?.test(text)) throw new Error('interrupted');
  };
  const berth = withoutExit(await berthCommand({ ...terminal, line: print, error: print }));
  const args = ['--kubeconfig', kubeconfig, ...line.split(' ').slice(1)];
  const end = await berth.parseAsync(args, { from: 'user' }).then(
    () => `exit ${process.exitCode}`,
    (error: unknown) => `${messageOf(error)}\nexit 1`,
  );
  process.exitCode = 0;
  return [...terminal.take().out, end].join('\n');
}

export function imageOf({ spec }: Pod): string {
  return spec.containers[0]?.image ?? '';
}

export function rowsIn(directory: string): string {
  return existsSync(join(directory, 'rows')) ? readFileSync(join(directory, 'rows'), 'utf8') : '';
}

function withoutExit(command: Command): Command {
  for (const each of command.commands) withoutExit(each);
  return command.exitOverride();
}

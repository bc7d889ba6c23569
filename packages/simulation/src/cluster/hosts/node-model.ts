import { type Node, type Pod, parseCidr, podClaims } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { agentV1 } from '@berth/wire';
import type { SimProcess } from '../machine/host.ts';
import type { NodeDisk } from '../volumes/node-disk.ts';

const { AddressPool, configHash, containerName, identityLabels, PodStepError, resourceSettings } = agentParts;

type PodPorts = agentParts.PodPorts;

/** The checkpoint of an agent. Like the real one, it outlives the agent but not a power loss. */
export class MemoryCheckpoint implements agentParts.CheckpointStore {
  readonly entries: Map<string, Uint8Array> = new Map();
  readonly #onConfig: (key: string) => void;

  constructor(onConfig: (key: string) => void) {
    this.#onConfig = onConfig;
  }

  keysOf(kind: string): string[] {
    return [...this.entries.keys()].flatMap((key) => (key.startsWith(`${kind} `) ? [key.slice(kind.length + 1)] : []));
  }

  put(kind: string, key: string, bytes: Uint8Array): void {
    this.entries.set(`${kind} ${key}`, bytes);
    if (kind === 'config') this.#onConfig(key);
  }

  delete(kind: string, key: string): void {
    this.entries.delete(`${kind} ${key}`);
  }

  async load(kind: string): Promise<readonly { key: string; bytes: Uint8Array }[]> {
    return this.keysOf(kind).map((key) => ({ key, bytes: this.entries.get(`${kind} ${key}`) as Uint8Array }));
  }

  async retainOnly(kind: string, keys: ReadonlySet<string>): Promise<void> {
    for (const key of this.keysOf(kind)) if (!keys.has(key)) this.delete(kind, key);
  }

  async idle(): Promise<void> {}
}

/** The file for an offline start. A change takes effect at some point of its call, and outlives a power loss. */
export class ModelGenerationFile {
  #bytes: Uint8Array | undefined;

  open(process: SimProcess): agentParts.GenerationDisk {
    const delayMs = (): number => 1 + process.world.random.integer(400);
    const replace = async (bytes?: Uint8Array): Promise<void> => {
      await process.later(delayMs(), () => {
        this.#bytes = bytes;
      });
      await process.later(delayMs(), () => undefined);
    };
    return { read: () => process.later(1, () => this.#bytes), write: replace, erase: replace };
  }
}

/** The pod addresses and the service table of one agent process. */
export class ModelNetwork {
  readonly #containers: agentParts.ContainerTable;
  readonly #pool = Promise.withResolvers<agentParts.AddressPool>();
  readonly #previous: agentParts.OfflineStart | undefined;
  table: agentV1.NetworkTable | undefined;

  constructor(containers: agentParts.ContainerTable, previous: agentParts.OfflineStart | undefined) {
    this.#previous = previous;
    this.#containers = containers;
  }

  nodeChanged({ spec: { podCIDR } }: Node): void {
    const inUse = (): string[] =>
      this.#containers.existing().flatMap(({ identity }) => (identity.role === 'sandbox' ? [identity.podIp] : []));
    if (podCIDR !== undefined)
      this.#pool.resolve(new AddressPool(parseCidr(podCIDR), inUse, { previous: this.#previous }));
  }

  async reserve(uid: string): Promise<{ readonly podIp: string } & Disposable> {
    const pool = await this.#pool.promise;
    const podIp = pool.reserve(uid);
    if (podIp === undefined) throw new PodStepError('FailedCreatePodSandBox', 'no pod address is free');
    return { podIp, [Symbol.dispose]: () => pool.release(podIp) };
  }

  async attach(): Promise<void> {}
}

/** A pod waits for its Secrets and claims, and its directory stays until it is released. */
export function modelFiles(
  config: agentParts.ConfigStore,
  reports: agentParts.ReportQueue,
  directories: Set<string>,
  disk: NodeDisk | undefined,
): PodPorts['files'] {
  const missing = (what: string): Error => new PodStepError('FailedMount', `${what} not found`);
  return {
    async prepare(pod) {
      const { namespace = '', uid = '' } = pod.metadata;
      directories.add(uid);
      for (const { secret } of pod.spec.volumes ?? []) {
        if (secret?.secretName !== undefined && config.get('Secret', namespace, secret.secretName) === undefined)
          throw missing(`secret ${secret.secretName}`);
      }
      for (const claim of podClaims(pod)) {
        const name = config.get('PersistentVolumeClaim', namespace, claim.name)?.spec?.volumeName ?? '';
        const volume = config.get('PersistentVolume', '', name);
        if (volume === undefined) throw missing(`the volume of claim ${claim.name}`);
        disk?.mount(uid, volume);
        reports.folder({ name, uid: volume.metadata.uid ?? '', gone: false });
      }
      return undefined;
    },
    writeIdentity: async () => undefined,
    readTermination: async () => '',
    unmount: async (uid) => void disk?.mounts.delete(uid),
    async release(uid) {
      disk?.mounts.delete(uid);
      directories.delete(uid);
    },
  };
}

/** Composes only the parts of a container that the pod planners and the fake engine read. */
export function modelComposer(scope: PodPorts['scope']): PodPorts['composer'] {
  const member = ({ metadata: { uid = '', namespace = '', name = '' } }: Pod) => ({ uid, namespace, pod: name });
  const specOf = (identity: Parameters<typeof containerName>[0], image: string, resources: object) =>
    ({
      name: containerName(identity),
      image,
      labels: identityLabels(scope, identity),
      resources,
    }) as agentParts.ContainerSpec;
  return {
    sandbox: async (pod, attempt, given) =>
      specOf({ ...member(pod), role: 'sandbox', attempt, ...given, hostPorts: '', runtime: '' }, 'sandbox', {}),
    container: async (pod, { spec, role }, { attempt, sandboxId, backoffSeconds }) =>
      specOf(
        { ...member(pod), role, container: spec.name, attempt, sandboxId, backoffSeconds, hash: configHash(spec) },
        spec.image ?? '',
        resourceSettings(pod, spec, 2 ** 34),
      ),
  };
}

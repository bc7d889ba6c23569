import { ApiError, given, type Kind, type LocalVolumeLocation, resources } from '@berth/api';
import type { DeletedVolume } from '@berth/api/backup';
import { reattachClaim } from '@berth/control-plane';
import { agentParts } from '@berth/node-agent';
import type { Registry, WriteContext } from '@berth/registry';
import { type Revision, revision } from '@berth/store';
import type { Cluster } from '../hosts/cluster.ts';
import type { Observer } from '../invariants/observer.ts';
import { type Manifest, manifest, manifestsOf } from '../scenario/manifests.ts';
import type { DataDeletion, Workload } from '../scenario/scenario.ts';
import type { Directory } from './node-disk.ts';
import type { Content } from './volume-world.ts';

const { deployments, namespaces, persistentVolumeClaims: claims, pods } = resources;
const pollMs = 200;
/** After this time, the user gives up, because a lost or cordoned node can hold up every step. */
const patienceMs = 60_000;

interface UserRequests {
  readonly context: WriteContext;
  apply(manifest: Manifest): Promise<void>;
  request(send: (registry: Registry) => Promise<unknown>, ...accepted: readonly number[]): Promise<void>;
}

class GivenUp extends Error {}

/** Deletes an application's data, restores it with the requests of `berth restore`, and checks invariant 32. */
export class DataDeleter {
  readonly #change: DataDeletion;
  readonly #cluster: Cluster;
  readonly #observer: Observer;
  readonly #user: UserRequests;
  readonly #place: { readonly namespace: string; readonly name: string };
  readonly #endMs: number;
  /** The directories that must stay unchanged on their disks, with their contents. */
  readonly #kept = new Map<Directory, Content | undefined>();

  constructor(change: DataDeletion, cluster: Cluster, observer: Observer, user: UserRequests) {
    this.#change = change;
    this.#cluster = cluster;
    this.#observer = observer;
    this.#user = user;
    this.#place = { namespace: change.name, name: change.name };
    this.#endMs = cluster.environment.virtual.nowMs + patienceMs;
  }

  async run(): Promise<void> {
    try {
      await this.#deploy();
      for (const round of this.#change.rounds) await this.#play(round);
    } catch (error) {
      // A scenario can compact the history at any time.
      if (!(error instanceof GivenUp || (error instanceof ApiError && error.code === 410))) throw error;
      this.#observer.note(() => `DELETION ${this.#change.name} is given up: ${error.message}`);
    }
    await this.#delete(namespaces as Kind);
  }

  async #play({ deletes, redeploys, restores, waitMs }: DataDeletion['rounds'][number]): Promise<void> {
    const { fail, state } = this.#observer;
    const { name } = this.#change;
    const data = await this.#written();
    const [at, volumeName] = [revision(state.revision), this.#claim()?.spec?.volumeName];
    for (const kind of deletes === 'claim' ? [claims, deployments] : [namespaces]) await this.#delete(kind as Kind);
    const remains = () => (deletes === 'claim' ? this.#claim() : state.of(namespaces).get(name));
    await this.#until('the deletion', () => !remains() && this.#mounted().length === 0);
    this.#kept.set(data, data.content);
    await this.#cluster.environment.virtual.timers.sleep(waitMs);
    const isNew = redeploys || !restores;
    await this.#deploy(isNew ? undefined : volumeName);
    const fresh = isNew ? await this.#written() : undefined;
    if (!restores) return;
    this.#kept.delete(data);
    await this.#until('the restore', async () => {
      const found = await this.#reattach(at);
      if (found.state === 'gone' || found.state === 'external')
        fail(32, `the data of ${name} is lost: ${found.message}`);
      return found.state === 'attached';
    });
    await this.#until('the old pod', () => this.#mounted().every((each) => each !== fresh));
    if (fresh !== undefined) this.#kept.set(fresh, fresh.content);
    if ((await this.#written()) !== data) fail(32, `${name} runs on other data after its restore`);
    this.#observer.note(() => `DELETION ${name} is restored${isNew ? ' by a switch' : ''}`);
  }

  async #reattach(at: Revision): Promise<DeletedVolume> {
    const { volumes } = this.#cluster.environment;
    let found: DeletedVolume = { state: 'pending', message: '' };
    await this.#user.request(async (registry) => {
      const { process } = this.#cluster.servers.find((each) => each.running?.core.registry === registry) ?? {};
      if (!process || !volumes) return;
      const findDirectory = ({ directory, nodeName }: LocalVolumeLocation) =>
        volumes.callAgent(process, nodeName, async ({ ports: { disk } }) => {
          const { record } = disk.directories.get(directory) ?? {};
          return record && { directory, ...given({ volumeUid: agentParts.lastVolumeOf(record) }) };
        });
      const ports = { registry, world: process.world, findDirectory };
      // As in the route, this waits until the server has the revision.
      await registry.history.moment(String(at), { kind: 'linearizable' });
      found = await reattachClaim(ports, this.#place, at, this.#user.context);
    });
    return found;
  }

  async #deploy(volumeName?: string): Promise<void> {
    await this.#user.apply(manifest(namespaces as Kind, undefined, this.#change.name, {}));
    const fields = { kind: 'Deployment', replicas: 1, version: 1, cpuMillis: 0, claim: 'ReadWriteOncePod' };
    for (const each of manifestsOf({ ...fields, ...this.#place } as Workload)) {
      const spec = { ...(each.value as { spec: object }).spec, ...(each.kind === claims && given({ volumeName })) };
      await this.#user.apply({ ...each, value: { ...each.value, spec } });
    }
  }

  #delete(kind: Kind): Promise<void> {
    const name = kind.namespaced ? this.#place : { name: this.#change.name };
    return this.#user.request((registry) => registry.delete(kind, name, {}, this.#user.context), 404);
  }

  #claim() {
    return this.#observer.state.of(claims).list(this.#change.name)[0];
  }

  get #disks() {
    return [...(this.#cluster.environment.volumes?.disks.values() ?? [])];
  }

  /** The directories of the application's running containers. */
  #mounted(): readonly Directory[] {
    const mounts = this.#disks.flatMap(({ mounts, writers }) => writers.flatMap(({ uid }) => mounts.get(uid) ?? []));
    return mounts.flatMap(({ claim, directory }) => (claim === this.#change.name ? directory : []));
  }

  async #written(): Promise<Directory> {
    let data: Directory | undefined;
    await this.#until('a write', () => {
      [data] = this.#mounted();
      const isRunning = this.#observer.state
        .of(pods)
        .list(this.#change.name)
        .some(({ status }) => status?.phase === 'Running');
      return isRunning && (data?.content?.writes ?? 0) > 0;
    });
    return data as Directory;
  }

  async #until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const { scenario, virtual } = this.#cluster.environment;
    const { fail } = this.#observer;
    for (; ; await virtual.timers.sleep(pollMs)) {
      const present = this.#disks.flatMap(({ directories }) => [...directories.values()]);
      for (const [directory, content] of this.#kept)
        if (!present.includes(directory) || directory.content !== content)
          fail(32, `the kept data of ${this.#change.name} was removed, or used without a restore`);
      if (await holds()) return;
      if (virtual.nowMs < this.#endMs) continue;
      if (what === 'the restore' && !scenario.steps.some((step) => 'fault' in step))
        fail(32, `the restore of ${this.#change.name} does not end`);
      throw new GivenUp(`it waited for ${what}`);
    }
  }
}

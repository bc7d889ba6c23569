import { ApiError } from '@berth/api';
import { prefixRange, type Store } from '@berth/store';
import { initialUpgradeState, type MachineReport, ownBuild, tasksOf, type UpgradeState } from '@berth/upgrade';
import type { World } from '@berth/world';
import { SharedRecord } from '../coordination/shared-record.ts';

const prefix = '/berth/upgrade/';
const progressPrefix = `${prefix}servers/`;

type UpgradeStore = Pick<Store, 'range' | 'txn' | 'watch'>;

/** The stored state of upgrades. It is not an API object, because its writer can run programs on every machine. */
export class UpgradeRecord extends SharedRecord<UpgradeState> {
  readonly #store: UpgradeStore;

  constructor(store: UpgradeStore, world: Pick<World, 'timers'>) {
    super({ store, world, serverName: '', servers: () => [] }, prefix, 'state');
    this.#store = store;
  }

  async state(kind: 'linearizable' | 'local'): Promise<UpgradeState> {
    return (await this.read(kind)).record ?? initialUpgradeState;
  }

  /** A server that catches up passes through old states, so tasks are confirmed by a linearizable read. */
  async stateToFollow(): Promise<UpgradeState> {
    const local = await this.state('local');
    return tasksOf(local).size === 0 ? local : this.state('linearizable');
  }

  /** Applies a change to the newest state. `change` is called again after a concurrent write. */
  async change(
    cause: string,
    change: (state: UpgradeState) => UpgradeState | Promise<UpgradeState>,
  ): Promise<UpgradeState> {
    for (let attempt = 0; attempt < 20; attempt++) {
      const { kv, record = initialUpgradeState } = await this.read('linearizable');
      const next = await change(record);
      if (JSON.stringify(next) === JSON.stringify(record) || (await this.write(kv, next, cause))) return next;
    }
    throw new ApiError('Conflict', 'the state of the upgrade keeps changing: repeat the command');
  }

  async writeProgress(serverName: string, task: NonNullable<MachineReport['task']>): Promise<void> {
    const value = Buffer.from(JSON.stringify(task));
    const put = { kind: 'put', key: progressPrefix + serverName, value } as const;
    await this.#store.txn({ compare: [], success: [put], cause: `server:${serverName}` });
  }

  /** The progress of each server's last task, by server name. */
  async readProgress(): Promise<ReadonlyMap<string, MachineReport['task']>> {
    const { kvs } = await this.#store.range({ ...prefixRange(progressPrefix), consistency: { kind: 'local' } });
    return new Map(
      kvs.map(({ key, value }) => [key.slice(progressPrefix.length), JSON.parse(Buffer.from(value).toString())]),
    );
  }
}

/** A new cluster has no earlier format to keep, so it starts at the highest cluster version. */
export function newClusterState(): Record<string, UpgradeState> {
  return { [`${prefix}state`]: { ...initialUpgradeState, clusterVersion: ownBuild().clusterVersionMax } };
}

/** Throws if this build is too old or too new for the cluster. */
export function assertSupported(clusterVersion: number): void {
  const { clusterVersionMax, clusterVersionMin, version } = ownBuild();
  if (clusterVersion > clusterVersionMax)
    throw new Error(
      `the cluster was finalized at cluster version ${clusterVersion} by a newer Berth, and ${version} supports at most ${clusterVersionMax}: install the version of the other servers, or restore a snapshot from before "berth upgrade finalize"`,
    );
  if (clusterVersion < clusterVersionMin)
    throw new Error(
      `${version} needs cluster version ${clusterVersionMin}, and the cluster has ${clusterVersion}: run "berth upgrade finalize" with the previous release first`,
    );
}

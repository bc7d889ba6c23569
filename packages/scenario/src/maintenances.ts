import type { ObjectMeta } from '@berth/api';
import { maintenanceName, type NodeMaintenance, type NodeMaintenanceSpec } from '@berth/api/maintenance';
import { ScenarioAborted } from './driver.ts';
import { type RealTime, waitInRealTime } from './real-time.ts';

/** The NodeMaintenance objects of some cluster. */
export interface MaintenanceApi {
  /** May lag behind the writes. */
  get(name: string): NodeMaintenance | undefined;
  /** Also succeeds if the name exists. */
  create(maintenance: Pick<NodeMaintenance, 'metadata' | 'spec'>): Promise<void>;
  patch(name: string, spec: Partial<NodeMaintenanceSpec>): Promise<void>;
  /** Also succeeds if the name does not exist. */
  delete(name: string): Promise<void>;
}

/** The nodes of one fault. */
export interface MaintainedNodes {
  readonly names: readonly string[];
  /** Of the names of the maintenances. Each fault has its own. */
  readonly prefix: string;
  readonly metadata?: Pick<ObjectMeta, 'ownerReferences'>;
  readonly spec: Pick<NodeMaintenanceSpec, 'reason' | 'requester' | 'slots'>;
  readonly api: MaintenanceApi;
  readonly time: RealTime;
}

export interface BegunMaintenances {
  /** The name of each node's maintenance. */
  readonly maintenances: ReadonlyMap<string, string>;
  end(): Promise<void>;
}

/** A fault that gets no disruption slot within this time aborts its scenario. */
const slotWaitMs = 60_000;

/** Creates a maintenance for each node, and waits until all have taken effect. If one does not, it deletes all. */
export async function beginMaintenances(
  { api, metadata, names, prefix, spec, time }: MaintainedNodes,
  action: 'Reserve' | 'Cordon',
): Promise<BegunMaintenances> {
  const maintenances = new Map(names.map((nodeName) => [nodeName, maintenanceName(prefix, nodeName)]));
  const end = async (): Promise<void> =>
    void (await Promise.all(maintenances.values().map((name) => api.delete(name))));
  const wanted = action === 'Reserve' ? 'Reserved' : 'Cordoned';
  const statusOf = (nodeName: string) => api.get(maintenances.get(nodeName) ?? '')?.status;
  const pending = () => names.find((nodeName) => statusOf(nodeName)?.phase !== wanted);
  const failed = () => names.find((nodeName) => statusOf(nodeName)?.phase === 'Failed');
  try {
    for (const [nodeName, name] of maintenances)
      await api.create({ metadata: { ...metadata, name }, spec: { ...spec, nodeName, action } });
    await waitInRealTime(time, slotWaitMs, () => pending() === undefined || failed() !== undefined);
    const late = failed() ?? pending();
    if (late === undefined) return { maintenances, end };
    const why = statusOf(late)?.message ?? 'the leader does not respond';
    throw new ScenarioAborted(`the maintenance of node ${late} did not begin: ${why}`);
  } catch (error) {
    await end().catch(() => undefined);
    throw error;
  }
}

import { ApiError, type Node, resources, type Stored } from '@berth/api';
import {
  cordonHoldersOf,
  currentMaintenanceStatus,
  maintenanceName,
  type NodeMaintenance,
  userCordonHolder,
  withCordonHolders,
} from '@berth/api/maintenance';
import { slotObstacle } from '@berth/controllers';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import { hasOwnCordon, leavesCordon, type MaintenanceFacts, type Reboot, type UpgradeState } from '@berth/upgrade';
import type { Logger } from 'pino';
import { maintenanceApi } from '../coordination/maintenance-api.ts';

export interface RebootCore {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'create' | 'delete' | 'modify' | 'patch'>;
  readonly log: Logger;
}

const { nodeMaintenances, nodes } = resources;

export function rebootMaintenances({ cache }: RebootCore): readonly Stored<NodeMaintenance>[] {
  return cache
    .of(nodeMaintenances)
    .list()
    .filter(({ spec }) => spec.requester === 'Reboot');
}

/** Gives a maintenance to each reboot that drains or restarts its node, and deletes those of all other reboots. */
export async function syncMaintenances(core: RebootCore, state: UpgradeState, context: WriteContext): Promise<void> {
  const api = maintenanceApi(core, context);
  const wanted = new Set<string>();
  // A webhook may deny a write. That must not stop the other reboots, or the timeout of this one.
  const skip = (err: unknown): void => {
    if (!(err instanceof ApiError)) throw err;
    core.log.warn({ err }, 'a write for a reboot was denied; retrying');
  };
  for (const reboot of state.reboots.filter(({ node }) => core.cache.of(nodes).get(node) !== undefined)) {
    const exists = api.get(nameOf(reboot)) !== undefined;
    if (reboot.phase === 'draining' || reboot.phase === 'rebooting') {
      wanted.add(nameOf(reboot));
      if (!exists) await api.create(maintenanceOf(reboot, state.slots)).catch(skip);
    } else if (reboot.phase === 'uncordoning' && hasOwnCordon(reboot))
      await setUserCordon(core, reboot.node, { isHeld: false }, context).catch(skip);
    else if (exists && leavesCordon(reboot)) await setUserCordon(core, reboot.node, { isHeld: true }, context);
  }
  for (const { metadata } of rebootMaintenances(core))
    if (!wanted.has(metadata.name)) await api.delete(metadata.name).catch(skip);
}

export function maintenanceFacts({ cache }: RebootCore, { reboots, slots }: UpgradeState): MaintenanceFacts {
  const maintenances = cache.of(nodeMaintenances);
  const statusOf = (reboot: Reboot) => {
    const maintenance = maintenances.get(nameOf(reboot));
    return maintenance && currentMaintenanceStatus(maintenance);
  };
  const isKeptCordoned = (reboot: Reboot): boolean => {
    const node = cache.of(nodes).get(reboot.node);
    const isOther = (holder: string): boolean =>
      holder === userCordonHolder
        ? !hasOwnCordon(reboot)
        : maintenances.list().some(({ metadata }) => metadata.uid === holder && metadata.name !== nameOf(reboot));
    return node !== undefined && cordonHoldersOf(node).every(isOther);
  };
  return {
    drained: new Set(reboots.filter((each) => statusOf(each)?.phase === 'Drained').map(({ node }) => node)),
    isKeptCordoned,
    slotObstacle: (reboot) => slotObstacle(maintenanceOf(reboot, slots), cache),
    drainFailure: (reboot) => (statusOf(reboot)?.phase === 'Failed' ? statusOf(reboot)?.message : undefined),
  };
}

function nameOf({ id, node }: Reboot): string {
  return maintenanceName(`reboot-${id.slice(-8)}`, node);
}

function maintenanceOf(reboot: Reboot, slots: number): Pick<NodeMaintenance, 'metadata' | 'spec'> {
  // A node that is already disrupted does not wait for a slot.
  const waits = reboot.phase === 'waiting' || (reboot.phase === 'draining' && reboot.hasMaintenance === true);
  // Pods that no controller would recreate stay, and start again after the reboot.
  const drain = { unmanagedPods: 'Keep', keepFinishedPods: true };
  return {
    metadata: { name: nameOf(reboot) },
    spec: { nodeName: reboot.node, requester: 'Reboot', action: 'Drain', drain, ...(waits && { slots }) },
  };
}

async function setUserCordon(
  { registry }: RebootCore,
  name: string,
  { isHeld }: { readonly isHeld: boolean },
  context: WriteContext,
): Promise<void> {
  const change = (node: Stored<Node>): Node | undefined => {
    const holders = cordonHoldersOf(node);
    if (holders.includes(userCordonHolder) === isHeld) return undefined;
    const others = holders.filter((holder) => holder !== userCordonHolder);
    return withCordonHolders(node, isHeld ? [userCordonHolder, ...others] : others);
  };
  await registry.modify(nodes, { name }, 'object', change, context);
}

import { type Node, type Pod, resources, type Stored } from '@berth/api';
import { cordonHoldersOf, userCordonHolder } from '@berth/api/maintenance';
import type { AnyObject, Controller, ReconcileKey, View } from '../controller.ts';
import { slotPlan } from './disruption-slots.ts';
import { type Maintenance, maintenancesOf } from './maintenance-state.ts';
import { cordonPlan, isCordonRecorded, needsCordon } from './node-cordon.ts';
import { drainPlan, rejectionWrites } from './node-drain.ts';

const { drills, nodeMaintenances, nodes, podDisruptionBudgets, pods } = resources;

/** One key admits all maintenances, so that two cannot take the same slot. */
const slotsKey = 'slots';

/** Owns disruption slots, cordons and drains. Its keys are `slots`, `cordon/NODE` and `drain/MAINTENANCE`. */
export const nodeMaintenanceController: Controller = {
  name: 'node-maintenance',
  watches: [
    { resource: nodeMaintenances.resource, keys: (maintenance) => keysOf(maintenance as Maintenance) },
    {
      resource: nodes.resource,
      keys: (node, view) => [...heldCordonKeys(node), ...maintenancesOf(node.metadata.name, view).flatMap(keysOf)],
    },
    {
      resource: pods.resource,
      whileAny: [nodeMaintenances.resource],
      keys: (pod, view) => maintenancesOf((pod as Stored<Pod>).spec.nodeName, view).map(drainKey),
    },
    {
      resource: podDisruptionBudgets.resource,
      keys: (_budget, view) => view.of(nodeMaintenances).list().map(drainKey),
    },
    { resource: drills.resource, keys: (_drill, view) => [slotsKey, ...view.of(nodes).list().flatMap(heldCordonKeys)] },
  ],
  reconcile(view, key, now) {
    const [part, name = ''] = key.split('/');
    if (part === slotsKey) return slotPlan(view, now);
    if (part === 'cordon') return cordonPlan(name, view, now);
    const maintenance = view.of(nodeMaintenances).get(name);
    return maintenance === undefined ? { writes: [] } : drainPlan(maintenance, view, now);
  },
  rejected: (view, key, now, rejection) => ({
    writes: affectedBy(key, view).flatMap((maintenance) => rejectionWrites(maintenance, rejection, now)),
  }),
};

function keysOf(maintenance: Maintenance): readonly ReconcileKey[] {
  return [slotsKey, `cordon/${maintenance.spec.nodeName}`, drainKey(maintenance)];
}

function drainKey({ metadata }: Maintenance): ReconcileKey {
  return `drain/${metadata.name}`;
}

function heldCordonKeys(node: AnyObject): readonly ReconcileKey[] {
  const isHeld = cordonHoldersOf(node as Stored<Node>).some((holder) => holder !== userCordonHolder);
  return isHeld ? [`cordon/${node.metadata.name}`] : [];
}

/** The maintenances that cannot continue without the writes of this key. */
function affectedBy(key: ReconcileKey, view: View): readonly Maintenance[] {
  const lacksCordon = (maintenance: Maintenance): boolean => {
    const { spec } = maintenance;
    const node = view.of(nodes).get(spec.nodeName);
    return key === `cordon/${spec.nodeName}` && node !== undefined && !isCordonRecorded(maintenance, node);
  };
  return view
    .of(nodeMaintenances)
    .list()
    .filter((each) => needsCordon(each) && (key === drainKey(each) || lacksCordon(each)));
}

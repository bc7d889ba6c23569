// `@berth/api/maintenance`: cordons and drains.
export {
  cordonHoldersAnnotation,
  cordonHoldersOf,
  drainingSince,
  drainingSinceAnnotation,
  userCordonHolder,
  withCordonHolders,
} from '../berth/v1/cordon-holders.ts';
export {
  currentMaintenanceStatus,
  type DrainItem,
  type DrainOptions,
  maintenanceName,
  type NodeMaintenance,
  type NodeMaintenanceSpec,
  type NodeMaintenanceStatus,
} from '../berth/v1/node-maintenance.ts';

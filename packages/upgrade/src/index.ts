export { type Build, buildOf, manualPage, ownBuild, sourceCommit } from './build.ts';
export { BuildDirectory } from './build-directory.ts';
export { hostReboot, type RebootOptions } from './host-reboot.ts';
export { MachineTasks } from './machine-tasks.ts';
export { hasOwnCordon } from './migrations/reboot-cordon.ts';
export { cancelled, leavesCordon, type MaintenanceFacts, nextState } from './next-state.ts';
export { ownProcess, upgradeObstacle } from './own-process.ts';
export { describePackage, downloadPackage, isDigest, packagesPath, savePackage } from './package-file.ts';
export { featureFindings, finalVersion, isBlocked, planUpgrade, type UpgradePlan } from './upgrade-plan.ts';
export {
  holdsSlot,
  initialUpgradeState,
  isUnfinished,
  isUpgrading,
  type Machine,
  type MachineReport,
  type MachineTask,
  machineReportOf,
  type Reboot,
  tasksOf,
  type Upgrade,
  type UpgradeState,
  type UpgradeStatus,
  upgradeSection,
} from './upgrade-state.ts';

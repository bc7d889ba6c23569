import { deployUpdate, publishImage, removePreview, startPreview } from './copy-events.ts';
import {
  backUpAndProve,
  deleteStack,
  deleteVolume,
  dropTable,
  outgrowVolume,
  restoreBackup,
  restoreStack,
  restoreVolume,
} from './data-events.ts';
import {
  addNode,
  fillDisk,
  fillDiskBesidePreview,
  freeDisk,
  freeDiskForPreview,
  loseServer,
  reboot,
  restoreServer,
} from './machine-events.ts';
import { crashAtStart, emptyTable, migrateRealRows, renameVolume, runOldJob } from './refused-releases.ts';
import {
  brokenDeploy,
  changeKey,
  changeTag,
  correctFile,
  failingDeploy,
  failingMigration,
  fixLeak,
  fixSchedule,
  inspectAndRollBack,
  release,
  rollBack,
  rollBackData,
} from './release-events.ts';
import { awaitNight, lookUpOrder, restartWeb, runJob, startWorker, stopWorker } from './routine-events.ts';
import { deploy, withoutRehearsal, type YearEvent } from './scene.ts';
import {
  closeDuringDeploy,
  closeDuringRollback,
  deployStaleClone,
  deployTwiceAtOnce,
  expireLogin,
  forgetFlags,
  logInAgain,
  replaceColleague,
} from './team-events.ts';

/** A bad commit that must not reach production. The team then reverts it. */
function refused(cause: YearEvent['cause']): YearEvent {
  return { weight: 1, failsNoRequest: true, cause, respond: correctFile };
}

/** Events with a problem happen once: Berth does not report a problem again if it returns within minutes. */
export const events: Readonly<Record<string, YearEvent>> = {
  deploy: { weight: 10, failsNoRequest: true, cause: release },
  'unchanged-deploy': { weight: 4, failsNoRequest: true, cause: deploy },
  'changed-secret': { weight: 4, failsNoRequest: true, cause: (scene) => changeKey(scene, 'paymentKey') },
  'changed-variable': { weight: 4, cause: (scene) => changeKey(scene, 'shippingKey', { flags: 'worker' }) },
  'changed-tag': { weight: 3, cause: changeTag },
  'forgotten-flags': { weight: 2, failsNoRequest: true, cause: forgetFlags },
  'stale-clone': {
    weight: 2,
    failsNoRequest: true,
    cause: deployStaleClone,
    respond: (scene) => deploy(scene, { member: scene.team.colleague }),
  },
  'simultaneous-deploys': {
    weight: 2,
    failsNoRequest: true,
    cause: deployTwiceAtOnce,
    respond: (scene) => deploy(scene),
  },
  'closed-during-deploy': { weight: 2, failsNoRequest: true, cause: closeDuringDeploy },
  'closed-during-rollback': { weight: 1, cause: failingMigration, respond: closeDuringRollback },
  'expired-login': { weight: 1, cause: expireLogin, respond: logInAgain },
  'departed-colleague': { weight: 1, failsNoRequest: true, cause: replaceColleague },
  'database-console': { weight: 5, cause: lookUpOrder },
  'one-off-job': { weight: 4, cause: runJob },
  'nightly-job': { weight: 2, isOncePerYear: true, cause: awaitNight },
  restart: { weight: 3, cause: restartWeb },
  'stopped-worker': { weight: 1, cause: stopWorker, respond: startWorker },
  backup: { weight: 3, cause: backUpAndProve },
  'unwanted-release': { weight: 2, failsNoRequest: true, cause: release, respond: rollBack },
  'mistyped-tag': {
    weight: 3,
    failsNoRequest: true,
    cause: (scene) => failingDeploy(scene, { proxyTag: 'lastest' }),
    respond: correctFile,
  },
  'crashing-release': {
    weight: 2,
    isOncePerYear: true,
    cause: (scene) => brokenDeploy(scene, 'crash'),
    problem: /orders\/web: .*exited with code 1/,
    respond: inspectAndRollBack,
  },
  'error-page': {
    weight: 1,
    isOncePerYear: true,
    cause: (scene) => brokenDeploy(scene, 'errors'),
    problem: /ReleaseFailed/,
    respond: rollBack,
  },
  'bad-migration': { weight: 1, cause: failingMigration, respond: rollBackData },
  'migration-on-real-rows': refused(migrateRealRows),
  'emptied-table': refused(emptyTable),
  'crash-at-start': refused(crashAtStart),
  'renamed-volume': refused(renameVolume),
  'old-job': { weight: 1, failsNoRequest: true, cause: runOldJob },
  preview: { weight: 2, failsNoRequest: true, cause: startPreview, respond: removePreview },
  'image-update': { weight: 1, isOncePerYear: true, failsNoRequest: true, cause: publishImage, respond: deployUpdate },
  'full-disk-with-copy': {
    weight: 1,
    isOncePerYear: true,
    failsNoRequest: true,
    cause: fillDiskBesidePreview,
    respond: freeDiskForPreview,
  },
  'hanging-schedule': {
    weight: 1,
    isOncePerYear: true,
    cause: (scene) => release(scene, { bug: 'hang' }),
    problem: /ScheduleOverdue/,
    problemDelayMs: 240_000,
    respond: fixSchedule,
  },
  'memory-leak': {
    weight: 1,
    isOncePerYear: true,
    cause: (scene) => release(scene, { bug: 'leak' }, { flags: withoutRehearsal(scene) }),
    problem: /ContainerOutOfMemory, deployment orders\/worker/,
    respond: fixLeak,
  },
  'deleted-volume': { weight: 1, cause: deleteVolume, respond: restoreVolume },
  'deleted-stack': { weight: 1, takesSiteDown: true, cause: deleteStack, respond: restoreStack },
  'dropped-table': { weight: 1, takesSiteDown: true, cause: dropTable, respond: restoreBackup },
  'growing-volume': { weight: 1, cause: outgrowVolume },
  'full-disk': { weight: 1, isOncePerYear: true, cause: fillDisk, problem: /DiskLow|DiskPressure/, respond: freeDisk },
  reboot: { weight: 2, cause: reboot },
  'lost-server': { weight: 1, isOncePerYear: true, takesSiteDown: true, cause: loseServer, respond: restoreServer },
  'second-node': { weight: 1, isOncePerYear: true, cause: addNode },
};

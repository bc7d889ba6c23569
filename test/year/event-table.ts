import {
  backUp,
  deleteDataDirectory,
  deleteStack,
  deleteVolume,
  expandVolume,
  outgrowVolume,
  restoreBackup,
  restoreStack,
  restoreVolume,
} from './data-events.ts';
import { addNode, fillDisk, freeDisk, loseServer, reboot, restoreServer } from './machine-events.ts';
import {
  change,
  correctFile,
  crashingDeploy,
  failingDeploy,
  fixLeak,
  inspectAndRollBack,
  release,
  rollBack,
  rollBackData,
} from './release-events.ts';
import { awaitNight, lookUpOrder, restartWeb, runJob, startWorker, stopWorker } from './routine-events.ts';
import { deploy, type YearEvent } from './scene.ts';

/** Events with a problem happen once: Berth does not report a problem again if it returns within minutes. */
export const events: Readonly<Record<string, YearEvent>> = {
  deploy: { weight: 16, failsNoRequest: true, cause: release },
  'unchanged-deploy': { weight: 4, failsNoRequest: true, cause: deploy },
  'changed-secret': {
    weight: 4,
    failsNoRequest: true,
    cause: (scene) => change(scene, { paymentKey: `payment-${scene.nextNumber()}` }),
  },
  'changed-variable': {
    weight: 4,
    cause: (scene) => change(scene, { shippingKey: `shipping-${scene.nextNumber()}` }, 'worker'),
  },
  'changed-tag': {
    weight: 3,
    cause: (scene) => change(scene, { proxyTag: scene.project.settings.proxyTag === '1' ? '2' : '1' }),
  },
  'database-console': { weight: 5, cause: lookUpOrder },
  'one-off-job': { weight: 4, cause: runJob },
  'nightly-job': { weight: 2, isOncePerYear: true, cause: awaitNight },
  restart: { weight: 3, cause: restartWeb },
  'stopped-worker': { weight: 1, cause: stopWorker, respond: startWorker },
  backup: { weight: 3, cause: backUp },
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
    cause: crashingDeploy,
    problem: /orders\/web: .*exited with code 1/,
    respond: inspectAndRollBack,
  },
  'bad-migration': {
    weight: 1,
    cause: (scene) => failingDeploy(scene, { version: scene.nextNumber(), bug: 'migration' }, '--snapshot'),
    respond: rollBackData,
  },
  'memory-leak': {
    weight: 1,
    isOncePerYear: true,
    cause: (scene) => release(scene, { bug: 'leak' }),
    problem: /ContainerOutOfMemory, deployment orders\/worker/,
    respond: fixLeak,
  },
  'deleted-volume': { weight: 1, cause: deleteVolume, respond: restoreVolume },
  'deleted-stack': { weight: 1, takesSiteDown: true, cause: deleteStack, respond: restoreStack },
  'deleted-directory': { weight: 1, takesSiteDown: true, cause: deleteDataDirectory, respond: restoreBackup },
  'growing-volume': { weight: 1, cause: outgrowVolume, respond: expandVolume },
  'full-disk': { weight: 1, isOncePerYear: true, cause: fillDisk, problem: /DiskLow|DiskPressure/, respond: freeDisk },
  reboot: { weight: 2, cause: reboot },
  'lost-server': { weight: 1, isOncePerYear: true, takesSiteDown: true, cause: loseServer, respond: restoreServer },
  'second-node': { weight: 1, isOncePerYear: true, cause: addNode },
};

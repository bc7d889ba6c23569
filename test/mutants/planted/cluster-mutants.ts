import { agentMutants } from './agent-mutants.ts';
import { controlPlaneMutants } from './control-plane-mutants.ts';
import { controllerMutants } from './controller-mutants.ts';
import { datastoreMutants } from './datastore-mutants.ts';
import { type Mutant, mutant } from './mutant.ts';
import { registryMutants } from './registry-mutants.ts';
import { schedulerMutants } from './scheduler-mutants.ts';

const gateway = 'control-plane/src/gateway';

/** Bugs in overlapping operations. */
const operationBugs: readonly Mutant[] = [
  mutant('O1', "a maintenance takes the cordon of another one for the user's, so the node stays cordoned", [
    'controllers/src/maintenance/node-cordon.ts',
    'const holders = [...kept, ',
    'const wasCordoned = isCordoned && active.some(({ metadata }) => !before.includes(metadata.uid));\nconst holders = [...(wasCordoned ? [userCordonHolder] : kept), ',
  ]),
  mutant('O2', "the end of a maintenance removes the user's cordon", [
    'controllers/src/maintenance/node-cordon.ts',
    'before.filter((holder) => holder === userCordonHolder)',
    'before.filter((holder) => holder === userCordonHolder && active.length === 0)',
  ]),
  mutant('O3', 'two zones are disrupted at once', [
    'controllers/src/maintenance/disruption-slots.ts',
    'if (otherZone !== undefined)',
    'if (false)',
  ]),
  mutant(
    'O4',
    'each claim is copied in its own pause, and the copies are called consistent',
    [
      'node-agent/src/volume/copy/refresh-captures.ts',
      'const held = this.#held.get(request.refreshId) ??',
      'request = { ...request, refreshId: request.refreshId + directory, directories: [directory] };\nconst held = this.#held.get(request.refreshId) ??',
    ],
    ['controllers/src/volume-copy/standby-refresh.ts', 'captures.size === 1 && ', ''],
  ),
  mutant('O5', 'a claim fails over without a claim of its pod that has no standby copy', [
    'controllers/src/volume-copy/standby-group.ts',
    'const volumes = failoverCompanions(own, view);',
    'const volumes = failoverCompanions(own, view).filter(({ claim }) => standbyRequestOf(claim) !== undefined);',
  ]),
  mutant(
    'O6',
    'backups and standby copies share no lock, and a post hook that meets a pause is dropped',
    // A backup relies on its hooks alone, and the pause of a standby copy includes a transfer.
    ['api/src/volume/backup-annotations.ts', 'backupPauseSecondsDefault = 5', 'backupPauseSecondsDefault = 0'],
    [
      'node-agent/src/suspension/timed-freeze.ts',
      '[whileFrozen()]',
      '[whileFrozen().then(() => world.timers.sleep(2_000))]',
    ],
    ['node-agent/src/suspension/pod-suspension.ts', 'this.#mutex.run(uid, () => lock(rest))', 'lock(rest)'],
    ['node-agent/src/suspension/pod-suspension.ts', 'if ((ownerOf(id) ?? uid) === uid)', 'if (!ownerOf(id))'],
    [
      'node-agent/src/suspension/hook-calls.ts',
      "await runHook(engine, 'post', call);",
      "await runHook(engine, 'post', call).catch(async (error) => { if (/is paused/.test(error.message)) await this.remove(call); throw error; });",
    ],
  ),
  mutant('O7', 'a failed post hook is not retried', [
    'node-agent/src/suspension/hook-calls.ts',
    "await runHook(engine, 'post', call);",
    "await runHook(engine, 'post', call).finally(() => this.remove(call));",
  ]),
  mutant('O8', 'an inconsistent standby copy replaces the last consistent one', [
    'controllers/src/volume-copy/standby-refresh.ts',
    '&& hasGoodCopy(members))',
    '&& false)',
  ]),
  mutant('O9', 'a backup captures the claims of a pending pod separately', [
    'controllers/src/backup/backup-claims.ts',
    'nodeName === node &&',
    'nodeName === assigned &&',
  ]),
  mutant('O10', 'a standby copy from before a restore counts as current', [
    'controllers/src/restore/restore-steps.ts',
    'standby && olderThanRestore(standby)',
    'standby',
  ]),
].map((each) => ({ ...each, searchArguments: ['--operations'] }));

const canaryBugs: readonly Mutant[] = [
  mutant('K1', 'new pods start in any zone', [
    'controllers/src/replica-set/replica-set-controller.ts',
    'controllerOf(replicaSet) && domainStepOf(replicaSet)',
    'undefined',
  ]),
  mutant('K2', 'the Service table of a node has no shares', [
    `${gateway}/port-endpoints.ts`,
    '...(split?.share !== undefined && { share: split.share }),',
    '',
  ]),
  mutant('K3', 'a manual step ends without a promotion', [
    'controllers/src/deployment/canary.ts',
    '!isOver && !isPromoted(current, canary.step)',
    '!isRunning',
  ]),
  mutant('K4', 'a canary step goes on to the next zone', [
    'controllers/src/deployment/rollout-steps.ts',
    'step !== undefined && step.percent < 100',
    'false',
  ]),
  mutant('K5', 'each canary pod gets the share of the whole revision', [
    'node-agent/src/network/endpoint-choice.ts',
    'size: size * share,',
    'size: size * share * canary.length,',
  ]),
  mutant('K6', 'the pods of a canary at 0% are ready endpoints', [
    'controllers/src/endpoints/canary-endpoints.ts',
    'split, isWithheld: withheld.has(pod)',
    'split, isWithheld: false',
  ]),
].map((each) => ({ ...each, searchArguments: ['--canaries'] }));

const sleepRules = 'controllers/src/autoscaler/sleep-rules.ts';
const wakeBugs: readonly Mutant[] = [
  mutant('W1', 'a held request waits for the next evaluation of the autoscaler', [
    'control-plane/src/loops/start-controllers.ts',
    'loop.requestsHeld(serviceKey)',
    'void [loop, serviceKey]',
  ]),
  mutant('W2', 'the proxies do not learn that a Service can be woken', [
    'control-plane/src/ingress/proxy-provider.ts',
    '...(reason && { [reason]: true }),',
    '',
  ]),
  mutant('W3', 'only held requests keep a workload awake', [
    sleepRules,
    'if (demand === undefined) return undefined;',
    'if (demand === undefined || demand.held === 0) return undefined;',
  ]),
  mutant('W4', 'a missing report counts as no traffic', [sleepRules, 'return !isReporting &&', 'return false &&']),
  mutant('W5', 'a new leader ignores the reports from before its term', [
    'control-plane/src/usage/demand-directory.ts',
    'for (const nodeName of reports.all(proxySection).keys()) this.#read(nodeName);',
    '',
  ]),
].map((each) => ({ ...each, searchArguments: ['--wakes'] }));

const recoveryBugs: readonly Mutant[] = [
  mutant(
    'E1',
    'nodes obey the servers from before a recovery',
    ['wire/src/epoch.ts', 'return stated.id !== seen.id &&', 'return false &&'],
    ['node-agent/src/session/node-epoch.ts', 'return epoch.id === seen.id ?', 'return true ?'],
  ),
  mutant('E2', 'a node forgets its epoch when it reboots', [
    'node-agent/src/session/node-epoch.ts',
    'options.saved ??',
    '',
  ]),
  mutant(
    'V1',
    'the restore of a cluster overwrites the directory on a node that returns',
    ['controllers/src/volume/local-provisioning.ts', 'source === undefined ? name :', 'true ? name :'],
    [
      'controllers/src/restore/restore-placement.ts',
      '&& needsSwitch(restore, member)',
      "&& member.source.replaces !== '' && needsSwitch(restore, member)",
    ],
    ['simulation/src/cluster/volumes/model-restic.ts', 'if (existing && !isNew)', 'if (false)'],
  ),
  mutant(
    'V2',
    'after a restore of the servers, a pod runs on a directory that its volume had left',
    ['node-agent/src/volume/records/directory-rules.ts', 'return isLater ?', 'return false ?'],
    ['node-agent/src/volume/records/directory-rules.ts', 'return generation > known', 'return false'],
  ),
  mutant('V3', 'a failover switches to a copy that its node has lost', [
    'node-agent/src/volume/records/directory-rules.ts',
    "if (record?.state !== 'complete')",
    "if (asOfMs > 0) return undefined;\nif (record?.state !== 'complete')",
  ]),
  mutant('V4', 'a restored state repeats a deletion that the user had withdrawn', [
    'control-plane/src/recovery/unfinished-work.ts',
    'deletions.includesVolume(volume)',
    'false',
  ]),
  mutant('V5', 'a restored state repeats a completed backup', [
    'control-plane/src/recovery/unfinished-work.ts',
    '!isBackupFinished(each)',
    'false',
  ]),
  mutant(
    'V6',
    'a restored state repeats a restore after an adoption',
    ['control-plane/src/recovery/unfinished-work.ts', '...abortRestores(state)', '...[]'],
    ['controllers/src/volume-copy/adoption-controller.ts', 'withoutRestore(volume),', 'volume,'],
  ),
  mutant('V7', 'a restored state names the older standby copy', [
    'control-plane/src/recovery/unfinished-work.ts',
    'withStandbyInventory(stored, nowMs)',
    'stored',
  ]),
  mutant('V8', 'a schedule removes a backup directly after a recovery', [
    'control-plane/src/backup/backup-expiry.ts',
    '!precedesRecovery(work, entry)',
    'true',
  ]),
  mutant('V9', 'a failover in a restored state removes a newer copy that it cannot use', [
    'controllers/src/volume-copy/standby-refresh.ts',
    'orphans.includes(other)',
    'false',
  ]),
  mutant('F1', 'a standby copy is not stopped when it fills the disk', [
    'node-agent/src/volume/space/volume-space.ts',
    'if (disk.freeBytes < reserveBytes(disk) *',
    "if (request.turn?.kind !== 'standby' && disk.freeBytes < reserveBytes(disk) *",
  ]),
].map((each) => ({ ...each, searchArguments: ['--recoveries'] }));

const conversionRunner = 'node-agent/src/volume/file-system/conversion-runner.ts';
const conversionBugs: readonly Mutant[] = [
  mutant('X1', 'a conversion switches without its last pass', [
    conversionRunner,
    'await passes.stoppedPass(',
    'if (false) await passes.stoppedPass(',
  ]),
  mutant(
    'X2',
    'the pods keep running during a switch',
    ['node-agent/src/volume/file-system/volume-users.ts', 'hold((pod) => this.#usesVolumes(pod))', 'hold(() => false)'],
    [conversionRunner, 'if (mount !== undefined)', 'if (false)'],
  ),
].map((each) => ({ ...each, searchArguments: ['--conversions'] }));

const partSender = 'control-plane/src/sections/part-sender.ts';
const overloadBugs: readonly Mutant[] = [
  {
    ...mutant(
      'L1',
      'every session gets the whole state in one message, and all of them at once',
      [partSender, 'const partBytesMax = ', 'const partBytesMax = 1_000 * '],
      [partSender, 'const limit = this.#receivedBytes + ', 'const limit = Infinity + '],
      [partSender, '!window.maySend()', 'false'],
      ['node-agent/src/session/received-state.ts', 'this.#offered = new Map(this.#drafts);', 'this.#drafts.clear();'],
    ),
    scaleArguments: '--nodes 120 --pods 3 --mbit 20 --policies',
  },
  {
    ...mutant('L2', 'the heartbeat factor stops growing', [
      'controllers/src/large-clusters.ts',
      'return Math.max(1, ',
      'return Math.min(1, ',
    ]),
    scaleArguments: '--nodes 640 --pods 1',
  },
];

/** The bugs that the simulation of the whole cluster must find. */
export const clusterMutants: readonly Mutant[] = [
  ...datastoreMutants,
  ...registryMutants,
  ...schedulerMutants,
  ...controllerMutants,
  ...controlPlaneMutants,
  ...agentMutants,
  ...operationBugs,
  ...canaryBugs,
  ...wakeBugs,
  ...recoveryBugs,
  ...conversionBugs,
  ...overloadBugs,
];

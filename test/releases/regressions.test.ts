import { test } from 'vitest';
import { runSequence } from './release-model.ts';
import type { Setup, Step } from './sequences.ts';

// The shrunk sequences with which the model has found faults.

const usual: Setup = {
  ...{ tool: 'applySet', kind: 'Deployment', strategy: 'rolling', config: 'generated', historyLimit: 10, replicas: 1 },
  ...{ sleeps: false, hasBudget: false, hasBackend: false },
};
const release = { do: 'release' } as const;
const crash = { do: 'release', crashes: true } as const;
const badConfig = { do: 'configure', crashes: true } as const;
const abort = { do: 'abort' } as const;
const sleep = { do: 'sleep' } as const;
const restore = { do: 'restore', what: 'workload' } as const;
const blueGreen = { strategy: 'blueGreen' } as const;
const followed = { config: 'followed' } as const;
const migrating = { hasMigration: true } as const;
const badMigration = { do: 'release', failsMigration: true } as const;
const stopFirst = { ...migrating, tool: 'stack', strategy: 'recreate' } as const;
const gitOps = { tool: 'gitOps' } as const;

const recreate = { strategy: 'recreate' } as const;
const startCluster = { do: 'startCluster' } as const;

const cases: readonly (readonly [string, Partial<Setup>, ...Step[]])[] = [
  [
    'a release that kubectl has undone does not count as served',
    { tool: 'stack' },
    crash,
    { do: 'undo' },
    { do: 'rollBack' },
  ],
  [
    'a waiting canary goes through two slow starts of the cluster',
    { strategy: 'manualCanary' },
    release,
    startCluster,
    startCluster,
  ],
  [
    'the stable revision wakes with a changed Secret',
    { ...migrating, ...followed, sleeps: true },
    badMigration,
    abort,
    sleep,
    { do: 'rotateSecret' },
  ],
  [
    'a failing release changes its route while no pod is ready',
    stopFirst,
    release,
    { ...release, isHurried: true },
    { ...crash, with: 'prefix' },
  ],
  [
    'a migration fails before the verdict on the previous release',
    stopFirst,
    { ...release, fault: 'exits', isHurried: true },
    badMigration,
  ],
  [
    'a stack loses its host after an abort',
    { tool: 'stack', strategy: 'timedCanary' },
    release,
    abort,
    { do: 'removeField', field: 'host' },
  ],
  ['a release without surge is refused', recreate, { do: 'release', fault: 'refused' }],
  ['a release without surge is never scheduled', recreate, { do: 'release', fault: 'unschedulable' }],
  ['a canary exits with 0', { strategy: 'timedCanary' }, { do: 'release', fault: 'exits' }],
  ['an earlier release fails its migration', { ...migrating, tool: 'stack' }, release, { do: 'failedUndo' }],
  ['an earlier release without surge fails its migration', stopFirst, release, { do: 'failedUndo' }],
  ['an earlier release precedes its failing migration', { ...migrating, ...gitOps }, release, { do: 'failedUndo' }],
  ['a revision whose Job was pruned is restored', migrating, release, { do: 'undo' }, restore],
  [
    'a revision whose Job has failed since is restored',
    { ...migrating, tool: 'stack' },
    badMigration,
    { do: 'undo' },
    restore,
  ],
  [
    'a sleeping Deployment without rollback returns to a crashing revision',
    { ...gitOps, ...followed, strategy: 'plain', sleeps: true },
    crash,
    { do: 'retry' },
    sleep,
    { do: 'undo' },
  ],
  ['a rollout that waits for a pruned Job is restored', migrating, badMigration, release, { do: 'undo' }, restore],
  [
    'a rollout whose failed Job was pruned stops and starts',
    migrating,
    badMigration,
    release,
    { do: 'undo' },
    { do: 'stopAndStart' },
  ],
  [
    'a StatefulSet whose failed Job was pruned is restored',
    { ...migrating, kind: 'StatefulSet' },
    badMigration,
    release,
    { do: 'undo' },
    restore,
  ],
  ['a port loses the name that its Service uses', {}, { do: 'removeField', field: 'portName' }],
  [
    'a Secret changes after a rollback whose Job was pruned',
    { ...migrating, ...followed, ...gitOps, strategy: 'recreate' },
    crash,
    { do: 'rotateSecret' },
  ],
  ['the clients of a hanging release pause', {}, { ...release, hangs: true }],
  ['a hanging release removes a routed port', { tool: 'stack' }, { ...release, hangs: true }],
  ['a stack changes its port', { tool: 'stack' }, { ...release, with: 'port' }],
  ['a release that renames its port is aborted', blueGreen, { ...release, with: 'portName' }, abort, { do: 'undo' }],
  [
    'two releases with new target ports fail',
    gitOps,
    { ...crash, with: 'portNumber' },
    { ...crash, with: 'portNumber' },
    { do: 'deletePod', index: 0 },
  ],
  ['a failing service gets a served path', { tool: 'stack' }, { ...crash, with: 'path' }],
  ['a failing release comes with a prefix', { tool: 'stack' }, { ...crash, with: 'prefix' }],
  ['a stack replaces a service', { tool: 'stack', hasBackend: true }, { ...release, with: 'backend' }],
  ['a rolled-back Deployment is restored', {}, badConfig, restore],
  ['a rolled-back StatefulSet is restored', { kind: 'StatefulSet', replicas: 2 }, crash, restore],
  ['a rolled-back DaemonSet is restored', { kind: 'DaemonSet' }, crash, restore],
  ['an earlier release fails now', { tool: 'stack', strategy: 'recreate' }, release, { do: 'failedUndo' }],
  ['a canary answers no request', { strategy: 'timedCanary' }, { ...release, hangs: true }, { do: 'wait' }],
  ['a stuck rollout is restored', { strategy: 'plain' }, crash, restore],
  ['a waiting canary is restored', blueGreen, release, restore],
  ['the owner of a claim is pruned', {}, { do: 'pruneDatabase' }],
  ['the ConfigMap of an earlier revision is pruned', {}, { do: 'configure' }],
  [
    'an apply that does not wait is aborted',
    { strategy: 'recreate' },
    { ...release, with: 'config', isHurried: true },
    abort,
  ],
  [
    'a Secret changes after an abort',
    { ...followed, strategy: 'manualCanary' },
    release,
    abort,
    { do: 'rotateSecret' },
  ],
  ['a workload sleeps after an abort', { ...blueGreen, historyLimit: 0, sleeps: true }, release, abort, sleep],
  ['a workload stops after an abort', { ...blueGreen, historyLimit: 0 }, release, abort, { do: 'stopAndStart' }],
  ['a release wakes a rolled-back workload', { ...blueGreen, historyLimit: 0, sleeps: true }, crash, sleep, release],
  ['a workload is idle with a rejected ConfigMap', { ...followed, sleeps: true }, badConfig, sleep],
  ['the node of the stable pod is drained', { ...blueGreen, hasBudget: true }, release, { do: 'drain', index: 0 }],
  ['the stable pod is deleted', blueGreen, release, { do: 'deletePod', index: 0 }],
  ['a tool applies an aborted release again', { ...gitOps, strategy: 'timedCanary' }, release, abort, { do: 'undo' }],
  ['a tool removes the state annotations', followed, { do: 'configure' }, { do: 'replace' }],
  ['a tool prunes the stable ConfigMap', gitOps, badConfig, { do: 'stopAndStart' }],
  ['a workload is restored after a tool has pruned', gitOps, badConfig, restore],
  ['a stack with a published port loses its host', { tool: 'stack' }, { do: 'removeField', field: 'host' }],
  ['a stack tries a failed release again', { tool: 'stack', strategy: 'recreate' }, crash, { do: 'apply' }],
  ['a tool removes the target port', gitOps, { do: 'removeField', field: 'targetPort' }],
  ['a release wakes a restored workload', { ...blueGreen, sleeps: true }, sleep, restore, release],
  ['the migration of a sleeping stack fails', { ...migrating, tool: 'stack', sleeps: true }, sleep, badMigration],
  [
    'a pod is lost after a failed migration',
    { ...migrating, tool: 'stack' },
    badMigration,
    { do: 'deletePod', index: 0 },
  ],
  [
    'a release is undone after the earlier migration was pruned',
    migrating,
    release,
    { do: 'undo' },
    { do: 'stopAndStart' },
  ],
  [
    'a namespace is restored after a failed migration',
    { ...migrating, tool: 'stack' },
    badMigration,
    { ...restore, what: 'namespace' },
  ],
  [
    'a command runs while a stop-first release is monitored (seed 3004)',
    { tool: 'stack', strategy: 'recreate', hasBudget: true, hasBackend: true },
    { do: 'release', with: 'path', isHurried: true },
    { do: 'run' },
  ],
  [
    'an unmonitored stack is stopped after an undo to a crashing config (seed 3878)',
    { tool: 'stack', strategy: 'plain', replicas: 2 },
    badConfig,
    { do: 'rollBack' },
    { do: 'undo' },
    { do: 'stopStack', until: 'start' },
  ],
  [
    'a good release keeps the memory request that kubectl has brought back (seed 2503)',
    { tool: 'stack' },
    { do: 'release', fault: 'unschedulable' },
    { do: 'rollBack' },
    { do: 'undo' },
    release,
    { do: 'stopStack', until: 'start' },
  ],
  ['a service without surge starts after a failed migration', stopFirst, badMigration, { do: 'stopAndStart' }],
  ['a service without surge is restored after a failed migration', stopFirst, badMigration, restore],
  ['a service without surge wakes for a failing migration', { ...stopFirst, sleeps: true }, sleep, badMigration],
  [
    'an unmonitored service is restored after a failed migration',
    { ...stopFirst, strategy: 'plain' },
    badMigration,
    restore,
  ],
  [
    'an unmonitored service wakes for a failing migration',
    { ...stopFirst, strategy: 'plain', sleeps: true },
    sleep,
    badMigration,
  ],
  [
    'a DaemonSet is restored after a failed migration',
    { ...migrating, kind: 'DaemonSet', replicas: 2 },
    badMigration,
    restore,
  ],
  [
    'a StatefulSet starts after a failed migration',
    { ...migrating, kind: 'StatefulSet', replicas: 2 },
    badMigration,
    { do: 'stopAndStart' },
  ],
  [
    'a stack is stopped while a release that removes a service waits',
    { tool: 'stack', strategy: 'manualCanary', hasBackend: true },
    { do: 'release', with: 'backend' },
    { do: 'apply' },
    { do: 'scale', replicas: 1 },
    { do: 'stopStack', until: 'start' },
  ],
];

for (const [title, setup, ...steps] of cases)
  test(`the invariants hold when ${title}`, () => runSequence({ setup: { ...usual, ...setup }, steps }));

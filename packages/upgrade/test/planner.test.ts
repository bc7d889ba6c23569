import { features } from '@berth/api';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type Build,
  cancelled,
  finalVersion,
  initialUpgradeState,
  isBlocked,
  type Machine,
  machineReportOf,
  nextState,
  ownBuild,
  planUpgrade,
  tasksOf,
  type UpgradeState,
} from '../src/index.ts';

const old: Build = { version: '0.1.0+aaaaaaa', architecture: 'x64', clusterVersionMin: 1, clusterVersionMax: 2 };
const target: Build = { ...old, version: '0.2.0+bbbbbbb' };

type Changes = Readonly<Record<string, Partial<Machine>>>;

/** Three servers, of which `a` leads, and six nodes in two zones. */
function cluster(changes: Changes = {}): readonly Machine[] {
  return ['a', 'b', 'c', '1', '2', '3', '4', '5', '6'].map((name) => {
    const role = /\d/.test(name) ? 'node' : 'server';
    const zone = Number(name) > 3 ? 'dc-2' : 'dc-1';
    const own = { isReady: true, isLeader: name === 'a', version: old.version, report: { build: old } };
    return { key: `${role}/${name}`, role, name, zone, ...own, ...changes[name] };
  });
}

function plan(changes: Partial<Parameters<typeof planUpgrade>[0]> = {}) {
  const facts = { problems: [], backupAgeMs: 0, hasSnapshots: true, lostFeatures: [] };
  return planUpgrade({ ...initialUpgradeState, slots: 2, machines: cluster(), target, ...facts, ...changes });
}

function started(waiting = plan().waves.flat()): UpgradeState {
  const progress = { waiting, active: [], activeSinceMs: 0, done: [], failures: {} };
  const upgrade = { id: 'u', build: target, digest: 'd', healthSeconds: 60, phase: 'running', ...progress } as const;
  return { ...initialUpgradeState, slots: 2, upgrade };
}

function step(state: UpgradeState, changes: Changes = {}, nowMs = 0, drained: readonly string[] = []): UpgradeState {
  return nextState(state, { machines: cluster(changes), drained: new Set(drained), nowMs });
}

function result(state: 'done' | 'failed', id = 'u'): Partial<Machine> {
  return { report: { build: old, task: { id, state, message: 'broken' } } };
}

/** Lets each machine finish its task, and returns the names of each wave. */
function run(failing?: string): { readonly waves: readonly string[]; readonly state: UpgradeState } {
  const waves: string[] = [];
  const changes: Record<string, Partial<Machine>> = {};
  let state = step(started());
  for (; tasksOf(state).size > 0; state = step(state, changes)) {
    const names = [...tasksOf(state).keys()].map((key) => key.slice(-1));
    waves.push(names.join(''));
    for (const name of names) changes[name] = result(name === failing ? 'failed' : 'done');
  }
  return { waves, state };
}

describe('the plan', () => {
  test('has the servers one by one with the leader last, and then the nodes zone by zone', () => {
    const { findings, waves } = plan();
    expect(findings).toEqual([]);
    expect(waves.map((wave) => wave.map((key) => key.slice(-1)).join(''))).toEqual([
      'b',
      'c',
      'a',
      '12',
      '3',
      '45',
      '6',
    ]);
  });

  const earlier = { report: undefined, version: undefined };
  test.each<[string, Parameters<typeof plan>[0], string]>([
    ['error', { target: { ...old, version: '0.3.0+c' } }, 'more than one minor version apart'],
    ['error', { clusterVersion: 3 }, 'created or finalized at cluster version 3'],
    ['error', { target: { ...target, clusterVersionMin: 2 } }, 'run "berth upgrade finalize" first'],
    ['error', { machines: cluster({ b: earlier }) }, 'server/b runs a release that cannot be upgraded by command'],
    ['error', { machines: cluster({ b: { isReady: false } }) }, 'server/b is not ready'],
    ['risk', { lostFeatures: [['importReleases', Array(52).fill('x')]] }, 'x and 2 more'],
    ['error', started(), 'has not finished'],
    ['risk', { problems: [{ isCritical: true, text: 'the disk is full' }] }, 'the disk is full'],
    ['warning', { machines: cluster({ 2: earlier }) }, 'node/2 is skipped: it runs a release'],
    ['warning', { target: { ...target, architecture: 'arm64' } }, 'needs a package for x64'],
    ['warning', { target: { ...old, version: '0.0.9+c' } }, 'is older than'],
    ['warning', { backupAgeMs: undefined }, 'no completed backup'],
    ['warning', { backupAgeMs: 3 * 86_400_000 }, '3d old'],
  ])('finding %#: %s', (level, changes, message) => {
    const planned = plan(changes);
    expect(planned.findings).toContainEqual({ level, message: expect.stringContaining(message) });
    expect([isBlocked(planned, false), isBlocked(planned, true)]).toEqual([level !== 'warning', level === 'error']);
  });

  test('no flag allows a downgrade that removes a protection', () => {
    // No feature of this release is of that kind.
    const { importReleases } = features;
    onTestFinished(() => void Object.assign(features, { importReleases }));
    Object.assign(features, { importReleases: { ...importReleases, earlier: 'removes a protection' } });
    expect(isBlocked(plan({ lostFeatures: [['importReleases', ['x']]] }), true)).toBe(true);
  });

  test('names up to 50 objects that use a lost feature', () => {
    const { findings } = plan({ lostFeatures: [['importReleases', Array(50).fill('x')]] });
    expect(findings).toContainEqual({
      level: 'risk',
      message: expect.stringMatching(/from (x, ){49}x \(see "Downgrade" in the manual\)$/),
    });
  });

  test('upgrades the previous release to this build, and back', () => {
    const current = ownBuild();
    const previous = { ...current, version: '0.6.0+c62af8f', clusterVersionMin: 1, clusterVersionMax: 3 };
    function canMove(build: Build, to: Build, clusterVersion: number): boolean {
      const machines = cluster().map((machine) => ({ ...machine, version: build.version, report: { build } }));
      const planned = plan({ machines, target: to, clusterVersion });
      return !isBlocked(planned, false) && planned.waves.flat().length === machines.length;
    }
    for (const version of [previous.clusterVersionMin, previous.clusterVersionMax])
      expect([canMove(previous, current, version), canMove(current, previous, version)]).toEqual([true, true]);
    expect(canMove(current, previous, previous.clusterVersionMax + 1)).toBe(false);
  });

  test('upgrades no node while a server is skipped', () => {
    const machines = cluster({ b: { report: { build: old, cannotUpgrade: 'runs in a container' } } });
    expect(plan({ machines }).waves).toEqual([['server/c'], ['server/a']]);
  });
});

describe('an upgrade', () => {
  test('follows the plan', () => {
    const { state, waves } = run();
    expect([state.upgrade?.phase, waves]).toEqual(['completed', ['b', 'c', 'a', '12', '3', '45', '6']]);
  });

  test('stops at a machine that fails', () => {
    const { state, waves } = run('3');
    expect(waves.at(-1)).toBe('3');
    expect(state.upgrade).toMatchObject({ phase: 'failed', failures: { 'node/3': 'broken' } });
  });

  test('upgrades a new leader last', () => {
    expect(step(started(), { a: { isLeader: false }, b: { isLeader: true } }).upgrade?.active).toEqual(['server/c']);
  });

  test('waits while a server is not ready', () => {
    expect(step(started(), { c: { isReady: false } }).upgrade).toMatchObject({
      active: [],
      message: 'waiting until server/c is ready',
    });
  });

  test('ignores the result of an earlier attempt, and fails when a machine stays silent', () => {
    const state = step(step(started()), { b: result('done', 'earlier') });
    expect(state.upgrade?.active).toEqual(['server/b']);
    expect(step(state, {}, 3_600_000).upgrade?.phase).toBe('failed');
  });

  test('starts no machine while its build would remove a protection', () => {
    const state = nextState(started(), { machines: cluster(), drained: new Set(), nowMs: 0, obstacle: 'Entrance lan' });
    expect(state.upgrade).toMatchObject({ phase: 'running', active: [], message: 'Entrance lan' });
  });

  test('starts nothing after it is cancelled', () => {
    expect(tasksOf(step(cancelled(step(started())))).size).toBe(0);
  });
});

describe('reboots', () => {
  const wanting = { report: { build: old, wantsReboot: true } };
  const idle = { ...initialUpgradeState, slots: 2 };
  const phases = ({ reboots }: UpgradeState) => reboots.map(({ phase }) => phase);

  test('drain, reboot and uncordon the node, and are not repeated at once', () => {
    let state = step(idle, { 1: wanting });
    expect(phases(step(state))).toEqual(['draining']);
    state = step(state, {}, 0, ['1']);
    expect(tasksOf(state).get('node/1')).toEqual({ kind: 'reboot', id: '0' });
    state = step(step(state, { 1: result('done', '0') }), { 1: { isCordoned: true } });
    expect(phases(state)).toEqual(['uncordoning']);
    expect(phases(step(step(state), { 1: wanting }))).toEqual(['done']);
  });

  test('stay within the slots and one zone, and never stop two servers', () => {
    expect(phases(step(idle, { 1: wanting, 2: wanting, 3: wanting }))).toEqual(['draining', 'draining', 'waiting']);
    expect(phases(step(idle, { 1: wanting, 4: wanting }))).toEqual(['draining', 'waiting']);
    const shared = { ...wanting, hostsServer: true };
    expect(phases(step(idle, { 1: shared, 2: shared }))).toEqual(['draining', 'waiting']);
  });

  test('share the slots with an upgrade', () => {
    const state = step(started(['node/1', 'node/2', 'node/3']), { 1: wanting });
    expect([phases(state), state.upgrade?.active]).toEqual([['draining'], ['node/2']]);
  });

  test('stop after a drain that does not finish', () => {
    const state = step({ ...idle, slots: 1 }, { 1: wanting, 2: wanting });
    expect(phases(step(step(state, {}, 3_600_000)))).toEqual(['failed', 'waiting']);
  });
});

test('the cluster version rises only when all machines run one build', () => {
  const version = (changes: Changes) => finalVersion({ ...initialUpgradeState, machines: cluster(changes) });
  expect(version({})).toBe(2);
  expect(version({ 1: { report: undefined } })).toEqual([expect.stringContaining('node/1 runs an earlier release')]);
  expect(version({ 1: { report: { build: target } } })).toEqual([expect.stringContaining(target.version)]);
});

test('invalid parts of a report are dropped', () => {
  expect(machineReportOf({ build: { ...old, version: '\u001b[2J' } })).toBeUndefined();
  expect(machineReportOf({ build: old, task: 7, cannotUpgrade: {} })).toEqual({ build: old, wantsReboot: false });
});

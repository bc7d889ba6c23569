import { type Backup, buildVersionAnnotation, nodeTasksSection, resources, type TaskReport } from '@berth/api';
import { backupTaskSource } from '@berth/controllers';
import { VirtualWorld } from '@berth/world';
import { describe, expect, test } from 'vitest';
import { DirectTasks } from '../src/earlier-releases/direct-tasks.ts';
import { NodeReports } from '../src/sections/node-reports.ts';
import { recordVolumeTasks } from '../src/volume-copy/volume-task-section.ts';

const [old, current] = ['0.1.0+e44af5d', '0.2.0+bcc77c2'];
const unknownTask: TaskReport = { state: 'failed', error: 'unexpected case' };

/** A leader with one Backup, whose volume is being copied on the node `a`. */
function open({ agent = current, server = current } = {}) {
  const world = new VirtualWorld({ seed: 1 });
  const volumes = [{ namespace: 'shop', claim: 'data', claimUid: 'c', node: 'a', state: 'Copying' }];
  const status = { phase: 'Running', step: 'Copying', volumes };
  const backups = [{ metadata: { name: 'b', uid: 'b' }, spec: { scope: 'Cluster' }, status } as unknown as Backup];
  const id = backups.flatMap(backupTaskSource.tasks)[0]?.id ?? '';
  const cache = {
    of: (resource: unknown) => ({
      list: () => (resource === resources.backups.resource ? backups : []),
      get: () => ({ metadata: { annotations: { [buildVersionAnnotation]: agent } } }),
    }),
    onChange: () => undefined,
  } as never;
  const registry = {
    kinds: { all: [resources.backups], of: () => resources.backups },
    modify: async (_kind: unknown, _name: unknown, _part: unknown, change: (backup: Backup) => Backup) =>
      backups.splice(0, 1, ...backups.map(change)),
  };
  const leadership: ((state: object) => void)[] = [];
  const become = (kind: string) => leadership[0]?.({ kind });
  const store = { onLeadership: (listener: (state: object) => void) => void leadership.push(listener) };
  const sent: AbortSignal[] = [];
  const result = Promise.withResolvers<unknown>();
  const run = (_task: unknown, signal: AbortSignal) => {
    sent.push(signal);
    return result.promise;
  };
  const earlier = new DirectTasks({ cache, run, serverVersions: async () => [current, server] });
  const reports = new NodeReports(world);
  recordVolumeTasks({ cache, earlier, registry, store, world } as never, reports);
  become('leader');
  return {
    ...{ backups, become, earlier, result },
    stopped: () => sent.map(({ aborted }) => aborted),
    report: (state?: TaskReport) =>
      reports.put({ nodeName: 'a', section: nodeTasksSection.name, json: JSON.stringify({ [id]: state }) }),
    async volumeAfter(seconds: number) {
      await world.runFor(seconds * 1_000);
      return Object.values(backups[0]?.status?.volumes?.[0] ?? {}).join(' ');
    },
  };
}

describe('without an earlier release, a restic task', () => {
  test('fails 20 seconds after its last report, and is never sent directly', async () => {
    const { report, stopped, volumeAfter } = open();
    report({ state: 'running' });
    expect(await volumeAfter(60)).toContain('Copying');
    report();
    expect(await volumeAfter(18)).toContain('Copying');
    expect(await volumeAfter(4)).toMatch(/Failed node a: its agent cannot be reached/);
    expect(stopped()).toEqual([]);
  });

  test('gets the whole time again in a new term', async () => {
    const { become, volumeAfter } = open();
    await volumeAfter(18);
    become('follower');
    become('leader');
    expect(await volumeAfter(18)).toContain('Copying');
    expect(await volumeAfter(4)).toContain('Failed');
  });
});

describe('with e44af5d', () => {
  test('a restic task is sent once to its agent, whose report in the section is ignored', async () => {
    const { report, result, stopped, volumeAfter } = open({ agent: old });
    report(unknownTask);
    expect([await volumeAfter(60), stopped()]).toEqual([expect.stringContaining('Copying'), [false]]);
    result.resolve([{ snapshot: '0123abcd' }]);
    expect(await volumeAfter(2)).toContain('Uploaded');
  });

  test('a restic task is sent to the agent of its server, until it arrives in the section', async () => {
    const { report, stopped, volumeAfter } = open({ server: old });
    await volumeAfter(8);
    expect(stopped()).toEqual([]);
    expect([await volumeAfter(60), stopped()]).toEqual([expect.stringContaining('Copying'), [false]]);
    report({ state: 'running', text: 'half' });
    expect([await volumeAfter(1), stopped()]).toEqual([expect.stringContaining('half'), [true]]);
  });

  test('a restic task fails if the request fails', async () => {
    const { result, volumeAfter } = open({ agent: old });
    await volumeAfter(12);
    result.reject(new Error('node a: no connection'));
    expect(await volumeAfter(2)).toContain('Failed node a: no connection');
  });

  test.each(['withdrawal', 'election'])('a restic task stops after the %s', async (cause) => {
    const { backups, become, report, stopped, volumeAfter } = open({ agent: old });
    report(unknownTask);
    if (cause === 'withdrawal') backups.pop();
    else become('follower');
    await volumeAfter(2);
    expect(stopped()).toEqual([true]);
  });

  test.each(['clone', 'remove-snapshot'])('the failure of the task %s asks for an upgrade', (kind) => {
    const task = { id: 't', nodeName: 'a', task: { kind } } as never;
    expect([old, current].map((agent) => open({ agent }).earlier.follow(task, unknownTask, 0))).toEqual([
      { state: 'failed', error: expect.stringContaining('runs an earlier release') },
      unknownTask,
    ]);
  });
});

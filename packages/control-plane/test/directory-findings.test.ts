import { directorySection, resources } from '@berth/api';
import { VirtualWorld, withFailureRegistry } from '@berth/world';
import { expect, test } from 'vitest';
import { NodeReports } from '../src/sections/node-reports.ts';
import { recordVolumeTasks } from '../src/volume-copy/volume-task-section.ts';

test.each(['success', 'withdrawal', 'election'])(
  'a finding that cannot be stored is reported until the %s',
  async (end) => {
    const virtual = new VirtualWorld({ seed: 1 });
    const world = withFailureRegistry(virtual);
    const volumes = [{ metadata: { name: 'pv', uid: 'u' } }];
    const cache = {
      of: (kind: unknown) => ({ list: () => (kind === resources.persistentVolumes.resource ? volumes : []) }),
      onChange: () => undefined,
    };
    const kinds = { all: [resources.persistentVolumes], of: () => resources.persistentVolumes };
    const registry = { kinds, modify: (): Promise<void> => Promise.reject(new Error('denied')) };
    const leadership: ((state: object) => void)[] = [];
    const store = { onLeadership: (listener: (state: object) => void) => void leadership.push(listener) };
    const reports = new NodeReports(world);
    const report = (...findings: object[]) =>
      reports.put({ nodeName: 'a', section: directorySection.name, json: JSON.stringify({ findings }) });
    using _writer = recordVolumeTasks({ cache, registry, store, world } as never, reports);
    leadership[0]?.({ kind: 'leader' });
    report({ directory: 'd', volume: 'u', state: 'used', generation: 1 });
    await virtual.runFor(12_000);
    expect(world.failures?.summary('warning')).toBe("cannot store a node's report (pv): denied");
    if (end === 'success') registry.modify = async () => undefined;
    else if (end === 'withdrawal') report();
    else leadership[0]?.({ kind: 'follower' });
    await virtual.runFor(2_000);
    expect(world.failures?.summary('warning')).toBeUndefined();
  },
);

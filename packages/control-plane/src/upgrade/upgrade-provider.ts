import type { Store } from '@berth/store';
import { type MachineTask, tasksOf, upgradeSection } from '@berth/upgrade';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import { UpgradeRecord } from './upgrade-record.ts';

const noEntries: ReadonlyMap<string, MachineTask> = new Map();

/** Sends each node its upgrade or reboot task. */
export function upgradeProvider(store: Store): OpenSectionProvider {
  return ({ invalidate, world }) => {
    const record = new UpgradeRecord(store, world);
    let tasks = noEntries;
    const read = async () => {
      const next = tasksOf(await record.stateToFollow());
      if (next.size > 0 || tasks.size > 0) invalidate();
      tasks = next;
      return 'settled' as const;
    };
    // A read fails without a leader, and is then repeated.
    record.follow('upgrade', read);
    return {
      section: upgradeSection,
      concerns: () => false,
      build: () => (nodeName) => {
        const task = tasks.get(`node/${nodeName}`);
        return task === undefined ? noEntries : new Map([['task', task]]);
      },
      [Symbol.dispose]: () => void record[Symbol.asyncDispose](),
    };
  };
}

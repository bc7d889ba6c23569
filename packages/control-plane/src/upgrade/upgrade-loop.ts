import { resources } from '@berth/api';
import { lostFeatures } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import type { Fence, Store } from '@berth/store';
import { featureFindings, holdsSlot, isUnfinished, type Machine, nextState, upgradeSection } from '@berth/upgrade';
import type { World } from '@berth/world';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import { maintenanceFacts, type RebootCore, rebootMaintenances, syncMaintenances } from './reboot-maintenances.ts';
import { UpgradeRecord } from './upgrade-record.ts';

export interface UpgradeLoopOptions extends RebootCore {
  readonly store: Pick<Store, 'range' | 'txn' | 'watch'>;
  /** Every write of the loop fails once this leadership term has ended. */
  readonly fence: Fence;
  readonly cache: Pick<ObjectCache, 'of' | 'onChange' | 'synced'>;
  readonly reports: NodeReports;
  readonly world: World;
  machines(): Promise<readonly Machine[]>;
}

const cause = 'controller:upgrade';
const requester = { user: 'system:berth:upgrade', groups: [groups.masters, groups.authenticated] };
const busyPollMs = 1_000;
const idlePollMs = 60_000;

/** Advances the upgrade and the reboots on the leader. It keeps no state, so another leader can continue at any step. */
export function startUpgradeLoop(options: UpgradeLoopOptions): AsyncDisposable {
  const { cache, fence, log, reports, store, world } = options;
  const fenced: typeof store = {
    range: (request) => store.range(request),
    watch: (range, watcher) => store.watch(range, watcher),
    txn: (request) => store.txn({ ...request, fence }),
  };
  const record = new UpgradeRecord(fenced, world);
  const wantsReboot = (nodeName: string): boolean => reports.get(upgradeSection, nodeName)?.report.wantsReboot === true;
  const step = async (): Promise<'settled' | number> => {
    if (!cache.synced) return busyPollMs;
    const local = await record.state('local');
    if (
      !isUnfinished(local.upgrade) &&
      local.reboots.length === 0 &&
      rebootMaintenances(options).length === 0 &&
      !reports.all(upgradeSection).keys().some(wantsReboot)
    )
      return 'settled';
    const { reboots, upgrade } = await record.change(cause, async (state) => {
      await syncMaintenances(options, state, { requester, cause, fence });
      const machines = await options.machines();
      // An object may have begun to use a feature since the plan was checked.
      const lost = state.upgrade?.phase === 'running' ? lostFeatures(cache, state.upgrade.build.version) : [];
      const obstacle = featureFindings(lost).find(({ level }) => level === 'error')?.message;
      return nextState(state, { ...maintenanceFacts(options, state), machines, obstacle, nowMs: world.clock.wallMs() });
    });
    const isBusy = isUnfinished(upgrade) || reboots.some((each) => holdsSlot(each) || each.phase === 'waiting');
    return isBusy ? busyPollMs : idlePollMs;
  };
  const stack = new AsyncDisposableStack();
  stack.use(record);
  stack.use(reports.onChange(upgradeSection, (nodeName) => void (wantsReboot(nodeName) && record.wake())));
  stack.use(cache.onChange(() => record.wake(), { resources: [resources.nodeMaintenances.resource] }));
  record.follow('upgrade', step, log);
  return stack;
}

import { ApiError, isFinalPhase, resources } from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import { holdsSlot, isUnfinished, type Machine, nextState, type Reboot, upgradeSection } from '@berth/upgrade';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { groups } from '../pki/identity.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { UpgradeRecord } from './upgrade-record.ts';

export interface UpgradeLoopOptions {
  /** The loop closes it. */
  readonly record: UpgradeRecord;
  readonly cache: Pick<ObjectCache, 'of' | 'synced'>;
  readonly registry: Pick<Registry, 'evict' | 'modify'>;
  readonly reports: NodeReports;
  readonly world: World;
  readonly log: Logger;
  machines(): Promise<readonly Machine[]>;
}

const cause = 'controller:upgrade';
const context = { requester: { user: 'system:berth:upgrade', groups: [groups.masters, groups.authenticated] }, cause };
const busyPollMs = 1_000;
const idlePollMs = 60_000;

/** Advances the upgrade and the reboots on the leader. It keeps no state, so another leader can continue at any step. */
export function startUpgradeLoop(options: UpgradeLoopOptions): AsyncDisposable {
  const { cache, log, record, reports, world } = options;
  const wantsReboot = (nodeName: string): boolean => reports.get(upgradeSection, nodeName)?.report.wantsReboot === true;
  const step = async (): Promise<'settled' | number> => {
    const local = await record.state('local');
    if (
      !isUnfinished(local.upgrade) &&
      local.reboots.length === 0 &&
      !reports.all(upgradeSection).keys().some(wantsReboot)
    )
      return 'settled';
    if (!cache.synced) return busyPollMs;
    const { reboots, upgrade } = await record.change(cause, async (state) => {
      const drained = new Set<string>();
      for (const reboot of state.reboots) if (await prepareNode(options, reboot)) drained.add(reboot.node);
      return nextState(state, { machines: await options.machines(), drained, nowMs: world.clock.wallMs() });
    });
    const isBusy = isUnfinished(upgrade) || reboots.some((each) => holdsSlot(each) || each.phase === 'waiting');
    return isBusy ? busyPollMs : idlePollMs;
  };
  const stack = new AsyncDisposableStack();
  stack.use(record);
  stack.use(reports.onChange(upgradeSection, (nodeName) => void (wantsReboot(nodeName) && record.wake())));
  record.follow(step, (error) => log.debug({ err: error }, 'cannot advance the upgrade; retrying'));
  return stack;
}

/** Cordons, drains or uncordons the node of a reboot. Resolves to true once the node is drained. */
async function prepareNode({ cache, log, registry }: UpgradeLoopOptions, reboot: Reboot): Promise<boolean> {
  const { node: name, phase, wasCordoned } = reboot;
  const node = cache.of(resources.nodes).get(name);
  if (node === undefined || (phase !== 'draining' && phase !== 'uncordoning')) return false;
  // A webhook or a budget may deny a write. The drain then ends by its timeout.
  const skip = (error: unknown): void => {
    if (!(error instanceof ApiError)) throw error;
    log.debug({ node: name, err: error }, 'a write for a reboot was denied; retrying');
  };
  const unschedulable = phase === 'draining';
  if ((node.spec.unschedulable === true) !== unschedulable && (unschedulable || wasCordoned !== true)) {
    const change = <T extends typeof node>(current: T) => ({ ...current, spec: { ...current.spec, unschedulable } });
    await registry.modify(resources.nodes, { name }, 'object', change, context).catch(skip);
    return false;
  }
  if (!unschedulable) return false;
  // Pods that no controller would recreate stay, and start again after the reboot.
  const pods = cache
    .of(resources.pods)
    .list()
    .filter(({ spec }) => spec.nodeName === name)
    // An evicted pod reaches its final phase before the agent has released its volumes.
    .filter(({ metadata, status }) => metadata.deletionTimestamp !== undefined || !isFinalPhase(status?.phase))
    .filter(({ metadata }) =>
      metadata.ownerReferences?.some(({ controller, kind }) => controller && kind !== 'DaemonSet'),
    );
  for (const { metadata } of pods)
    if (metadata.deletionTimestamp === undefined)
      await registry.evict({ name: metadata.name, namespace: metadata.namespace ?? '' }, {}, context).catch(skip);
  return pods.length === 0;
}

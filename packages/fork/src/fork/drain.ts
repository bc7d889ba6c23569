import { maintenanceApi } from '@berth/control-plane';
import type { DrainedNodes } from '@berth/scenario';
import type { Fork } from './fork.ts';
import { modelContext } from './machines.ts';

/** Nodes of a fork that are about to be drained, as by an administrator. */
export function drainedNodes({ core, world }: Fork, names: readonly string[]): DrainedNodes {
  return {
    names,
    prefix: `plan-${world.random.uuid()}`,
    spec: { requester: 'User', reason: 'a step of a plan' },
    api: maintenanceApi(core, modelContext),
    time: { nowMs: () => world.nowMs, sleep: (durationMs) => world.timers.sleep(durationMs) },
  };
}

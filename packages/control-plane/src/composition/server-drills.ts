import { drillSection } from '@berth/api/drill';
import { DrillLoop } from '../drill/drill-loop.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

/** Runs `Drill` objects. Forks never call this. */
export function startDrills(state: ServerState, { feeds }: ServerNodes): AsyncDisposable {
  const voters = () => state.group?.members.list().filter(({ role }) => role === 'voter') ?? [];
  return new DrillLoop(state, {
    voters: () => voters().map(({ name, unreachable }) => ({ name, isReachable: unreachable === undefined })),
    async transferLeadership(to) {
      await state.group?.members.transfer(voters().find(({ name }) => name === to)?.memberId ?? '');
    },
    agentReport: (nodeName) => feeds.reports.get(drillSection, nodeName)?.report,
  });
}

import { formatTime, resources, type Stored } from '@berth/api';
import type { Drill, DrillStatus } from '@berth/api/drill';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import type { MemberAddress, Store } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';

/** What drills need of a server. */
export interface DrillCore {
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly store: Pick<Store, 'onLeadership' | 'status'>;
  readonly self: MemberAddress;
  readonly world: World;
  readonly log: Logger;
}

/** These writes are not fenced, because a drill that moves the leadership continues on a follower. */
export const drillWriteContext: WriteContext = {
  requester: { user: 'system:berth:drill', groups: ['system:masters'] },
  cause: 'controller:drill',
};

/** Replaces the status if the drill is still in `phase`, and resolves to whether it was. */
export async function writeStatus(
  { registry }: DrillCore,
  { metadata: { name, uid } }: Stored<Drill>,
  phase: 'Running' | undefined,
  next: (status: DrillStatus) => DrillStatus,
): Promise<boolean> {
  let isInPhase = false;
  const change = (current: Stored<Drill>): Drill | undefined => {
    isInPhase = current.metadata.uid === uid && current.status?.phase === phase;
    return isInPhase ? { ...current, status: next(current.status ?? {}) } : undefined;
  };
  await registry.modify(resources.drills, { name }, 'status', change, drillWriteContext);
  return isInPhase;
}

/** Makes a final status, which has no faults. */
export function finished({ clock }: World, result: DrillStatus): (status: DrillStatus) => DrillStatus {
  return ({ faults: _faults, leaders: _leaders, updatedAt: _updatedAt, ...status }) => ({
    ...status,
    ...result,
    finishedAt: formatTime(clock.wallMs()),
  });
}

/** The name of the leader, as far as this server knows. */
export function leaderName({ self, store }: DrillCore): string | undefined {
  const { leadership } = store.status();
  if (leadership.kind === 'leaderless') return undefined;
  return leadership.kind === 'leader' ? self.name : leadership.leader.name;
}

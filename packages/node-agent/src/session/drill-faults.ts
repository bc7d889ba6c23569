import { type DrillFault, drillSection } from '@berth/api/drill';
import { messageOf, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { NodeSections } from './node-sections.ts';
import type { SessionClient } from './session-client.ts';

export interface DrillFaultOptions {
  readonly sections: Pick<NodeSections, 'subscribe' | 'report'>;
  readonly session: Pick<SessionClient, 'connected' | 'silence'>;
  /** Rejects if the container does not belong to a pod of this node. */
  kill(containerId: string): Promise<void>;
  readonly world: World;
  readonly log: Log;
}

/** Carries out the faults of a drill. Their deadlines are on this node's monotonic clock, so they end without servers. */
export function followDrills({ kill, log, sections, session, world }: DrillFaultOptions): Disposable {
  /** The deadline of each listed fault, so that a fault that is sent again neither repeats nor lasts longer. */
  const deadlines = new Map<string, number>();
  const timers = new Set<Disposable>();
  const killAll = async ({ containerIds = [], id }: DrillFault): Promise<void> => {
    const error = await Promise.all(containerIds.map(kill)).then(() => undefined, messageOf);
    sections.report(drillSection, error === undefined ? { id } : { id, error });
  };
  const begin = (fault: DrillFault): void => {
    const { durationMs = 0, id, type } = fault;
    deadlines.set(id, world.clock.monotonicMs() + durationMs);
    log.warn({ fault: id, type, durationMs }, 'starting a fault of a drill');
    if (type === 'Kill') return void killAll(fault);
    const timer = world.timers.after(durationMs, () => {
      timers.delete(timer);
      log.info({ fault: id }, 'a fault of a drill has reached its deadline');
      session.silence(id, false);
    });
    timers.add(timer);
  };
  const subscription = sections.subscribe(drillSection, (faults) => {
    // Faults from the checkpoint of an earlier process are never carried out.
    if (!session.connected) return;
    for (const id of deadlines.keys()) if (!faults.has(id)) deadlines.delete(id);
    for (const fault of faults.values()) {
      if (!deadlines.has(fault.id)) begin(fault);
      if (fault.type === 'Silence' && world.clock.monotonicMs() < (deadlines.get(fault.id) ?? 0))
        session.silence(fault.id, true);
    }
  });
  sections.report(drillSection, {});
  return {
    [Symbol.dispose]() {
      for (const each of [subscription, ...timers]) each[Symbol.dispose]();
    },
  };
}

import { isFinalPhase, type Pod, type Stored } from '@berth/api';
import { currentMaintenanceStatus, type NodeMaintenance } from '@berth/api/maintenance';
import type { Performed } from './driver.ts';
import { beginMaintenances, type MaintainedNodes } from './maintenances.ts';
import { controllerOf } from './observer.ts';
import { counted, type Finding } from './report.ts';
import type { Target } from './scenario.ts';

/** The nodes of one drain, in some cluster. */
export interface DrainedNodes extends MaintainedNodes {
  /** The only pods that may be evicted. Asked once the nodes are cordoned, and may throw. Default: all. */
  podUIDs?(nodeName: string): readonly string[];
}

interface Drain {
  readonly subject: string;
  unfinished(): readonly NodeMaintenance[];
}

/** Whether a drain or the loss of its node removes this pod. */
export function isMovable(pod: Stored<Pod>): boolean {
  return controllerOf(pod)?.kind !== 'DaemonSet' && !isFinalPhase(pod.status?.phase);
}

/** Requests drains like that of `kubectl drain --ignore-daemonsets --force`, and reports those that do not finish. */
export class Drains {
  readonly #active = new Set<Drain>();

  get isBusy(): boolean {
    return this.#active.values().some((drain) => drain.unfinished().length > 0);
  }

  /** One for each drain that has not finished. */
  get findings(): readonly Finding[] {
    return [...this.#active].flatMap(({ subject, unfinished }): readonly Finding[] => {
      if (unfinished().length === 0) return [];
      const pods = unfinished().flatMap(({ status }) => status?.pods ?? []);
      const blocked = pods.find(({ message }) => message !== undefined);
      const why = blocked === undefined ? '' : `: ${blocked.namespace}/${blocked.name}: ${blocked.message}`;
      const message = `${subject} still has ${pods.length === 0 ? 'pods' : counted(pods.length, 'pod')}${why}`;
      return [{ check: 'write', severity: 'failure', subject, message, lasting: Math.max(1, pods.length) }];
    });
  }

  async start({ kind, name }: Target, detail: string, nodes: DrainedNodes): Promise<Performed> {
    // All nodes are cordoned before the first eviction, so that no pod moves from one of them to another.
    const { end, maintenances } = await beginMaintenances(nodes, 'Cordon');
    const draining: string[] = [];
    try {
      for (const [nodeName, maintenance] of maintenances) {
        const podUIDs = nodes.podUIDs?.(nodeName);
        if (podUIDs?.length === 0) continue;
        const options = { unmanagedPods: 'Evict', keepFinishedPods: true, ...(podUIDs && { podUIDs }) };
        await nodes.api.patch(maintenance, { action: 'Drain', drain: options });
        draining.push(maintenance);
      }
    } catch (error) {
      await end().catch(() => undefined);
      throw error;
    }
    const unfinished = () =>
      draining
        .flatMap((each) => nodes.api.get(each) ?? [])
        .filter((each) => currentMaintenanceStatus(each).phase !== 'Drained');
    const drain = { subject: `the drained ${kind} ${name}`, unfinished };
    this.#active.add(drain);
    const heal = (): Promise<void> => {
      this.#active.delete(drain);
      return end();
    };
    return { effects: [{ kind: 'fault', subject: `${kind} ${name} drained`, detail }], heal };
  }
}

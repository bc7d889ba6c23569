import { isFinalPhase, type Pod, type Stored } from '@berth/api';
import type { Performed } from './driver.ts';
import { controllerOf } from './observer.ts';
import { counted, type Finding } from './report.ts';
import type { Target } from './scenario.ts';

/** The nodes of one drain, in some cluster. */
export interface DrainedNodes {
  /** All pods that are on the nodes now. */
  pods(): readonly Stored<Pod>[];
  /** Changes only the nodes that were not cordoned before the drain. */
  cordon(isCordoned: boolean): Promise<void>;
  /** Resolves to the reason if the eviction fails. Never rejects. */
  evict(pod: { readonly namespace: string; readonly name: string }): Promise<string | undefined>;
  sleep(durationMs: number): Promise<void>;
}

interface Drain {
  readonly subject: string;
  readonly nodes: DrainedNodes;
  /** The latest reason for which an eviction was rejected. */
  rejection: string;
}

/** How often `kubectl drain` retries an eviction that a budget rejects. */
const retryMs = 5_000;

/** Whether a drain or the loss of its node removes this pod. */
export function isMovable(pod: Stored<Pod>): boolean {
  return controllerOf(pod)?.kind !== 'DaemonSet' && !isFinalPhase(pod.status?.phase);
}

/** Cordons nodes and evicts their pods in the background, as `kubectl drain --ignore-daemonsets --force` does. */
export class Drains {
  readonly #active = new Set<Drain>();

  get isBusy(): boolean {
    return this.#active.values().some((drain) => this.#remaining(drain).length > 0);
  }

  /** One for each drain that has not finished. */
  get findings(): readonly Finding[] {
    return [...this.#active].flatMap((drain): readonly Finding[] => {
      const { rejection, subject } = drain;
      const lasting = this.#remaining(drain).length;
      const message = `${subject} still has ${counted(lasting, 'pod')}${rejection === '' ? '' : `: ${rejection}`}`;
      return lasting === 0 ? [] : [{ check: 'write', severity: 'failure', subject, message, lasting }];
    });
  }

  async start({ kind, name }: Target, detail: string, nodes: DrainedNodes): Promise<Performed> {
    const drain = { subject: `the drained ${kind} ${name}`, nodes, rejection: '' };
    await nodes.cordon(true).catch(async (error: unknown) => {
      await nodes.cordon(false).catch(() => undefined);
      throw error;
    });
    this.#active.add(drain);
    void this.#evict(drain);
    const heal = (): Promise<void> => {
      this.#active.delete(drain);
      return nodes.cordon(false);
    };
    return { effects: [{ kind: 'fault', subject: `${kind} ${name} drained`, detail }], heal };
  }

  #remaining(drain: Drain): readonly Stored<Pod>[] {
    return this.#active.has(drain) ? drain.nodes.pods().filter(isMovable) : [];
  }

  async #evict(drain: Drain): Promise<void> {
    for (let pods = this.#remaining(drain); pods.length > 0; pods = this.#remaining(drain)) {
      for (const { metadata } of pods.filter((pod) => pod.metadata.deletionTimestamp === undefined)) {
        if (!this.#active.has(drain)) return;
        const { name, namespace = '' } = metadata;
        const rejection = await drain.nodes.evict({ namespace, name });
        if (rejection !== undefined) drain.rejection = `${namespace}/${name}: ${rejection}`;
      }
      await drain.nodes.sleep(retryMs);
    }
  }
}

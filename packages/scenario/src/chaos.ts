import type { Observer } from './observer.ts';
import type { Action, ChaosFault, ChaosStep } from './scenario.ts';

export const actionOfFault: Readonly<Record<ChaosFault, Action['kind']>> = {
  'kill-container': 'killContainer',
  'delete-pod': 'deletePod',
  'lose-node': 'lose',
  'silence-node': 'silence',
  'drain-node': 'drain',
  'move-leader': 'moveLeader',
};

export interface ChaosScope {
  readonly namespaces: readonly string[] | undefined;
  /** The nodes that may be chosen, sorted. */
  readonly nodes: readonly string[];
  /** How many more nodes may be affected. */
  readonly nodesMax: number;
}

/** Chooses the faults of chaos rounds. A seed gives the same choices for the same cluster state. */
export class Chaos {
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  /** A fault without a possible target is left out. No pod or node is chosen twice. */
  round({ concurrent, faults }: ChaosStep, observer: Observer, scope: ChaosScope): readonly Action[] {
    const pods = observer
      .readyPods()
      .map(({ metadata: { name, namespace = '' } }) => ({ namespace, pod: name }))
      .filter(({ namespace }) => scope.namespaces?.includes(namespace) ?? true)
      .sort((a, b) => (`${a.namespace}/${a.pod}` < `${b.namespace}/${b.pod}` ? -1 : 1));
    const nodes = [...scope.nodes];
    const actions: Action[] = [];
    for (let count = 0; count < concurrent; count++) {
      const kind = actionOfFault[faults[this.#below(faults.length)] as ChaosFault];
      if (kind === 'killContainer' || kind === 'deletePod') {
        for (const pod of pods.splice(this.#below(pods.length), 1)) actions.push({ kind, ...pod });
      } else if (kind === 'lose' || kind === 'silence' || kind === 'drain') {
        if (scope.nodes.length - nodes.length >= scope.nodesMax) continue;
        for (const name of nodes.splice(this.#below(nodes.length), 1))
          actions.push({ kind, target: { kind: 'node', name } });
      } else if (!actions.some((action) => action.kind === 'moveLeader')) actions.push({ kind: 'moveLeader' });
    }
    return actions;
  }

  /** A Weyl sequence, mixed by multiplication. */
  #below(count: number): number {
    this.#state = (this.#state + 0x9e3779b9) | 0;
    const mixed = Math.imul(this.#state ^ (this.#state >>> 16), 0x85ebca6b);
    const value = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    return Math.floor((((value ^ (value >>> 16)) >>> 0) / 2 ** 32) * count);
  }
}

import { formatQuantity, type HostPort, type Node, type Pod, portsConflict } from '@berth/api';
import type { Amounts } from '../node/node-table.ts';
import { cpuColumn, memoryColumn, podsColumn, ResourceTable } from '../node/resource-table.ts';
import { amountsOf } from '../pod/pod-requests.ts';
import { toleratesCordon } from '../pod/toleration.ts';
import { checkDevices } from './device-check.ts';
import { type PodFootprint, podFootprint, type SharedFootprints } from './pod-footprint.ts';

/** Whether a node has the capacity for a pod. */
export type Room =
  /** `devices` is the annotation value for a pod that requests devices and has no assignment yet. */
  | { readonly kind: 'fits'; readonly devices?: string }
  /** `why` names the missing resource, the requested amount and the free amount. */
  | { readonly kind: 'short'; readonly why: string };

const fits: Room = { kind: 'fits' };
const short = (why: string): Room => ({ kind: 'short', why });

/**
 * Checks whether one more pod fits on a node, from the objects alone and without a session. The server runs this check
 * for every binding, whichever scheduler made it. Results for objects are cached weakly.
 */
export class NodeRoom {
  readonly #resources = new ResourceTable();
  readonly #footprints = new WeakMap<Pod, PodFootprint>();
  readonly #shared: SharedFootprints = new WeakMap();
  readonly #allocatable = new WeakMap<Node, Amounts>();

  /**
   * `others` are all pods that are bound or about to be bound to the node, except `pod`. Throws a `QuantityError` for
   * an invalid quantity.
   */
  look(node: Node, others: readonly Pod[], pod: Pod): Room {
    const wanted = this.#footprint(pod);
    if (node.spec?.unschedulable === true && !toleratesCordon(pod.spec.tolerations ?? []))
      return short('the node is unschedulable');
    const present = others.map((other) => this.#footprint(other)).filter(({ isFinished }) => !isFinished);
    const shortage = this.#shortage(node, present, wanted) ?? portTaken(present, wanted);
    if (shortage !== undefined) return short(shortage);
    if (wanted.requests.devices.length === 0) return fits;
    return checkDevices(wanted, present, (resource) => this.#amountOn(node, resource));
  }

  #shortage(node: Node, present: readonly PodFootprint[], { requests }: PodFootprint): string | undefined {
    const total = this.#allocatableOf(node);
    for (const column of requests.columns) {
      const asked = amountIn(requests, column);
      let left = amountIn(total, column);
      for (const other of present) left -= amountIn(other.requests, column);
      if (left >= asked) continue;
      const name = this.#resources.nameOf(column);
      const has = this.#amountOn(node, name);
      if (column === podsColumn) return `Too many pods: ${has - left} of ${has} are in use`;
      const text = (amount: number): string => amountText(column, amount);
      return `Insufficient ${name}: requested ${text(asked)}, ${text(Math.max(0, left))} of ${text(has)} is free`;
    }
    return undefined;
  }

  #amountOn(node: Node, resource: string): number {
    return amountIn(this.#allocatableOf(node), this.#resources.columnOf(resource));
  }

  #allocatableOf(node: Node): Amounts {
    let known = this.#allocatable.get(node);
    if (known === undefined) {
      known = amountsOf(node.status?.allocatable ?? node.status?.capacity, this.#resources);
      this.#allocatable.set(node, known);
    }
    return known;
  }

  #footprint(pod: Pod): PodFootprint {
    let known = this.#footprints.get(pod);
    if (known === undefined) {
      known = podFootprint(pod, this.#resources, this.#shared);
      this.#footprints.set(pod, known);
    }
    return known;
  }
}

function amountIn({ amounts, columns }: Amounts, column: number): number {
  const at = columns.indexOf(column);
  return at < 0 ? 0 : (amounts[at] as number);
}

function portTaken(present: readonly PodFootprint[], { ports }: PodFootprint): string | undefined {
  if (ports.length === 0) return undefined;
  const taken = ports.find((port) => present.some((other) => other.ports.some((each) => portsConflict(each, port))));
  return taken === undefined ? undefined : `host port ${portText(taken)} is already in use`;
}

function portText({ address, port, protocol }: HostPort): string {
  return `${address}:${port}/${protocol}`;
}

/** CPU in thousandths of a core, everything else in whole units. */
function amountText(column: number, amount: number): string {
  const nanos = BigInt(amount) * (column === cpuColumn ? 1_000_000n : 1_000_000_000n);
  return formatQuantity({ nanos, style: column === memoryColumn ? 'binary' : 'decimal' });
}

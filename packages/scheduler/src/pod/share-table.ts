import { IdSet } from '../node/id-heap.ts';
import type { NodeFacts } from '../node/node-facts.ts';
import type { NodeTable } from '../node/node-table.ts';
import { isSharedColumn, type ResourceTable } from '../node/resource-table.ts';
import { unitsPerDevice } from './device-demand.ts';
import type { SpecFacts } from './pod-spec.ts';

/** The number of a namespace while it has pods. Numbers are reused. */
export type NamespaceId = number;

/** How much of the cluster the pods of a namespace hold. */
export interface NamespaceShare {
  readonly namespace: string;
  readonly weight: number;
  /** The resource of which it holds the largest part; undefined if it holds nothing. */
  readonly resource: string | undefined;
  /** That part, from 0 to 1. */
  readonly share: number;
}

interface Account {
  readonly namespace: string;
  weight: number;
  /** The label sets of the namespace. */
  references: number;
  /** The pods that `used` counts. */
  pods: number;
  /** By resource column. Devices are counted in thousandths, so that all sums are exact. */
  readonly used: number[];
}

const lostTaints: readonly string[] = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready'];

/**
 * The dominant resource share of each namespace. Lost nodes and their pods do not count, so a namespace that has lost
 * pods moves forward by what it has lost.
 */
export class ShareTable {
  /** The namespaces whose share or weight has changed. The queue clears it. */
  readonly changed: IdSet = new IdSet();
  /** Raised when the capacity of the cluster may have changed, and with it all shares. */
  epoch = 0;
  readonly #nodes: NodeTable;
  readonly #resources: ResourceTable;
  readonly #deviceResources: readonly string[];
  readonly #ids = new Map<string, NamespaceId>();
  readonly #accounts: Account[] = [];
  readonly #vacant: NamespaceId[] = [];
  readonly #weights = new Map<string, number>();
  readonly #lostSlots = new Set<number>();
  #totals: readonly number[] = [];
  #totalsEpoch = -1;

  constructor(nodes: NodeTable, resources: ResourceTable, deviceResources: readonly string[]) {
    this.#nodes = nodes;
    this.#resources = resources;
    this.#deviceResources = deviceResources;
  }

  acquire(namespace: string): NamespaceId {
    let id = this.#ids.get(namespace);
    if (id === undefined) {
      id = this.#vacant.pop() ?? this.#accounts.length;
      this.#ids.set(namespace, id);
      this.#accounts[id] = { namespace, weight: this.#weights.get(namespace) ?? 1, references: 0, pods: 0, used: [] };
    }
    (this.#accounts[id] as Account).references += 1;
    return id;
  }

  release(id: NamespaceId): void {
    const account = this.#accounts[id] as Account;
    account.references -= 1;
    if (account.references > 0) return;
    this.#ids.delete(account.namespace);
    this.#vacant.push(id);
  }

  setWeight(namespace: string, weight: number): void {
    if (weight === 1) this.#weights.delete(namespace);
    else this.#weights.set(namespace, weight);
    const id = this.#ids.get(namespace);
    if (id === undefined) return;
    (this.#accounts[id] as Account).weight = weight;
    this.changed.add(id);
  }

  /** No pod may be counted on the node at this moment. `facts` is undefined for a removed node. */
  setNode(slot: number, facts: NodeFacts | undefined): void {
    if (facts?.taints.some(({ key }) => lostTaints.includes(key)) === true) this.#lostSlots.add(slot);
    else this.#lostSlots.delete(slot);
    this.epoch += 1;
  }

  count(id: NamespaceId, { devices, requests }: SpecFacts, slot: number, sign: 1 | -1): void {
    if (this.#lostSlots.size > 0 && this.#lostSlots.has(slot)) return;
    const account = this.#accounts[id] as Account;
    const { used } = account;
    const { amounts, columns } = requests;
    for (let at = 0; at < columns.length; at += 1) add(used, columns[at] as number, sign * (amounts[at] as number));
    if (devices.length > 0)
      for (const demand of devices)
        add(used, this.#resources.columnOf(demand.resource), sign * demand.devices * demand.units);
    account.pods += sign;
    // Sums beyond 2^53 are rounded, and would leave a remainder.
    if (account.pods === 0) used.fill(0);
    this.changed.add(id);
  }

  shareOf(id: NamespaceId): NamespaceShare {
    const { namespace, used, weight } = this.#accounts[id] as Account;
    const share = this.#dominantShare(used);
    const column = used.findIndex((amount, at) => amount / (this.#totals[at] ?? 0) === share);
    return { namespace, weight, share, resource: share > 0 ? this.#resources.nameOf(column) : undefined };
  }

  /** The lower value is served first. */
  weightedShareOf(id: NamespaceId): number {
    const { used, weight } = this.#accounts[id] as Account;
    return this.#dominantShare(used) / weight;
  }

  #dominantShare(used: readonly number[]): number {
    if (this.#totalsEpoch !== this.epoch) this.#sumTotals();
    const totals = this.#totals;
    let share = 0;
    for (let column = Math.min(used.length, totals.length) - 1; column >= 0; column -= 1) {
      const total = totals[column] as number;
      if (total > 0) share = Math.max(share, (used[column] as number) / total);
    }
    return share;
  }

  #sumTotals(): void {
    const { allocatable, facts, slots, stride } = this.#nodes;
    this.#totalsEpoch = this.epoch;
    this.#totals = Array.from({ length: stride }, (_, column) => {
      if (!isSharedColumn(column)) return 0;
      let total = 0;
      for (let slot = 0; slot < slots; slot += 1)
        if (facts[slot] !== undefined && !this.#lostSlots.has(slot))
          total += allocatable[slot * stride + column] as number;
      return this.#deviceResources.includes(this.#resources.nameOf(column)) ? total * unitsPerDevice : total;
    });
  }
}

function add(row: number[], column: number, amount: number): void {
  while (row.length <= column) row.push(0);
  row[column] = (row[column] as number) + amount;
}

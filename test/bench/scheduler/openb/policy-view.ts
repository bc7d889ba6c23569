import type { RuleContext, UsageScore } from '@berth/scheduler';

const resource = 'berth.dev/gpu';

/** A pod's requests and the free resources of each node. */
export interface PolicyView {
  readonly cpu: number;
  readonly units: number;
  readonly devices: number;
  readonly unitsPerDevice: number;
  freeCpu(slot: number): number;
  /** Units left on each device. */
  rests(slot: number): readonly number[];
  /** The kinds of GPU requests of the node's pods, as comparable strings. */
  kinds(slot: number): ReadonlySet<string>;
}

export function viewOf({ cluster, subject }: RuleContext): PolicyView {
  const table = cluster.devices.table(resource);
  const cpuColumn = cluster.resources.columnOf('cpu');
  const { columns, amounts } = subject.spec.requests;
  const demand = subject.spec.devices[0];
  return {
    cpu: amounts[columns.indexOf(cpuColumn)] ?? 0,
    units: (demand?.devices ?? 0) * (demand?.units ?? 0),
    devices: demand?.devices ?? 0,
    unitsPerDevice: demand?.units ?? 0,
    freeCpu: (slot) => cluster.nodes.free[slot * cluster.nodes.stride + cpuColumn] ?? 0,
    rests: (slot) => Array.from({ length: table.counts[slot] ?? 0 }, (_, device) => table.freeOf(slot, device)),
    kinds: (slot) => {
      const kinds = cluster.podsOn(slot).flatMap((pod) => cluster.pods.specs[pod]?.devices ?? []);
      return new Set(kinds.map(({ devices, units }) => kindOf(devices, units)));
    },
  };
}

export function kindOf(devices: number, units: number): string {
  return units < 1000 ? 'share' : `${devices}`;
}

export const keyOf: UsageScore['key'] = ({ spec }) =>
  `${JSON.stringify(spec.requests.amounts)} ${JSON.stringify(spec.requests.columns)} ${JSON.stringify(spec.devices)}`;

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

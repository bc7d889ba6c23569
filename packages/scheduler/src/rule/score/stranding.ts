import type { DeviceTable } from '../../device/device-table.ts';
import type { NodeTable } from '../../node/node-table.ts';
import { cpuColumn } from '../../node/resource-table.ts';
import type { UsageScore } from '../rule.ts';

/** The millicores that one device needs. Without them, its units are stranded: no pod can use them. */
const cpuMillisPerDevice = 12_000;
/** The stranded units that equal one point. Deliberately coarse, so that tied nodes are filled in the fixed order. */
const unitsPerPoint = 30;

/**
 * Device units without enough free CPU on their node are as unavailable as used ones. The score is the reduction in
 * stranded units that a placement achieves, and is negative if it strands more. Placements that strand nothing are
 * tied.
 */
export const stranding: UsageScore = {
  name: 'Stranding',
  scope: 'usage',
  key: ({ spec }) => {
    const { columns, amounts } = spec.requests;
    const devices = spec.devices.map(({ resource, devices: count, units }) => `${resource} ${count * units}`);
    return `${amounts[columns.indexOf(cpuColumn)] ?? 0} ${devices.join()}`;
  },
  prepare: ({ cluster, subject }) => {
    const { columns, amounts } = subject.spec.requests;
    const cpu = amounts[columns.indexOf(cpuColumn)] ?? 0;
    const kinds = cluster.devices.resources.map((resource) => {
      const demand = subject.spec.devices.find((each) => each.resource === resource);
      return { table: cluster.devices.table(resource), units: (demand?.devices ?? 0) * (demand?.units ?? 0) };
    });
    return {
      score: (slot) => {
        let points = 0;
        for (const { table, units } of kinds) points += strandingReduction(cluster.nodes, table, slot, cpu, units);
        return points;
      },
    };
  },
};

function strandingReduction(nodes: NodeTable, table: DeviceTable, slot: number, cpu: number, units: number): number {
  const free = table.freeUnits[slot] ?? 0;
  if (free === 0) return 0;
  const freeCpu = nodes.free[slot * nodes.stride + cpuColumn] as number;
  const before = Math.max(0, free - (1000 * freeCpu) / cpuMillisPerDevice);
  const after = Math.max(0, free - units - (1000 * (freeCpu - cpu)) / cpuMillisPerDevice);
  return Math.floor((before - after) / unitsPerPoint);
}

import { resourceAmount } from '@berth/api';
import type { Amounts } from '../node/node-table.ts';
import { cpuColumn, memoryColumn, podsColumn, type ResourceTable } from '../node/resource-table.ts';
import { type DeviceDemand, deviceDemand, shareSuffix } from './device-demand.ts';
import type { PlacementSpec } from './scheduling-view.ts';

/** A pod's requests, and the amounts used for scoring. */
export interface PodRequests extends Amounts {
  /** Millicores. A pod without a request counts as a small pod, so that a busy node does not look empty. */
  readonly weighedCpu: number;
  /** Bytes. */
  readonly weighedMemory: number;
  /** Demands for device resources. They are not included in the amounts. */
  readonly devices: readonly DeviceDemand[];
}

/** The defaults that Kubernetes assumes for pods without requests, for scoring only. */
const weighedCpuDefault = 100;
const weighedMemoryDefault = 200 * 1024 * 1024;

type List = Readonly<Record<string, string>> | undefined;

/**
 * The pod's peak requests: the larger of all containers and sidecars together, and each init container with the
 * sidecars started before it, plus the pod's overhead. Pod-level requests take precedence.
 */
export function podRequests(
  spec: PlacementSpec,
  resources: ResourceTable,
  deviceResources: readonly string[],
): PodRequests {
  const running: number[] = [];
  const peak: number[] = [];
  for (const container of spec.initContainers ?? []) {
    if (container.restartPolicy === 'Always') {
      add(running, container.resources?.requests, resources);
      raise(peak, running);
    } else {
      const together = [...running];
      add(together, container.resources?.requests, resources);
      raise(peak, together);
    }
  }
  for (const container of spec.containers) add(running, container.resources?.requests, resources);
  raise(peak, running);
  replace(peak, spec.resources?.requests, resources);
  add(peak, spec.overhead, resources);
  peak[podsColumn] = 1;
  const devices = deviceResources.flatMap((resource) => {
    const demand = deviceDemand(
      resource,
      taken(peak, resource, resources),
      taken(peak, resource + shareSuffix, resources),
    );
    return demand === undefined ? [] : [demand];
  });
  return {
    ...compact(peak),
    devices,
    weighedCpu: peak[cpuColumn] || weighedCpuDefault,
    weighedMemory: peak[memoryColumn] || weighedMemoryDefault,
  };
}

/** A node's or a pod's list of amounts in columns. */
export function amountsOf(list: List, resources: ResourceTable): Amounts {
  const row: number[] = [];
  add(row, list, resources);
  return compact(row);
}

/** Takes the amount of a resource out of a row. */
function taken(row: number[], resource: string, resources: ResourceTable): number {
  if (!resources.has(resource)) return 0;
  const column = resources.columnOf(resource);
  const amount = row[column] ?? 0;
  row[column] = 0;
  return amount;
}

function add(row: number[], list: List, resources: ResourceTable): void {
  for (const name in list) {
    const column = resources.columnOf(name);
    row[column] = (row[column] ?? 0) + resourceAmount(name, list[name] as string);
  }
}

function replace(row: number[], list: List, resources: ResourceTable): void {
  for (const name in list) row[resources.columnOf(name)] = resourceAmount(name, list[name] as string);
}

function raise(peak: number[], row: readonly number[]): void {
  row.forEach((amount, column) => {
    peak[column] = Math.max(peak[column] ?? 0, amount);
  });
}

function compact(row: readonly number[]): Amounts {
  const columns: number[] = [];
  const amounts: number[] = [];
  row.forEach((amount, column) => {
    if (amount === 0) return;
    columns.push(column);
    amounts.push(amount);
  });
  return { columns, amounts };
}

import { Devices, numbersIn, standardDeviceResources } from '../device/devices.ts';
import { type DeviceDemand, devicesAnnotation, unitsPerDevice } from '../pod/device-demand.ts';
import type { Room } from './node-fit.ts';
import type { PodFootprint } from './pod-footprint.ts';

/** The check uses a table with a single node. */
const slot = 0;
const subject = 0;

/**
 * Checks that the devices assigned to a pod are free. A pod without an assignment gets free devices, if there are
 * enough.
 */
export function checkDevices(
  pod: PodFootprint,
  others: readonly PodFootprint[],
  allocatable: (resource: string) => number,
): Room {
  const devices = new Devices(standardDeviceResources);
  devices.setNode(slot, allocatable, 1);
  const assigned = others.filter(({ deviceAssignment }) => deviceAssignment !== undefined);
  const unassigned = others.filter(({ deviceAssignment }) => deviceAssignment === undefined);
  for (const [at, other] of assigned.entries()) take(devices, at + 1, other);
  for (const demand of pod.requests.devices) {
    const why = shortage(devices, demand, pod.deviceAssignment);
    if (why !== undefined) return { kind: 'short', why };
  }
  take(devices, subject, pod);
  // Enough devices must remain for the other pods that have no assignment.
  for (const [at, other] of unassigned.entries()) {
    for (const demand of other.requests.devices)
      if (!devices.table(demand.resource).fits(slot, demand))
        return { kind: 'short', why: `Insufficient ${demand.resource}: other pods need the remaining devices` };
    take(devices, assigned.length + at + 1, other);
  }
  const isAssigned = pod.deviceAssignment !== undefined;
  return isAssigned ? { kind: 'fits' } : { kind: 'fits', devices: devices.describe(subject, pod.requests.devices) };
}

function take(devices: Devices, id: number, { requests, deviceAssignment }: PodFootprint): void {
  devices.assign(id, slot, requests.devices, devices.parse(deviceAssignment));
  devices.take(id, slot, requests.devices, 1);
}

function shortage(devices: Devices, demand: DeviceDemand, assignment: string | undefined): string | undefined {
  const table = devices.table(demand.resource);
  const count = table.counts[slot] ?? 0;
  const given = devices.parse(assignment).get(demand.resource);
  if (given === undefined) {
    if (assignment !== undefined) return `${devicesAnnotation} names no ${demand.resource}`;
    if (table.fits(slot, demand)) return undefined;
    const free = table.freeUnits[slot] ?? 0;
    return `Insufficient ${demand.resource}: requested ${text(demand)}, ${free}/${unitsPerDevice} is free in total on ${count} devices`;
  }
  const numbers = numbersIn(given).filter((device) => device < table.width);
  if (numbers.length !== demand.devices)
    return `${devicesAnnotation} names ${numbers.length} of ${demand.resource}, the pod requests ${text(demand)}`;
  for (const device of numbers) {
    if (device >= count) return `Insufficient ${demand.resource}: there is no device ${device}, the node has ${count}`;
    const free = table.freeOf(slot, device);
    if (free < demand.units)
      return `Insufficient ${demand.resource}: requested ${demand.units}/${unitsPerDevice} of device ${device}, ${free}/${unitsPerDevice} is free`;
  }
  return undefined;
}

function text({ devices, units }: DeviceDemand): string {
  return units < unitsPerDevice ? `${units}/${unitsPerDevice} of one` : `${devices}`;
}

import { type DeviceDemand, unitsPerDevice } from '../../pod/device-demand.ts';
import type { UsageFilter } from '../rule.ts';

/** Whole devices must be free. A fraction must fit on one device: fractions of several devices do not add up. */
export const deviceFit: UsageFilter = {
  name: 'DeviceFit',
  scope: 'usage',
  key: ({ spec }) => spec.devices.map(({ resource, devices, units }) => `${resource} ${devices} ${units}`).join(),
  prepare: ({ cluster, subject }) => {
    const { devices: demands } = subject.spec;
    if (demands.length === 0) return undefined;
    const wanted = demands.map((demand) => ({
      demand,
      table: cluster.devices.table(demand.resource),
      ...shortages(demand),
    }));
    return {
      admits: (slot) => {
        for (const { demand, table } of wanted) if (!table.fits(slot, demand)) return false;
        return true;
      },
      explain: (slot, sink) => {
        for (const { demand, table, tooLittle, fragmented } of wanted) {
          if (table.fits(slot, demand)) continue;
          const couldFit = (table.counts[slot] ?? 0) >= demand.devices;
          const isTooLittle = (table.freeUnits[slot] ?? 0) < demand.devices * demand.units;
          sink.add(isTooLittle ? tooLittle : fragmented, couldFit ? 'pods' : 'nothing');
        }
      },
    };
  },
};

/**
 * The reasons for too little capacity, and for enough but fragmented capacity. They are built once, because they are
 * counted for every node.
 */
function shortages({ resource, units }: DeviceDemand): { readonly tooLittle: string; readonly fragmented: string } {
  const tooLittle = `Insufficient ${resource}`;
  const why =
    units === unitsPerDevice
      ? 'only fractions of devices are free'
      : `no single device has ${units}/${unitsPerDevice} free`;
  return { tooLittle, fragmented: `${tooLittle} (${why})` };
}

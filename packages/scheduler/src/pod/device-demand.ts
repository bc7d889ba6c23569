/** The annotation that records a pod's devices: a JSON object that maps each resource to device numbers. */
export const devicesAnnotation = 'berth.dev/devices';

/** Units of one device. */
export const unitsPerDevice = 1000;

/** The suffix of a device resource name that requests thousandths of one device. */
export const shareSuffix = '-milli';

/** A pod's demand for devices of one kind. */
export interface DeviceDemand {
  readonly resource: string;
  readonly devices: number;
  /** Units wanted of each; below 1000 only for one device. */
  readonly units: number;
}

/**
 * Converts requests to a demand for whole devices or for a fraction of one. A fraction in addition to whole devices
 * counts as one more device, and more than 1000 thousandths are rounded up to whole devices.
 */
export function deviceDemand(resource: string, whole: number, milli: number): DeviceDemand | undefined {
  if (whole === 0 && milli === 0) return undefined;
  if (whole === 0 && milli <= unitsPerDevice) return { resource, devices: 1, units: milli };
  return { resource, devices: whole + Math.ceil(milli / unitsPerDevice), units: unitsPerDevice };
}

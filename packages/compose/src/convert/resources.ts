import type { EnvVar, ResourceRequirements } from '@berth/api';
import type { Fields } from '../document/fields.ts';

/**
 * The requests and limits of a container. Without a reservation the request is 0: in Compose a limit reserves nothing,
 * while Kubernetes would default the request to it.
 */
export function resourcesOf(fields: Fields): ResourceRequirements | undefined {
  const resources = fields.fields('deploy')?.fields('resources');
  const limits = resources?.fields('limits');
  const reservations = resources?.fields('reservations');
  const quota = fields.whole('cpu_quota');
  const shares = fields.whole('cpu_shares');
  const ofQuota = quota === undefined || quota <= 0 ? undefined : quota / (fields.whole('cpu_period') || 100_000);
  const cpus = limits?.decimal('cpus') ?? fields.decimal('cpus') ?? ofQuota;
  // In Docker, shares are a weight and may exceed the limit; a request may not.
  const ofShares = shares === undefined ? undefined : Math.min(shares / 1024, cpus || Number.POSITIVE_INFINITY);
  const most = amounts({ cpu: cpus, memory: limits?.bytes('memory') ?? fields.bytes('mem_limit') });
  const least = amounts({
    cpu: reservations?.decimal('cpus') ?? ofShares,
    memory: reservations?.bytes('memory') ?? fields.bytes('mem_reservation'),
  });
  const gpus = gpusOf(reservations?.items('devices') ?? []);
  const unreserved = Object.fromEntries(Object.keys(most).map((resource) => [resource, '0']));
  const allowed = { ...most, ...gpus };
  if (Object.keys(allowed).length + Object.keys(least).length === 0) return undefined;
  return {
    ...(Object.keys(allowed).length > 0 && { limits: allowed }),
    requests: { ...unreserved, ...least, ...gpus },
  };
}

/** The extended resource name of GPUs, by driver. */
const gpuResources: Readonly<Record<string, string>> = { nvidia: 'nvidia.com/gpu', amd: 'amd.com/gpu' };

/** What the NVIDIA container toolkit can add to a container besides the GPU itself. */
const nvidiaCapabilities = ['compat32', 'compute', 'display', 'graphics', 'utility', 'video'];
const capabilitiesVariable = 'NVIDIA_DRIVER_CAPABILITIES';

function isNvidia(device: Fields): boolean {
  return (device.text('driver') ?? 'nvidia') === 'nvidia';
}

function isKnownCapability(device: Fields, name: string): boolean {
  return name === 'gpu' || (isNvidia(device) && (name === 'nvidia' || nvidiaCapabilities.includes(name)));
}

function warnOfCapabilities(device: Fields): void {
  const all = device.texts('capabilities');
  const unknown = all.filter(({ text }) => !isKnownCapability(device, text));
  if (unknown.length === all.length) return;
  const expected = ['gpu', ...(isNvidia(device) ? nvidiaCapabilities : [])].join(', ');
  for (const { at, text } of unknown)
    device.problems.warn(at, `ignored: the capability ${JSON.stringify(text)}; expected ${expected}`);
}

/** Passes the capabilities of NVIDIA GPUs on in the variable that Docker sets for them, unless the service sets it. */
export function withGpuCapabilities(fields: Fields, env: readonly EnvVar[]): readonly EnvVar[] {
  const devices = fields.fields('deploy')?.fields('resources')?.fields('reservations')?.items('devices') ?? [];
  const given = devices.filter(isNvidia).flatMap((device) => device.texts('capabilities').map(({ text }) => text));
  const wanted = nvidiaCapabilities.filter((name) => given.includes(name));
  if (wanted.length === 0 || env.some(({ name }) => name === capabilitiesVariable)) return env;
  return [...env, { name: capabilitiesVariable, value: wanted.join(',') }];
}

function gpusOf(devices: readonly Fields[]): Readonly<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const device of devices) {
    const resource = gpuResources[device.text('driver') ?? 'nvidia'];
    const count = device.whole('count');
    if (resource !== undefined) warnOfCapabilities(device);
    if (resource === undefined) device.error('driver', `expected ${Object.keys(gpuResources).join(' or ')}`);
    else if (!device.texts('capabilities').some(({ text }) => isKnownCapability(device, text)))
      device.error('capabilities', 'not supported: devices other than GPUs; use `[gpu]`');
    else if (count !== undefined) found[resource] = String(count);
    else if (!device.has('count')) device.error('count', 'specify how many GPUs the container needs');
  }
  return found;
}

/** Zero means no limit. */
function amounts(wanted: {
  readonly cpu: number | undefined;
  readonly memory: number | undefined;
}): Record<string, string> {
  const { cpu = 0, memory = 0 } = wanted;
  return { ...(cpu > 0 && { cpu: `${Math.ceil(cpu * 1_000)}m` }), ...(memory > 0 && { memory: bytesText(memory) }) };
}

/** Formats a size in the largest unit that gives an integer. */
export function bytesText(bytes: number): string {
  const unit = (['Gi', 'Mi', 'Ki'] as const).find((_, index) => bytes % 1024 ** (3 - index) === 0);
  return unit === undefined ? String(bytes) : `${bytes / 1024 ** { Gi: 3, Mi: 2, Ki: 1 }[unit]}${unit}`;
}

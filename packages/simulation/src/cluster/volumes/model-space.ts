import { agentParts } from '@berth/node-agent';
import type { NodeDisk } from './node-disk.ts';
import type { VolumeAgent, VolumeAgentPorts } from './volume-agent.ts';

/** The disk has 1,000 units, so its reserve is 100. Only what is being written counts. */
const unitBytes = 2 ** 20;
const freeUnits = { normal: 900, almostFull: 130 };
const copyUnits = 150;
const stepUnits = 10;

function freeBytes({ isAlmostFull, partialBytes }: NodeDisk): number {
  const units = isAlmostFull ? freeUnits.almostFull : freeUnits.normal;
  return partialBytes.values().reduce((rest, bytes) => rest - bytes, units * unitBytes);
}

/** The product's owner of free space, on the modelled disk. */
export function modelSpace({ disk, log, process }: VolumeAgentPorts): agentParts.VolumeSpace {
  return new agentParts.VolumeSpace({
    path: 'volumes',
    measure: async () => ({ totalBytes: 1_000 * unitBytes, freeBytes: freeBytes(disk) }),
    sizeOf: async (path) => disk.partialBytes.get(path) ?? 0,
    world: process.world,
    log,
  });
}

/** Takes the space of a copy or a restore in steps, and then runs it. */
export function writeDirectory<T>(
  { ports: { disk }, space }: VolumeAgent,
  path: string,
  request: agentParts.SpaceRequest,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const discard = async () => disk.partialBytes.delete(path);
  return space.write({ ...request, discard }, async ({ check, signal }) => {
    for (let units = stepUnits; units <= copyUnits; units += stepUnits) {
      disk.partialBytes.set(path, units * unitBytes);
      if (freeBytes(disk) <= 0) disk.world.observer.filled(disk.node, request.title);
      await check();
      if (request.signal.aborted) break;
      signal.throwIfAborted();
    }
    await discard();
    return await run(signal);
  });
}

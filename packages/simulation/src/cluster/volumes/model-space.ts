import { agentParts } from '@berth/node-agent';
import type { VolumeAgentPorts } from './volume-agent.ts';

/** The product's owner of free space, on the modelled disk. */
export function modelSpace({ log, process }: VolumeAgentPorts): agentParts.VolumeSpace {
  return new agentParts.VolumeSpace({
    path: 'volumes',
    measure: async () => ({ totalBytes: 2 ** 30, freeBytes: 2 ** 30 }),
    sizeOf: async () => 0,
    world: process.world,
    log,
  });
}

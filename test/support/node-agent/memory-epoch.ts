import { realWorld } from '@berth/world';
import { NodeEpoch, type NodeEpochOptions } from '../../../packages/node-agent/src/session/node-epoch.ts';

/** The epoch of a node without a disk, which has seen no recovery. */
export function memoryEpoch(options: Partial<NodeEpochOptions> = {}): NodeEpoch {
  return new NodeEpoch({
    saved: undefined,
    save: async () => undefined,
    clock: realWorld.clock,
    ...options,
  });
}

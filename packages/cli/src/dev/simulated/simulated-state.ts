import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SimulatedTopology } from '@berth/fork';
import type { DevDirectory } from '../cluster-state.ts';

/** What `berth dev` stores about a simulated cluster. Its objects are only in the memory of its process. */
export interface SimulatedState {
  readonly topology: SimulatedTopology;
  readonly port: number;
}

export function simulatedStateFile({ path }: DevDirectory): string {
  return join(path, 'simulated.json');
}

export function isSimulated(directory: DevDirectory): boolean {
  return existsSync(simulatedStateFile(directory));
}

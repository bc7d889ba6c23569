import { existsSync } from 'node:fs';
import type { SimulationStatus } from '@berth/fork';
import { ApiClient, ApiFailure, ServerUnreachable } from './api-client.ts';
import { loadKubeconfig } from './kubeconfig.ts';

const path = '/berth/v1/simulation';

/** Sends a command to the fork or simulated cluster of a kubeconfig. */
export async function controlSimulation(kubeconfig: string, body: object): Promise<SimulationStatus> {
  using client = new ApiClient(loadKubeconfig(kubeconfig));
  return await client.json<SimulationStatus>({ method: 'POST', path, body });
}

/** Undefined if the kubeconfig does not exist, or no fork or simulated cluster responds at its address. */
export async function simulationStatus(kubeconfig: string): Promise<SimulationStatus | undefined> {
  if (!existsSync(kubeconfig)) return undefined;
  using client = new ApiClient(loadKubeconfig(kubeconfig));
  try {
    return await client.json<SimulationStatus>({ path });
  } catch (error) {
    if (error instanceof ServerUnreachable || error instanceof ApiFailure) return undefined;
    throw error;
  }
}

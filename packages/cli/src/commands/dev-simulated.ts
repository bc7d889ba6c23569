import type { DevContext } from '../dev/dev-cluster.ts';
import { isSimulated } from '../dev/simulated/simulated-state.ts';

export function loadSimulated(): Promise<typeof import('../dev/simulated/simulated-cluster.ts')> {
  return import('../dev/simulated/simulated-cluster.ts');
}

/** Chooses the action for the kind of the existing cluster. A simulated one needs neither root nor Docker. */
export function byClusterKind<Args extends readonly unknown[]>(
  { directory }: DevContext,
  simulated: (cluster: Awaited<ReturnType<typeof loadSimulated>>, ...args: Args) => Promise<void>,
  real: (...args: Args) => Promise<void>,
): (...args: Args) => Promise<void> {
  return async (...args) => (isSimulated(directory) ? simulated(await loadSimulated(), ...args) : real(...args));
}

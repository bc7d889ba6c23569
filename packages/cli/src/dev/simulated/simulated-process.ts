import { readFileSync, writeFileSync } from 'node:fs';
import { loadForks, serverPlanner } from '@berth/fork';
import { stopSignal } from '../../machine/stop-signal.ts';
import type { DevDirectory } from '../cluster-state.ts';
import { type SimulatedState, simulatedStateFile } from './simulated-state.ts';

/** The background process of a simulated cluster. It tells its parent when it is ready. */
export async function serveSimulatedCluster(directory: DevDirectory): Promise<void> {
  const { port, topology } = JSON.parse(readFileSync(simulatedStateFile(directory), 'utf8')) as SimulatedState;
  const { openSimulatedCluster, serveFork } = await loadForks();
  const cluster = await openSimulatedCluster(topology, Date.now());
  // The virtual clock stood still while the cluster was built.
  await cluster.world.runFor(Math.max(0, Date.now() - cluster.world.clock.wallMs()));
  using stop = stopSignal();
  const options = {
    kind: 'simulated',
    name: 'berth-simulated',
    port,
    planner: serverPlanner,
    onStop: stop.request,
  } as const;
  await using server = await serveFork(cluster, options);
  // A parent that was interrupted has not recorded this process, so nothing could stop it later.
  if (process.connected === false) return;
  writeFileSync(directory.kubeconfig, server.kubeconfig, { mode: 0o600 });
  process.send?.('ready');
  await stop.requested;
}

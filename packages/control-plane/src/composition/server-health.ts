import { clusterHealth } from '@berth/api/health';
import { certificateMetrics } from '../acme/certificate-secrets.ts';
import type { ServerClients } from '../cluster/server-clients.ts';
import { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { healthMetrics } from '../health/health-metrics.ts';
import { fetchServerHealth } from '../health/health-rpc.ts';
import {
  certificateCheck,
  diskCheck,
  historyCheck,
  memoryCheck,
  readinessCheck,
  storeCheck,
  workCheck,
} from '../health/server-checks.ts';
import type { TrafficDirectory } from '../usage/traffic-directory.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerState } from './server-state.ts';

/** Creates the control plane monitor with this server's checks, and registers the health metric. */
export function openHealth(
  { certificate, metrics, options, resources, trust, world }: ServerContext,
  { admissionFailures, cache, faults, readiness, self, store }: ServerState,
  clients: ServerClients,
  traffic: () => Pick<TrafficDirectory, 'failures' | 'rows'> | undefined,
  starting: AsyncDisposableStack,
): ControlPlaneMonitor {
  const monitor = new ControlPlaneMonitor({
    store,
    self,
    world,
    observedProblems: () => admissionFailures.problems(),
    fetchProblems: (server) => fetchServerHealth(clients, server),
  });
  monitor.add(
    readinessCheck(readiness),
    diskCheck(resources, options.dataDir),
    memoryCheck(resources),
    workCheck(world),
    historyCheck(store, world.clock, options.retention),
    certificateCheck(() => ({ server: certificate.current.certificate, ca: trust.issuer.certificate }), world.clock),
    ...(faults === undefined ? [] : [storeCheck(faults)]),
  );
  const check = async () =>
    clusterHealth(
      (kind) => cache.of(kind).list(),
      await monitor.check(),
      world.clock.wallMs(),
      traffic()?.rows(),
      traffic()?.failures(),
    );
  starting.use(healthMetrics(metrics, check));
  certificateMetrics(metrics, cache);
  return monitor;
}

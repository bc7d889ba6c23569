import { kubernetesVersion } from '@berth/api';
import { collectProcessMetrics, type World } from '@berth/world';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';

/** Creates the registry of one server. The global registry is not used, because several servers may share a process. */
export function createMetrics(world: World): Registry {
  const registry = new Registry();
  collectProcessMetrics(collectDefaultMetrics, registry);
  const startedMs = world.clock.monotonicMs();
  new Gauge({
    name: 'berth_server_uptime_seconds',
    help: 'Seconds since this server started.',
    registers: [registry],
    collect() {
      this.set((world.clock.monotonicMs() - startedMs) / 1000);
    },
  });
  const { major, minor, gitVersion } = kubernetesVersion;
  new Gauge({
    name: 'kubernetes_build_info',
    help: 'Always 1. The Kubernetes version of the API.',
    labelNames: ['major', 'minor', 'git_version'],
    registers: [registry],
  }).set({ major, minor, git_version: gitVersion }, 1);
  return registry;
}

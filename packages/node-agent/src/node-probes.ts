import type { NodeContext } from './host-pod-ports.ts';
import type { NodeCaptures } from './node-captures.ts';
import type { PodRuntimePorts } from './pod-runtime.ts';
import type { ConfigStore } from './pod-spec/config-store.ts';
import { outputMask } from './pod-spec/output-masking.ts';
import { commandResolver } from './pod-spec/private-commands.ts';
import { databaseServers } from './probe/database-servers.ts';
import { maskingChecker, resolvingChecker } from './probe/health-check.ts';
import { readLoad } from './probe/node-starvation.ts';
import { pauseAwareChecker } from './probe/pause-aware-checker.ts';

/** The means by which the pod runtime examines the containers of a real host. */
export function hostProbePorts(
  { host, world }: NodeContext,
  { cgroups, freezer, suspension }: NodeCaptures,
  config: ConfigStore,
): Pick<PodRuntimePorts, 'checker' | 'evidence' | 'mask'> {
  const mask = outputMask(config);
  const checker = pauseAwareChecker(host.engine, suspension.gate, world, freezer);
  return {
    mask,
    checker: maskingChecker(resolvingChecker(checker, commandResolver(config)), mask),
    evidence: {
      findDatabases: async (containerId) => await databaseServers(await cgroups.processesOf(containerId)),
      readLoad: () => readLoad(world.clock.monotonicMs()),
    },
  };
}

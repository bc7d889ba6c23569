import { resources } from '@berth/api';
import { gatewayAnnotation, proxyNamespace } from '../../proxy/proxy-services.ts';
import type { StepView } from '../inputs/step-cache.ts';

interface ServicePorts {
  readonly nodePorts: ReadonlySet<number | undefined>;
  /** `GATEWAY PORT` for each port that the Service of a Gateway already has. */
  readonly held: ReadonlySet<string>;
}

function servicePorts(view: StepView): ServicePorts {
  const [nodePorts, held] = [new Set<number | undefined>(), new Set<string>()];
  for (const { metadata, spec } of view.of(resources.services).list()) {
    const gateway = metadata.namespace === proxyNamespace ? metadata.annotations?.[gatewayAnnotation] : undefined;
    nodePorts.add(spec.healthCheckNodePort);
    for (const { nodePort, port, protocol = 'TCP' } of spec.ports ?? []) {
      if (protocol === 'TCP') nodePorts.add(nodePort);
      if (gateway !== undefined) held.add(`${gateway} ${port}`);
    }
  }
  return { nodePorts, held };
}

/** Whether the API would deny a port to the Service of a Gateway. `key` is `GATEWAY PORT`. */
export function isTakenAsNodePort(view: StepView, key: string): boolean {
  const { held, nodePorts } = view.result(servicePorts);
  return nodePorts.has(Number(key.split(' ')[1])) && !held.has(key);
}

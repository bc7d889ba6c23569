import { type Entries, endpoints, type ProxyLab } from '../../../../test/support/node-agent/proxy-lab.ts';

/** The endpoints of a Service whose workload scales to zero. */
export function waking(name: string, ports: readonly number[] = []): Entries {
  return { [`endpoints-${name}`]: { ...endpoints(name, ports), wakes: true } };
}

/** The endpoints of a Service whose workload has `berth.dev/hold-requests`. */
export function holding(name: string, ports: readonly number[] = []): Entries {
  return { [`endpoints-${name}`]: { ...endpoints(name, ports), holds: true } };
}

/** The requests for a Service that wait, according to the last report. */
export function heldOf({ report }: ProxyLab, name = 'a'): number {
  return report?.demand?.services.find(({ service }) => service === name)?.held ?? 0;
}

import { isIPv4 } from 'node:net';
import type { Pod } from '@berth/api';
import { kernelProtocols, type Protocol } from './service-targets.ts';

/** A host port that is forwarded to a pod port. */
export interface HostPort {
  readonly protocol: Protocol;
  readonly hostPort: number;
  readonly containerPort: number;
  /** The host address to bind to. Empty means all addresses. */
  readonly hostIp: string;
}

/** Empty for `hostNetwork` pods, which bind their ports themselves. */
export function hostPortsOf(pod: Pod): readonly HostPort[] {
  if (pod.spec.hostNetwork === true) return [];
  return [...(pod.spec.initContainers ?? []), ...pod.spec.containers].flatMap(({ ports }) =>
    (ports ?? []).flatMap(({ hostPort, containerPort, protocol = 'TCP', hostIP = '' }) => {
      const kind = kernelProtocols.get(protocol);
      if (hostPort === undefined || hostPort === 0 || kind === undefined) return [];
      return [{ protocol: kind, hostPort, containerPort, hostIp: hostIP === '0.0.0.0' ? '' : hostIP } as const];
    }),
  );
}

/** The first wanted port that conflicts with a held one. A port without a host IP conflicts with every address. */
export function takenHostPort(wanted: readonly HostPort[], held: readonly HostPort[]): HostPort | undefined {
  return wanted.find((port) =>
    held.some(
      (other) =>
        other.protocol === port.protocol &&
        other.hostPort === port.hostPort &&
        (other.hostIp === port.hostIp || other.hostIp === '' || port.hostIp === ''),
    ),
  );
}

/** The label format: a comma-separated list of entries such as `tcp:8080:80:` and `udp:53:5353:10.0.0.1`. */
export function formatHostPorts(ports: readonly HostPort[]): string {
  return ports
    .map(({ protocol, hostPort, containerPort, hostIp }) => [protocol, hostPort, containerPort, hostIp].join(':'))
    .join(',');
}

export function parseHostPorts(text: string): readonly HostPort[] {
  return text.split(',').flatMap((entry) => {
    const parts = /^(tcp|udp|sctp):(\d{1,5}):(\d{1,5}):([0-9.]*)$/.exec(entry);
    if (parts === null) return [];
    const [, protocol, hostPort, containerPort, hostIp = ''] = parts;
    if ([hostPort, containerPort].some((port) => Number(port) > 65_535) || (hostIp !== '' && !isIPv4(hostIp)))
      return [];
    const kind = protocol as Protocol;
    return [{ protocol: kind, hostPort: Number(hostPort), containerPort: Number(containerPort), hostIp } as const];
  });
}

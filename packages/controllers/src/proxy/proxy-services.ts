import { resources, type Service, type ServicePort, type Stored } from '@berth/api';
import type { View } from '../controller.ts';
import { compareAge } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';

/** Only administrators can write there, so a tenant cannot give its Service the proxy port of another. */
export const proxyNamespace = 'kube-system';
export const proxyServiceLabels: Readonly<Record<string, string>> = {
  'app.kubernetes.io/name': 'berth-ingress',
  'app.kubernetes.io/managed-by': 'berth',
};
/** `namespace/name` of the Gateway that a Service of the proxy belongs to. */
export const gatewayAnnotation = 'berth.dev/gateway';

export function allProxyServices(view: Pick<View, 'of'>): readonly Stored<Service>[] {
  return view.of(resources.services).labelled(proxyNamespace, proxyServiceLabels);
}

/** The Service through which clients reach each Gateway. The key of the one for all Ingresses is undefined. */
export function proxyServices(view: Pick<View, 'of'>): ReadonlyMap<string | undefined, Stored<Service>> {
  const live = allProxyServices(view).filter((service) => !isDeleting(service));
  // Of two Services for one Gateway, the older one counts.
  return new Map(
    live
      .toSorted((a, b) => compareAge(b, a))
      .map((service) => [service.metadata.annotations?.[gatewayAnnotation], service]),
  );
}

const firstListenPort = 10_000;
/** The kernel takes the ports of outgoing connections from here on. */
const listenPortsEnd = 32_768;

/** The port on which the proxies listen for a port of their Service. Undefined if it was changed to an unusable one. */
export function listenPortOf({ targetPort }: ServicePort): number | undefined {
  const isUsable = typeof targetPort === 'number' && targetPort >= firstListenPort && targetPort < listenPortsEnd;
  return isUsable ? targetPort : undefined;
}

/** The free ports after the highest used one come first, so that a released port is rarely reused at once. */
export function* freeListenPorts(used: ReadonlySet<number>): Generator<number, undefined> {
  const count = listenPortsEnd - firstListenPort;
  const start = Math.max(firstListenPort - 1, ...used) + 1 - firstListenPort;
  for (let step = 0; step < count; step += 1) {
    const port = firstListenPort + ((start + step) % count);
    if (!used.has(port)) yield port;
  }
}

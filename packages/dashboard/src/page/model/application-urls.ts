import type { Ingress, Service, Stored } from '@berth/api';
import { loadBalancerState, type NetworkRoute } from './routes.ts';

/** An address at which users reach an application. */
export interface ApplicationUrl {
  readonly text: string;
  /** False for wildcards and for protocols that a browser does not speak. */
  readonly isLink: boolean;
  readonly httpsFault?: string | undefined;
}

/** The routes that send requests to one of these Services. */
export function routesTo(
  services: readonly Stored<Service>[],
  routes: readonly NetworkRoute[],
): readonly NetworkRoute[] {
  return routes
    .map((route) => ({
      ...route,
      backends: route.backends.filter(({ namespace, service }) =>
        services.some(({ metadata }) => metadata.namespace === namespace && metadata.name === service),
      ),
    }))
    .filter(({ backends }) => backends.length > 0);
}

/** The Ingresses of the Services' namespace, with only the paths that lead to these Services. */
export function ingressesTo(services: readonly Service[], ingresses: readonly Ingress[]): readonly Ingress[] {
  const names = new Set(services.map(({ metadata }) => metadata.name));
  return ingresses.flatMap((ingress) => {
    const rules = (ingress.spec?.rules ?? []).flatMap(({ http, ...rule }) => {
      const paths = (http?.paths ?? []).filter(({ backend }) => names.has(backend.service?.name ?? ''));
      return paths.length === 0 ? [] : { ...rule, http: { paths } };
    });
    return rules.length === 0 ? [] : { ...ingress, spec: { ...ingress.spec, rules } };
  });
}

/** The URLs of the Gateway API's routes, and the addresses of the load balancers. `siteUrls` has those of Ingresses. */
export function urlsOf(
  services: readonly Stored<Service>[],
  routes: readonly NetworkRoute[],
): readonly ApplicationUrl[] {
  const routed = routes
    .filter(({ kind }) => kind !== 'Ingress')
    .flatMap(({ backends, kind, secrets }) =>
      backends.flatMap(({ locations }) =>
        locations.map((location): ApplicationUrl => {
          if (kind !== 'HTTPRoute') return { text: location, isLink: false };
          // If the Gateway is not visible, HTTPS is the safe guess.
          const text = `${secrets?.length === 0 ? 'http' : 'https'}://${location}`;
          return { text, isLink: !location.includes('*') && URL.canParse(text) };
        }),
      ),
    );
  const balanced = services.flatMap((service) => {
    const [address] = loadBalancerState(service).addresses;
    if (address === undefined) return [];
    const host = address.includes(':') ? `[${address}]` : address;
    return (service.spec.ports ?? []).map(({ appProtocol, name, port, protocol = 'TCP' }): ApplicationUrl => {
      const scheme = [appProtocol, name, schemesByPort[port]].find((each) => each === 'http' || each === 'https');
      const text = `${scheme}://${host}:${port}/`;
      if (scheme === undefined || protocol !== 'TCP' || !URL.canParse(text))
        return { text: `${host}:${port}`, isLink: false };
      return { text: new URL(text).href, isLink: true };
    });
  });
  return [...routed, ...balanced];
}

const schemesByPort: Readonly<Record<number, string>> = { 80: 'http', 443: 'https', 8080: 'http', 8443: 'https' };

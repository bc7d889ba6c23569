import type { Ingress, Service, Stored } from '@berth/api';
import { siteUrls } from '@berth/stack';
import { jsonClient } from '../cluster/json-client.ts';
import { useListable } from '../cluster/listable.ts';
import { useRoutes } from '../cluster/use-routes.ts';
import { useObjectsIn } from '../cluster/viewing.ts';
import { type ApplicationUrl, ingressesTo, routesTo, urlsOf } from '../model/application-urls.ts';
import { type Application, servicesOf } from '../model/applications.ts';
import { allKnown, type Known, mapKnown } from '../model/known.ts';
import type { NetworkRoute } from '../model/routes.ts';
import { useReading } from './use-reading.ts';

interface Addresses {
  readonly reach: Known<{ readonly services: readonly Stored<Service>[]; readonly routes: readonly NetworkRoute[] }>;
  readonly urls: Known<readonly ApplicationUrl[]>;
}

/** A host may get its certificate at any time. */
const everyMs = 30_000;

/** How these applications of one namespace are reached. */
export function useAddresses(namespace: string, applications: readonly Application[]): Addresses {
  const services = mapKnown(useObjectsIn('services', namespace), (all) => [
    ...new Set(applications.flatMap((each) => servicesOf(each, all))),
  ]);
  const reach = mapKnown(allKnown({ services, routes: useRoutes() }), (all) => ({
    services: all.services,
    routes: routesTo(all.services, all.routes),
  }));
  const listed = useListable<Ingress>('ingresses.networking.k8s.io', namespace);
  const ingresses = mapKnown(allKnown({ services, listed }), (all) => ingressesTo(all.services, all.listed));
  const own = ingresses.state === 'known' ? ingresses.value : undefined;
  const of = own?.map(({ metadata }) => metadata.resourceVersion).join() ?? '';
  const sites = useReading(own && JSON.stringify(own.map(({ spec }) => spec)), { of, everyMs }, (signal) =>
    siteUrls({ client: jsonClient({ signal }), namespace }, own ?? []),
  );
  const urls = mapKnown(allKnown({ reach, ingresses, sites }), (all) => {
    const each = [
      ...all.sites.map(({ isPattern, ...url }) => ({ ...url, isLink: !isPattern })),
      ...urlsOf(all.reach.services, all.reach.routes),
    ];
    return [...new Map(each.map((url) => [url.text, url])).values()];
  });
  return { reach, urls };
}

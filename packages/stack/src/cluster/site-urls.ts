// The URLs under which visitors reach the hosts of Ingresses.
import type { Ingress } from '@berth/api';
import { type HttpsOffer, type RouteCertificateList, routeCertificatesPath } from '@berth/api/ingress';
import { found } from '@berth/client';
import type { DeployContext } from './deploy-context.ts';

type Place = Pick<DeployContext, 'client' | 'namespace'>;
type Spec = NonNullable<Ingress['spec']>;

interface SiteUrl {
  readonly text: string;
  /** It stands for many URLs, so it cannot be requested. */
  readonly isPattern: boolean;
  /** Why it has no HTTPS, although its route asks for that. */
  readonly httpsFault?: string;
}

const httpsFaults = { never: 'HTTPS is not set up in this cluster', onRequest: 'it has no certificate yet' } as const;

/** The plain URL of a host and path, which redirects if the host has HTTPS. */
export function plainUrl(
  host: string | undefined,
  { path = '/', pathType }: { readonly path?: string; readonly pathType?: string } = {},
): SiteUrl {
  const name = host || '*';
  const text = `http://${name}${path}`;
  return { text, isPattern: name.startsWith('*') || pathType === 'ImplementationSpecific' || !URL.canParse(text) };
}

/** `always` also if one of the entries has given the host a certificate. Undefined if the server gives no answer. */
export async function httpsOfHost(
  { client, namespace }: Place,
  host: string,
  entries: NonNullable<Spec['tls']>,
): Promise<HttpsOffer | undefined> {
  const path = `${routeCertificatesPath}?${new URLSearchParams({ namespace, host })}`;
  const { https, items = [] } = (await found<RouteCertificateList>(client, path)) ?? {};
  const isIssued = entries.some(
    ({ hosts, secretName }) => hosts?.includes(host) && items.some(({ secret }) => secret === secretName),
  );
  return https && (isIssued ? 'always' : https);
}

/** A URL has HTTPS only when that works. */
export async function siteUrls(place: Place, ingresses: readonly Ingress[]): Promise<readonly SiteUrl[]> {
  const entries = ingresses.flatMap(({ spec }) => spec?.tls ?? []);
  const rules = ingresses.flatMap(({ spec }) => spec?.rules ?? []);
  const urls = [...Map.groupBy(rules, ({ host = '' }) => host)].map(async ([host, own]) => {
    const isWanted = entries.some(({ hosts }) => hosts?.includes(host));
    const offer = isWanted ? await httpsOfHost(place, host, entries) : undefined;
    return own
      .flatMap(({ http }) => http?.paths ?? [])
      .map((path): SiteUrl => {
        const url = plainUrl(host, path);
        if (offer === 'always') return { ...url, text: url.text.replace('http', 'https') };
        return offer === undefined ? url : { ...url, httpsFault: httpsFaults[offer] };
      });
  });
  return (await Promise.all(urls)).flat();
}

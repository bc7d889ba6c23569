import { given } from '@berth/api';
import {
  balancerDifferences,
  type ControllerWorkload,
  controllerWorkloads,
  defaultCertificate,
  flagsOf,
  listIn,
  rangesIn,
} from './controller-workloads.ts';
import { keyOf, textsAt } from './input-kinds.ts';
import type { ControllerDifference, PlacedObject, PreviousController, RouteVerdict } from './migration-report.ts';

type Settings = Readonly<Record<string, string>>;

/** Keys of the ConfigMap that change no response, or ask for what Berth does. */
const tuning =
  /log|metric|tracing|telemetry|zipkin|jaeger|datadog|otel|otlp|^worker-|^max-worker|keep-?alive|buffer|hash|^ssl-session|^gzip-|^brotli-|^lua-shared|^load-balance$|^proxy-(?:connect-timeout|next-upstream|http-version)|^(?:allow-snippet-annotations|annotations?-|strict-validate|generate-request-id|server-tokens|use-http2|enable-ocsp|reuse-port|compute-full|enable-underscores|client-(?:body|header)-timeout|global-auth-(?!url))/;
/** The keys that the functions below read. */
const interpreted =
  /^(?:hsts|proxy-body-size$|use-proxy-protocol$|use-forwarded-headers$|enable-real-ip$|proxy-real-ip-cidr$|forwarded-for-header$|add-headers$|hide-headers$|whitelist-source-range$)/;
const protective = /auth|snippet|modsecurity|owasp|^block-|list-source-range|^limit-(?!rate)|^plugins$/;
const withAnnotation = /^(?:(?:force-)?ssl-redirect|proxy-(?:read|send)-timeout|denylist-source-range)$/;
const usualValues: Settings = {
  'ssl-redirect': 'true',
  'ssl-protocols': 'TLSv1.2 TLSv1.3',
  'proxy-read-timeout': '60',
  'proxy-send-timeout': '60',
  'http-redirect-code': '308',
};

export function nginxWorkloads(objects: readonly PlacedObject[]): readonly ControllerWorkload[] {
  return controllerWorkloads(objects, /ingress-nginx\/controller|(?<!nginx\/)nginx-ingress-controller/);
}

/** ConfigMaps that look like the settings of ingress-nginx. */
export function nginxConfigMaps(objects: readonly PlacedObject[]): readonly PlacedObject[] {
  const name = /nginx.*-controller$|^nginx-(?:configuration|load-balancer-(?:microk8s-)?conf)$/;
  return objects.filter(({ object }) => object.kind === 'ConfigMap' && name.test(object.metadata.name ?? ''));
}

/** The entries of `tcp-services` and `udp-services`. Charts give these ConfigMaps other names, but not another form. */
export function nginxStreams(objects: readonly PlacedObject[]): readonly RouteVerdict[] {
  return objects
    .filter(({ object }) => object.kind === 'ConfigMap')
    .flatMap(({ object, place }) =>
      Object.entries(textsAt(object, 'data'))
        .filter(([port, target]) => /^\d{1,5}$/.test(port) && /^[\w-]+\/[\w-]+:[\w-]+(?::\w*)*$/.test(target))
        .map(([port, target]) => ({
          verdict: 'refused' as const,
          kind: 'ConfigMap',
          name: `${keyOf(object)}:${port}`,
          place,
          differences: [
            `Berth ignores the TCP and UDP services of ingress-nginx; publish ${target} on port ${port} with a LoadBalancer Service`,
          ],
        })),
    );
}

export function nginxController(
  workload: ControllerWorkload | undefined,
  configMap: PlacedObject | undefined,
  objects: readonly PlacedObject[],
): PreviousController {
  const flags = flagsOf(workload?.args ?? []);
  const settings = textsAt(configMap?.object, 'data');
  const missing = [workload === undefined ? 'workload' : [], configMap === undefined ? 'ConfigMap' : []].flat();
  const fallback = flags.get('default-backend-service');
  return {
    name: 'ingress-nginx',
    place: (configMap ?? workload)?.place,
    differences: [
      certificateDifference(flags.get('default-ssl-certificate')),
      ...hstsDifferences(settings),
      ...bodyDifferences(settings['proxy-body-size'] ?? '1m'),
      ...clientDifferences(settings),
      ...headerDifferences(settings, objects),
      ...(workload === undefined ? [] : balancerDifferences(workload, objects)),
      ...(fallback === undefined
        ? []
        : [
            {
              message: `it sends unmatched requests to ${fallback}`,
              remedy: 'create an Ingress with only a defaultBackend',
            },
          ]),
      ...otherDifferences(settings),
    ],
    assumptions: [
      ...(missing.length === 0
        ? []
        : [`ingress-nginx has its default settings, because the input lacks its ${missing.join(' and ')}.`]),
      'The verdicts do not count these differences from ingress-nginx: the proxy has other error pages, it sends no X-Scheme header, it normalizes paths, a plain path stays case-sensitive and matches whole segments on a host with expressions, and a body without a declared length can exceed a limit.',
    ],
  };
}

function certificateDifference(key: string | undefined): ControllerDifference {
  const [namespace = '', name] = key?.split('/') ?? [];
  return {
    message: `it serves every host over HTTPS, by default with ${name === undefined ? 'a self-signed certificate' : `the certificate ${key}`}`,
    entrance: { defaultCertificate: name === undefined ? defaultCertificate : { namespace, name } },
  };
}

function hstsDifferences(settings: Settings): readonly ControllerDifference[] {
  if (settings['hsts'] === 'false') return [];
  const seconds = settings['hsts-max-age'] ?? '';
  const hsts = {
    maxAgeSeconds: /^\d{1,9}$/.test(seconds) ? Number(seconds) : 31_536_000,
    ...(settings['hsts-include-subdomains'] !== 'false' && { includeSubdomains: true }),
    ...(settings['hsts-preload'] === 'true' && { preload: true }),
  };
  return [{ message: 'it sends the header Strict-Transport-Security', entrance: { hsts } }];
}

function bodyDifferences(size: string): readonly ControllerDifference[] {
  const [, number, unit = ''] = /^(\d+)([kmg]?)$/.exec(size.trim().toLowerCase()) ?? [];
  const maxRequestBodyBytes = Number(number) * 1_024 ** ['', 'k', 'm', 'g'].indexOf(unit);
  const message = `it limits request bodies to ${size}, unless an Ingress has proxy-body-size`;
  if (maxRequestBodyBytes === 0) return [];
  return maxRequestBodyBytes < 2 ** 31
    ? [{ message, entrance: { maxRequestBodyBytes } }]
    : [{ message, remedy: 'set that annotation on the Ingresses that need a limit' }];
}

function clientDifferences(settings: Settings): readonly ControllerDifference[] {
  const [proxies, sourceRanges] = [
    rangesIn(settings['proxy-real-ip-cidr']),
    rangesIn(settings['whitelist-source-range']),
  ];
  const header = settings['forwarded-for-header'] ?? 'X-Forwarded-For';
  const differences: ControllerDifference[] = [];
  if (settings['use-proxy-protocol'] === 'true')
    differences.push({
      message: 'it expects the PROXY protocol',
      entrance: { trustedProxies: proxies.length > 0 ? proxies : ['0.0.0.0/0'], proxyProtocol: true },
    });
  else if (settings['use-forwarded-headers'] === 'true' || settings['enable-real-ip'] === 'true')
    differences.push({
      message: `it takes the client's address from the header ${header}`,
      ...(proxies.length > 0
        ? { entrance: { trustedProxies: proxies } }
        : { remedy: 'list the proxies in front of Berth in spec.trustedProxies of the Entrance' }),
    });
  if (sourceRanges.length > 0)
    differences.push({
      message: 'its whitelist-source-range admits only some clients',
      entrance: { sourceRanges },
      remedy: 'an Ingress cannot widen these ranges, so give such an Ingress another class',
      protects: true,
    });
  return differences;
}

function headerDifferences(settings: Settings, objects: readonly PlacedObject[]): readonly ControllerDifference[] {
  const key = settings['add-headers'];
  const added = objects.find(({ object }) => object.kind === 'ConfigMap' && keyOf(object) === key);
  const responseHeaders = {
    ...Object.fromEntries(listIn(settings['hide-headers']).map((name) => [name, ''])),
    ...textsAt(added?.object, 'data'),
  };
  const isKnown = (key === undefined || added !== undefined) && !Object.values(responseHeaders).join().includes('$');
  const message = 'it adds or hides response headers';
  if (!isKnown) return [{ message, remedy: 'set them, without variables, in spec.responseHeaders of the Entrance' }];
  return Object.keys(responseHeaders).length === 0 ? [] : [{ message, entrance: { responseHeaders } }];
}

/** The values are left out, because snippets and URLs can contain credentials. */
function otherDifferences(settings: Settings): readonly ControllerDifference[] {
  return Object.entries(settings).flatMap(([key, value]) => {
    const isUsual = key === 'ssl-redirect' ? value === 'true' : ['', 'false', usualValues[key]].includes(value.trim());
    const protects = protective.test(key) || undefined;
    if (isUsual || interpreted.test(key) || tuning.test(key)) return [];
    const remedy = withAnnotation.test(key)
      ? `set the annotation nginx.ingress.kubernetes.io/${key} on each Ingress`
      : 'give the Entrance a middleware that does the same, or do it in the applications';
    return { message: `its ConfigMap sets ${key}, which Berth ignores`, remedy, ...given({ protects }) };
  });
}

import { emptyMiddleware, traefikAnnotationPrefix } from '@berth/api/ingress';
import { type AnnotationRow, rowsOf } from './annotation-row.ts';

const { applied, ignored, refused, tuning } = rowsOf('Traefik', traefikAnnotationPrefix);
const middleware = (type: string): string => `name a RouteMiddleware with ${type} in router.middlewares`;

export const traefikRows: readonly AnnotationRow[] = [
  ...applied('router.entrypoints', 'websecure', 'Selects the Entrance, and its HTTP or HTTPS port.'),
  ...applied('router.middlewares', emptyMiddleware, 'Applies these [middlewares](middlewares.md) in order.'),
  ...applied('router.pathmatcher', 'Path', '`Path`, `PathPrefix` or `PathRegexp`, for `ImplementationSpecific` paths.'),
  ...applied('router.priority', '100', 'The highest priority wins. The default is the length of the rule in Traefik.'),
  ...applied('router.tls', 'true', 'Serves the paths only over HTTPS.'),
  ...applied('router.tls.certresolver', 'letsencrypt', 'The same as `router.tls`.'),
  ...refused('router.tls.options', 'remove it unless it requires client certificates, which the proxy cannot check', [
    '',
    'default',
  ]),
  ...ignored('router.tls.domains.*', 'list the names in spec.tls'),
  ...tuning('router.observability.*'),
  ...ignored('router.rulesyntax', 'write the paths for Traefik 3, and remove it', ['', 'v3', 'default']),
  ...ignored('service.*', 'move it to the Service, where Traefik also expects it'),
  // The remaining annotations belong to Traefik 1.
  ...refused('whitelist-*', middleware('ipAllowList')),
  ...refused('auth-*', middleware('basicAuth or forwardAuth')),
  ...refused('frontend-entry-points', 'use router.entrypoints', [
    '',
    'http',
    'http,https',
    'http, https',
    'https,http',
  ]),
  ...ignored('redirect-*', middleware('redirectScheme or redirectRegex')),
  ...ignored('rule-type rewrite-target request-modifier', middleware('stripPrefix or replacePathRegex')),
  ...ignored('*', 'remove it, or name a RouteMiddleware with that effect in router.middlewares'),
];

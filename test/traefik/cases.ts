// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Traefik writes the groups of a replacement this way.

export interface Probe {
  /** `[METHOD ][https:]PATH` */
  readonly line: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly bodyBytes?: number;
  /** It is sent while the backend holds another request. */
  readonly isConcurrent?: boolean;
}

export interface Case {
  /** Labels of the container `web` after `traefik.http.`. `%%` is the name of the case, whose host is `%%.example.test`. */
  readonly labels: readonly string[];
  readonly probes: readonly (Probe | string)[];
}

/** The authentication server is named `localhost`, so that Traefik finds it without Docker's DNS. */
export const containerPorts = { web: 18_081, other: 18_082, localhost: 18_083, encrypted: 18_084 } as const;

const host = 'Host(`%%.example.test`)';

/** The router is on the HTTP port and leads to `web`, unless an option says otherwise. */
function router(name: string, condition: string, ...options: readonly string[]): readonly string[] {
  return [`rule=${host}${condition && ` && ${condition}`}`, 'entrypoints=web', 'service=web', ...options].map(
    (option) => `routers.%%${name}.${option}`,
  );
}

const secure = ['entrypoints=websecure', 'tls=true'];

function using(middlewares: string): readonly string[] {
  return [
    ...router('', '', `middlewares=${middlewares}`),
    ...router('-tls', '', `middlewares=${middlewares}`, ...secure),
  ];
}

/** `options` are separated by ` | `. */
function middleware(type: string, options: string, ...probes: Case['probes']): Case {
  return {
    labels: [...using('%%'), ...options.split(' | ').map((option) => `middlewares.%%.${type}.${option}`)],
    probes,
  };
}

function matching(condition: string, ...probes: Case['probes']): Case {
  return { labels: [...router('', ''), ...router('-other', condition, 'service=other')], probes };
}

const sending = (headers: Readonly<Record<string, string>>, line = '/'): Probe => ({ line, headers });
const as = (login: string, line = '/'): Probe =>
  sending({ authorization: `Basic ${btoa(login)}`, 'x-user': 'claimed' }, line);
/** Each password is `open`. */
const users =
  'users=ann:$apr1$example1$ivrRDcD0NQv9lG/cu51Xs0,bob:{SHA}X8fji//gDKRq3YkUVGSi6vdZ1cI=,cat:$2y$05$abcdefghijklmnopqrstuuHht.eX4c4.6L4U2yZy2dnIc7O6f3QYO';
const address = `address=http://localhost:${containerPorts.localhost}/verify?site=1`;
const verdicts = ['allow', 'deny', 'redirect', 'relative', 'fail'].map((verdict) =>
  sending({ 'x-verdict': verdict, 'x-user': 'claimed', 'x-auth-role': 'claimed' }, '/a?b=c'),
);
const origins = ['https://a.test', 'https://b.test'].flatMap((origin) => [
  sending({ origin }),
  sending({ origin, 'access-control-request-method': 'PUT' }, 'OPTIONS /'),
]);
const gzip = (line: string): Probe => sending({ 'accept-encoding': 'gzip' }, line);

export const cases: Readonly<Record<string, Case>> = {
  plain: {
    labels: using('').filter((label) => !label.endsWith('=')),
    probes: ['/', 'https:/a?b=c%20d', '/a%20b', '/a%2Fb', '/a%40b', '/a/../b'],
  },
  'add-prefix': middleware('addprefix', 'prefix=/app', '/', '/a/?b=c', '/a%20b'),
  'strip-prefix': middleware(
    'stripPrefix',
    'prefixes=/api, /v1/',
    '/api',
    '/api/',
    '/api/a?b=c',
    '/apix',
    '/v1/a',
    '/v1',
    '/api/a%20b',
    sending({ 'x-forwarded-prefix': '/claimed' }, '/api/a'),
  ),
  'strip-regex': middleware(
    'stripprefixregex',
    'regex=/v[0-9]+/,^/[a-z]{2}-x',
    '/v12/a',
    '/a/v1/b',
    '/de-x',
    '/de-x/a',
  ),
  'replace-path': middleware('replacepath', 'path=/fixed', '/', '/a/b?c=d'),
  'replace-regex': middleware(
    'replacepathregex',
    'regex=^/old/(?P<first>[^/]+)/(.*) | replacement=/new/${2}x/$first/$2x',
    '/old/a/b?c=d',
    '/old',
  ),
  'replace-all': middleware('replacepathregex', 'regex=a+ | replacement=b', '/aa/ca', '/c'),
  'redirect-scheme': middleware(
    'redirectscheme',
    'scheme=https',
    '/a?b=c',
    'POST /a',
    'HEAD /',
    'https:/a',
    sending({ 'x-forwarded-proto': 'https' }),
  ),
  'redirect-port': middleware(
    'redirectscheme',
    'scheme=https | port=8443 | permanent=true',
    '/a%20b',
    'PUT /',
    'https:/a',
  ),
  'redirect-regex': middleware(
    'redirectregex',
    'regex=^https?://([^/]+)/old/(.*) | replacement=https://www.${1}/${2} | permanent=true',
    '/old/a?b=c',
    'POST https:/old/',
    '/new',
  ),
  'redirect-part': middleware(
    'redirectregex',
    'regex=/.well-known/(card|cal)dav | replacement=/remote.php/dav/',
    'https:/.well-known/caldav?a=b',
    '/',
  ),
  'allow-list': middleware('ipallowlist', 'sourcerange=192.0.2.0/24, 127.0.0.1', '/'),
  'allow-status': middleware('ipallowlist', 'sourcerange=192.0.2.0/24 | rejectstatuscode=404', '/'),
  'white-list': middleware('ipwhitelist', 'sourcerange=192.0.2.0/24', '/', sending({ 'x-forwarded-for': '192.0.2.1' })),
  'basic-auth': middleware(
    'basicauth',
    users,
    '/',
    ...['ann:open', 'bob:open', 'cat:open', 'ann:wrong', 'dan:open'].map((login) => as(login)),
  ),
  'basic-options': middleware(
    'basicauth',
    `${users} | realm=Staff only | removeheader=true | headerField=X-User`,
    '/',
    as('ann:open'),
  ),
  'forward-auth': middleware(
    'forwardauth',
    `${address} | trustForwardHeader=true | authResponseHeaders=X-User,X-Asked,X-Auth-Role`,
    ...verdicts,
    sending({ 'x-verdict': 'allow', 'x-forwarded-uri': '/claimed' }, 'POST https:/a'),
  ),
  'forward-options': middleware(
    'forwardauth',
    `${address} | authResponseHeadersRegex=^X-A | authRequestHeaders=X-Verdict | addAuthCookiesToResponse=session | preserveLocationHeader=true | preserveRequestMethod=true`,
    ...verdicts,
    sending({ 'x-verdict': 'allow' }, 'DELETE /'),
  ),
  'custom-headers': middleware(
    'headers',
    'customrequestheaders.X-One=1 $host | customRequestHeaders.X-Two= | customrequestheaders.X-Forwarded-Proto=https | customrequestheaders.Host=inner.test | customresponseheaders.X-Three=a, b | customresponseheaders.X-Powered-By=',
    sending({ 'x-one': '0', 'x-two': '2' }),
  ),
  'security-headers': middleware(
    'headers',
    "stsSeconds=600 | stsIncludeSubdomains=true | stsPreload=true | frameDeny=true | contentTypeNosniff=true | browserXssFilter=true | contentSecurityPolicy=default-src 'self' | referrerPolicy=same-origin | permissionsPolicy=camera=()",
    '/',
    'https:/',
  ),
  'forced-headers': middleware(
    'headers',
    'stsSeconds=600 | forceSTSHeader=true | customFrameOptionsValue=SAMEORIGIN | referrerPolicy=origin | customresponseheaders.Referrer-Policy=no-referrer',
    '/',
  ),
  'ended-hsts': middleware('headers', 'stsSeconds=0 | frameDeny=true', 'https:/'),
  'claimed-https': middleware(
    'headers',
    'stsSeconds=600 | customrequestheaders.X-Forwarded-Proto=https | sslProxyHeaders.X-Forwarded-Proto=https',
    '/',
  ),
  cors: middleware(
    'headers',
    'accesscontrolalloworiginlist=https://a.test | accesscontrolallowmethods=GET,PUT | accesscontrolallowheaders=X-One,X-Two | accesscontrolexposeheaders=X-Three | accesscontrolallowcredentials=true | accesscontrolmaxage=100 | addvaryheader=true | framedeny=true',
    ...origins,
    '/',
    'OPTIONS /',
  ),
  'cors-any': middleware('headers', 'accesscontrolalloworiginlist=*', ...origins.slice(2), '/'),
  'cors-regex': middleware('headers', 'accesscontrolalloworiginlistregex=^https://a\\.', ...origins),
  'rate-limit': middleware('ratelimit', 'average=1 | period=1h | burst=2', '/', '/', '/', 'https:/'),
  'rate-by-header': middleware(
    'ratelimit',
    'average=1 | period=1h | sourcecriterion.requestheadername=X-Key',
    ...['a', 'b', 'a'].map((key) => sending({ 'x-key': key })),
  ),
  'in-flight': middleware('inflightreq', 'amount=1', { line: '/', isConcurrent: true }),
  'in-flight-room': middleware('inflightreq', 'amount=2', { line: '/', isConcurrent: true }),
  compress: { labels: [...using('%%'), 'middlewares.%%.compress=true'], probes: [gzip('/large'), '/large'] },
  'compress-types': middleware('compress', 'includedcontenttypes=text/css', gzip('/large')),
  buffering: middleware(
    'buffering',
    'maxRequestBodyBytes=100',
    { line: 'POST /', bodyBytes: 100 },
    { line: 'POST /', bodyBytes: 101 },
    { line: 'POST /', bodyBytes: 101, headers: { 'transfer-encoding': 'chunked' } },
  ),
  retry: middleware('retry', 'attempts=3', '/', '/unavailable'),
  chain: middleware(
    'chain',
    'middlewares=forced-headers,basic-auth@docker,strip-prefix,add-prefix',
    '/api/a',
    as('ann:open', '/api/a'),
  ),
  order: {
    labels: using('add-prefix,strip-prefix,basic-auth,forced-headers'),
    probes: ['/api/a', as('ann:open', '/api/a')],
  },
  'strip-then-ask': {
    labels: using('strip-prefix,forward-auth'),
    probes: [sending({ 'x-verdict': 'allow' }, '/api/a')],
  },
  'other-container': { labels: using('elsewhere'), probes: ['/a'] },
  'path-prefix': matching('PathPrefix(`/api`)', '/api', '/apix', '/api/a', '/API', '/ap'),
  paths: matching(
    '(Path(`/a`) || PathPrefix(`/b/`) || PathRegexp(`\\.php$`))',
    '/a',
    '/a/',
    '/b',
    '/b/',
    '/c/d.php',
    '/d.phpx',
  ),
  negation: matching('!(PathPrefix(`/api`) || Path(`/a`))', '/', '/a', '/ab', '/ap', '/api', '/apix', '/b'),
  conditions: matching(
    '(Method(`PUT`) || Header(`X-Key`, `k`) || Query(`a`, `b`) || HeaderRegexp(`X-One`, `^b+`))',
    '/',
    'PUT /',
    '/?a=b',
    '/?a=c',
    sending({ 'x-key': 'k' }),
    sending({ 'x-key': 'K' }),
    sending({ 'x-one': 'bbc' }),
    sending({ 'x-one': 'ab' }),
  ),
  priority: {
    labels: [
      ...router('', '', 'priority=2'),
      ...router('-low', 'Path(`/a`)', 'priority=1', 'service=other'),
      ...router('-default', 'Path(`/b`)', 'service=other'),
    ],
    probes: ['/a', '/b'],
  },
  'entry-points': {
    labels: [...router('', ''), ...router('-tls', '', 'service=other', ...secure)],
    probes: ['/', 'https:/'],
  },
  'no-entry-points': {
    labels: [
      ...router('', 'PathPrefix(`/`)', 'middlewares=redirect-scheme'),
      ...router('-tls', '', 'tls=true', 'middlewares=basic-auth'),
    ].filter((label) => !label.includes('.entrypoints')),
    probes: ['/', 'https:/'],
  },
  scheme: { labels: router('', '', 'service=encrypted'), probes: ['/'] },
  sticky: {
    labels: [
      ...router('', '', 'service=%%'),
      ...['name=pod', 'httponly=true', 'secure=true', 'samesite=lax', 'maxage=60'].map(
        (option) => `services.%%.loadbalancer.sticky.cookie.${option}`,
      ),
    ],
    probes: ['/'],
  },
};

/** A service without a port label uses the port that its image exposes. */
export function labelsOf(container: string): Readonly<Record<string, string>> {
  const labels = {
    web: [
      'services.web.loadbalancer.passhostheader=true',
      ...Object.entries(cases).flatMap(([name, each]) => each.labels.map((label) => label.replaceAll('%%', name))),
    ],
    other: [
      `services.other.loadbalancer.server.port=${containerPorts.other}`,
      'middlewares.elsewhere.addprefix.prefix=/elsewhere',
    ],
    encrypted: ['services.encrypted.loadbalancer.server.scheme=https'],
  }[container];
  return Object.fromEntries((labels ?? []).map((label) => `traefik.http.${label}`.split(/=(.*)/, 2)));
}

import { type AnnotationRule, anyText, kept, matching, oneOf, state } from './annotation-rule.ts';

const boolean = oneOf('true', 'false');
const option = { kinds: ['Ingress'], onInvalid: 'warn', setBy: 'writer' } as const;
const checked = { ...option, onInvalid: 'refuse' } as const;

export const ingressRules: readonly AnnotationRule[] = [
  {
    ...option,
    key: 'ingressclass.kubernetes.io/is-default-class',
    kinds: ['IngressClass'],
    schema: boolean,
    effect: 'A new Ingress without a class gets this one.',
  },
  {
    ...option,
    key: 'kubernetes.io/ingress.class',
    schema: anyText('a name'),
    effect: 'The deprecated way to select a class. The Ingress gets no default class.',
  },
  {
    ...option,
    key: 'berth.dev/share-hosts',
    schema: anyText('namespaces, separated by commas, or `*`'),
    effect: 'These namespaces get [rights to its hosts](ingress.md#hosts-and-namespaces).',
  },
  {
    ...checked,
    key: 'berth.dev/hsts',
    schema: matching(
      /^max-age=\d{1,10}(?:; ?(?:includeSubDomains|preload)){0,2}$/i,
      '`max-age=SECONDS`, optionally with `; includeSubDomains` and `; preload`',
    ),
    effect: 'The header `Strict-Transport-Security` of its HTTPS responses.',
  },
  {
    ...checked,
    key: 'berth.dev/keep-path',
    kinds: ['Ingress', 'HTTPRoute'],
    schema: boolean,
    effect: "Pods receive the client's path unchanged.",
  },
  {
    key: 'berth.dev/request-match',
    kinds: ['Ingress'],
    schema: anyText('JSON with `pathPattern`, `method`, `headers` or `query`'),
    effect: 'The further conditions in the rule of a [Traefik router](stack-hosts.md#traefik-labels).',
    onInvalid: 'warn',
    setBy: 'writer',
  },
  {
    key: 'berth.dev/refused-router',
    kinds: ['Ingress'],
    schema: anyText(),
    effect: 'Why a Traefik router could not be converted. Its paths respond with 503.',
    onInvalid: 'warn',
    setBy: 'writer',
  },
];

export const ingressStateRules: readonly AnnotationRule[] = [
  state('berth.dev/acme-directory', ['Secret'], 'The ACME directory that issued the certificate.'),
  kept('berth.dev/certificate-issuers', ['Ingress'], 'The [issuer](automatic-https.md#issuers) of each TLS Secret.'),
  kept(
    'berth.dev/expiring-certificate',
    ['Ingress'],
    'Its certificate that [expires soon](route-status.md#expiring-certificates).',
  ),
  kept('berth.dev/ingress-status', ['Ingress'], 'Whether the built-in ingress serves it, and its problems.'),
];

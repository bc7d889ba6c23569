import { type AnnotationRule, anyText } from './annotation-rule.ts';

export const routerRules: readonly AnnotationRule[] = [
  {
    key: 'berth.dev/request-match',
    kinds: ['Ingress'],
    schema: anyText('JSON with `pathPattern`, `method`, `headers` or `query`'),
    effect: 'The further conditions in the rule of a [Traefik router](stacks.md#traefik-labels).',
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

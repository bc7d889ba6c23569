import { foreignAddressAnnotations, foreignPoolAnnotations } from '../network/address-hints.ts';
import { type AnnotationRule, anyText, state } from './annotation-rule.ts';

const balancers = ['Service', 'Gateway'];

function rule(key: string, kinds: readonly string[], values: string, effect: string): AnnotationRule {
  return { key, kinds, schema: anyText(values), effect, onInvalid: 'warn', setBy: 'writer' };
}

export const serviceRules: readonly AnnotationRule[] = [
  rule(
    'berth.dev/allow-auth-from',
    ['Service'],
    'namespaces, separated by commas, or `*`',
    'Routes in these namespaces may use it as their [authentication server](../operations/multi-tenancy.md#authentication-servers).',
  ),
  {
    ...rule(
      'berth.dev/gateway',
      ['Service'],
      'any text',
      'The Gateway or Entrance that a Service of the ingress proxy belongs to.',
    ),
    setBy: 'controller',
  },
  {
    ...rule(
      'berth.dev/needs-port-grant',
      [...balancers, 'ListenerSet'],
      'any text',
      'Its author lacked the [grant for ports 80 and 443](../operations/multi-tenancy.md#ports-80-and-443), and cannot remove this annotation.',
    ),
    setBy: 'controller',
  },
  {
    ...state(
      'berth.dev/earlier-target-ports',
      ['Service'],
      'The [ports that earlier revisions keep](networking.md#changed-target-ports).',
    ),
    kept: 'unless-named',
  },
  rule(
    'berth.dev/target-ports',
    ['Service', 'NetworkPolicy'],
    'a JSON object of port names and lists of numbers',
    "The [container ports of a stack's revisions](stack-updates.md#port-changes), by the pod label `berth.dev/port-index`.",
  ),
  rule(
    'berth.dev/address-pool',
    balancers,
    'the name of a pool, or `none`',
    'The [pool](load-balancers.md) from which a load balancer gets its address.',
  ),
  ...foreignPoolAnnotations.map((key) =>
    rule(key, balancers, 'the name of a pool', 'Like `berth.dev/address-pool`, if the pool exists.'),
  ),
  ...foreignAddressAnnotations.map((key) =>
    rule(key, balancers, 'an IPv4 address', 'Requests this address, if a pool contains it.'),
  ),
];

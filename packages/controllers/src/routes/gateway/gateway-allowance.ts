import {
  accountedNamespace,
  addressPoolsKey,
  gatewayOfService,
  isIpv4,
  loadBalancerPools,
  loadBalancersQuota,
  parseIpv4,
  parseQuantity,
  poolContains,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import type { Gateway } from '@berth/api/ingress';
import { objectKey, splitKey } from '../../object-key.ts';
import { type Fault, systemNamespace } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';

/** Why the Gateway gets no load balancer: its `spec.addresses`, or the quota of its namespace. */
export function gatewayRefusal(view: StepView, gateway: Stored<Gateway>): Fault | undefined {
  const message = view.result(quotaRefusal, objectKey(gateway));
  return addressFault(view, gateway) ?? (message === undefined ? undefined : { reason: 'NoResources', message });
}

function addressFault(view: StepView, { spec }: Gateway): Fault | undefined {
  const requested = (spec.addresses ?? []).filter(({ type = 'IPAddress', value }) => type !== 'IPAddress' || value);
  if (requested.length === 0) return undefined;
  const { type = 'IPAddress', value = '' } = requested[0] ?? {};
  const isUsable = requested.length === 1 && type === 'IPAddress' && isIpv4(value);
  if (isUsable && view.result(poolsOf).some((pool) => poolContains(pool, parseIpv4(value)))) return undefined;
  const found = requested.map((address) => address.value ?? address.type).join(', ');
  return {
    reason: 'UnsupportedAddress',
    message: `spec.addresses has ${found}, but must be one IPv4 address of a pool in the ConfigMap ${addressPoolsKey}; add it to a pool, or remove spec.addresses`,
  };
}

function poolsOf(view: StepView) {
  return loadBalancerPools(view.of(resources.configMaps).get(addressPoolsKey));
}

/** A Gateway keeps the Service that it has. Quota admission decides between two that ask at the same time. */
function quotaRefusal(view: StepView, gateway: string): string | undefined {
  const { namespace = '' } = splitKey(gateway);
  for (const { metadata, spec } of view.of(resources.resourceQuotas).list(namespace)) {
    const hard = spec?.hard?.[loadBalancersQuota];
    if (hard === undefined) continue;
    const balancers = view.result(balancersOf, namespace);
    if (balancers.some((service) => gatewayOfService(service) === gateway)) return undefined;
    if (parseQuantity(`${balancers.length + 1}`).nanos > parseQuantity(hard).nanos)
      return `a Gateway needs a load balancer, but the quota ${metadata.name} limits ${loadBalancersQuota} to ${hard}, and ${balancers.length} are in use; ask an administrator to raise it, or attach the routes to a shared Gateway`;
  }
  return undefined;
}

function balancersOf(view: StepView, namespace: string): readonly Stored<Service>[] {
  return [...new Set([namespace, systemNamespace])]
    .flatMap((each) => view.of(resources.services).list(each))
    .filter((service) => service.spec.type === 'LoadBalancer' && accountedNamespace(service) === namespace);
}

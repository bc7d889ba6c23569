import {
  type Amounts,
  accountedNamespace,
  addQuantities,
  formatQuantity,
  isInScope,
  isMeasuredIn,
  type Kind,
  loadBalancersQuota,
  parseQuantity,
  type Quantity,
  quotaUsage,
  type ResourceQuota,
  resources,
  type Stored,
  storedKinds,
} from '@berth/api';
import { type AnyObject, type Controller, everyKind, type ObjectKey, type Plan, type View } from './controller.ts';
import { objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';
import { statusWrites } from './status-write.ts';

const { resourceQuotas } = resources;

/** Recalculates the usage of each ResourceQuota. Additions were already counted when they were written. */
export const resourceQuotaController: Controller = {
  name: 'resource-quota',
  watches: [{ resource: everyKind, whileAny: [resourceQuotas.resource], keys: affectedQuotas }],
  // Each change of the usage causes a recount of the namespace.
  throttleFactor: 100,
  reconcile(view, key): Plan {
    const quota = view.of(resourceQuotas).get(key);
    if (quota === undefined || isDeleting(quota)) return { writes: [] };
    const hard = quota.spec?.hard ?? {};
    const amounts = totalUsage(view, quota);
    // As in Kubernetes, a count of a kind that is not served has no usage, which shows a misspelled name.
    const isCounted = (name: string): boolean =>
      !name.startsWith('count/') || view.kinds().some((kind) => isMeasuredIn(kind, name));
    const used = Object.fromEntries(
      Object.keys(hard)
        .filter(isCounted)
        .map((name) => {
          const amount = amounts.get(name);
          return [name, amount === undefined ? '0' : formatQuantity(amount)];
        }),
    );
    return { writes: statusWrites(resourceQuotas, quota, { hard, used }) };
  },
};

function affectedQuotas(object: AnyObject, view: View, resource: string, other?: AnyObject): readonly ObjectKey[] {
  const namespace = accountedNamespace(object);
  const quotas = namespace === '' ? [] : view.of(resourceQuotas).list(namespace);
  const kind = quotas.length === 0 ? undefined : view.kinds().find((each) => each.resource === resource);
  if (kind === undefined || resource === resourceQuotas.resource) return quotas.map(objectKey);
  const isAffected = ({ spec = {} }: ResourceQuota): boolean => {
    const share = (each: AnyObject | undefined, name: string): string | undefined => {
      const counts = each !== undefined && accountedNamespace(each) === namespace && isInScope(spec, kind, each);
      const amount = counts ? usageOf(kind, each).get(name) : undefined;
      return amount === undefined ? undefined : formatQuantity(amount);
    };
    return Object.keys(spec.hard ?? {}).some(
      (name) => isMeasuredIn(kind, name) && share(object, name) !== share(other, name),
    );
  };
  return quotas.filter(isAffected).map(objectKey);
}

/** Cached objects are immutable, and each new object causes a recount of all of them. */
const usages = new WeakMap<AnyObject, Amounts>();

function usageOf(kind: Kind, object: AnyObject): Amounts {
  const known = usages.get(object);
  if (known !== undefined) return known;
  const usage = quotaUsage(kind, object);
  usages.set(object, usage);
  return usage;
}

/**
 * Sums the usage of the limited resources. Accumulates in place, because every creation or deletion recounts all
 * objects.
 */
function totalUsage(view: View, { metadata, spec = {} }: Stored<ResourceQuota>): Amounts {
  const names = Object.keys(spec.hard ?? {});
  const held = new Map<string, Quantity>();
  if (names.includes(loadBalancersQuota)) held.set(loadBalancersQuota, gatewayBalancers(view, metadata.namespace));
  for (const kind of storedKinds(view.kinds())) {
    if (!kind.namespaced || !names.some((name) => isMeasuredIn(kind, name))) continue;
    for (const object of view.of(kind).list(metadata.namespace)) {
      if (!isInScope(spec, kind, object) || accountedNamespace(object) !== metadata.namespace) continue;
      const usage = usageOf(kind, object);
      for (const name of names) {
        const amount = usage.get(name);
        const before = held.get(name);
        if (amount !== undefined) held.set(name, before === undefined ? amount : addQuantities(before, amount));
      }
    }
  }
  return held;
}

/** The Services that `kube-system` has for the Gateways of another namespace. */
function gatewayBalancers(view: View, namespace: string | undefined): Quantity {
  const services = namespace === 'kube-system' ? [] : view.of(resources.services).list('kube-system');
  const own = services.filter((each) => each.spec.type === 'LoadBalancer' && accountedNamespace(each) === namespace);
  return parseQuantity(`${own.length}`);
}

import {
  type Amounts,
  type ApiObject,
  accountedNamespace,
  addQuantities,
  compareQuantities,
  encodeObject,
  forbidden,
  formatQuantity,
  gatewayOfService,
  isInScope,
  isMeasuredIn,
  type Kind,
  loadBalancersQuota,
  type Pod,
  type PodSpec,
  parseQuantity,
  type Quantity,
  quotaUsage,
  type ResourceQuota,
  resources,
  type Stored,
  sumOfAmounts,
} from '@berth/api';
import { KeyedMutex } from '@berth/world';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';
import type { StateReader } from '../transaction/state-reader.ts';
import type { AdmissionRequest, AdmissionStep } from './admission-step.ts';
import { type ExpectedQuota, forgetChains, PendingQuotaUsage } from './pending-quota-usage.ts';

const { resourceQuotas: quotaKind } = resources;

/** Resources whose updates can increase usage or move an object into a quota's scope. */
const growing: ReadonlySet<string> = new Set(['persistentvolumeclaims', 'pods', 'services']);
/** If a quota limits one of these resources, every container must specify it. */
const mustBeSpecified = /^((requests|limits)\.)?(cpu|memory)$/;

/**
 * Adds the usage of a write to the namespace's quotas in the same transaction, so concurrent writes cannot exceed a
 * quota. The quota controller recounts usage after deletions.
 */
export function resourceQuotas(): AdmissionStep {
  const locks = new KeyedMutex();
  const pending = new PendingQuotaUsage();
  return {
    name: 'resource-quotas',
    appliesTo: ({ namespaced, resource }, operation) =>
      operation === 'delete'
        ? resource === quotaKind.resource
        : namespaced &&
          resource !== 'events' &&
          (operation === 'create' || operation === 'resize' || (operation === 'update' && growing.has(resource))),
    async admit(draft, request) {
      const { before, additionalOps, kind, name, operation } = request;
      if (operation === 'delete') return;
      if (operation === 'update' && kind.resource === 'pods' && hasDeadline(draft) === hasDeadline(before)) return;
      const namespace = gatewayOfService(draft) === undefined ? (name.namespace ?? '') : accountedNamespace(draft);
      const range = storageRange(quotaKind, namespace);
      if ((await additionalOps.reader.keys(range)).length === 0) return;
      // Serialize the writes: concurrent ones would only conflict on the quota object.
      const end = await locks.next(namespace);
      additionalOps.whenSettled(end);
      // Pending writes may still fail, so the final attempt waits for them before it can deny this one.
      if (additionalOps.reader.isNewest) await pending.settled(namespace);
      else additionalOps.whenSent(end);
      const { kvs } = await additionalOps.reader.range(range);
      const chain = pending.of(namespace);
      const changed = new Map<string, ExpectedQuota>();
      for (const kv of kvs) {
        const { key } = kv;
        const ahead = chain?.quotas.get(key);
        const present = ahead?.quota ?? decodeStored<ResourceQuota>(kv);
        const used = await usedWith(present, draft, before, request);
        if (used === undefined) continue;
        const quota = { ...present, status: { hard: present.spec?.hard ?? {}, used } };
        if (ahead === undefined) additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });
        else additionalOps.addCondition({ key, target: 'version', is: '=', version: ahead.version });
        changed.set(key, { quota, version: (ahead ?? kv).version + 1 });
        if (key !== storageKey(kind, name))
          additionalOps.addOperations({ kind: 'put', key, value: encodeObject(quotaKind, quota) });
      }
      if (changed.size > 0) pending.add(namespace, chain, changed, additionalOps);
    },
    release: ({ metadata: { namespace = '' } }, additionalOps) => additionalOps.addOperations(forgetChains(namespace)),
  };
}

/** The only field that an update can change and that affects a pod's quota scopes. */
function hasDeadline(pod: ApiObject | undefined): boolean {
  return (pod as Pod | undefined)?.spec.activeDeadlineSeconds !== undefined;
}

/**
 * The quota's `status.used` after the write; undefined if the write does not affect it. Throws if the quota is
 * exceeded.
 */
async function usedWith(
  quota: Stored<ResourceQuota>,
  draft: ApiObject,
  before: ApiObject | undefined,
  { additionalOps, context, kind, name }: AdmissionRequest,
): Promise<Readonly<Record<string, string>> | undefined> {
  const { spec = {}, status } = quota;
  if (!isInScope(spec, kind, draft)) return undefined;
  // The Service of a Gateway is in another namespace, and counts only as a load balancer.
  const hard = Object.entries(spec.hard ?? {}).filter(([resource]) =>
    quota.metadata.namespace === name.namespace ? isMeasuredIn(kind, resource) : resource === loadBalancersQuota,
  );
  const reject = (why: string) => forbidden({ group: kind.group, resource: kind.plural }, name.name, why);
  const open = kind.resource === 'pods' ? unspecifiedResources(draft, hard) : [];
  if (open.length > 0) throw reject(`failed quota: ${quota.metadata.name}: must specify ${open.join('; ')}`);

  const wanted = quotaUsage(kind, draft);
  const held = before !== undefined && isInScope(spec, kind, before) ? quotaUsage(kind, before) : undefined;
  const grown = hard.flatMap(([resource, most]) => {
    const more = difference(wanted.get(resource), held?.get(resource));
    return more.nanos > 0n ? [{ resource, more, most: parseQuantity(most) }] : [];
  });
  if (grown.length === 0) return undefined;
  const isCounted = grown.every(({ resource }) => status?.used?.[resource] !== undefined);
  const counted = isCounted ? undefined : await count(quota, kind, additionalOps.reader);
  const released = [(context.dryRun && context.replaces) || []]
    .flat()
    .filter((object) => isInScope(spec, kind, object))
    .reduce<Amounts>((sum, object) => sumOfAmounts(sum, quotaUsage(kind, object)), new Map());
  const steps = grown.map(({ more, most, resource }) => {
    const known = status?.used?.[resource];
    const total = known === undefined ? (counted?.get(resource) ?? parseQuantity('0')) : parseQuantity(known);
    const used = difference(total, released.get(resource));
    return { resource, more, most, used, next: addQuantities(used, more) };
  });
  const over = steps.filter(({ most, next }) => compareQuantities(next, most) > 0);
  if (over.length > 0) {
    const formatted = (part: 'more' | 'most' | 'used'): string =>
      over
        .map((step) => `${step.resource}=${formatQuantity(step[part])}`)
        .sort()
        .join(',');
    throw reject(
      `exceeded quota: ${quota.metadata.name}, requested: ${formatted('more')}, used: ${formatted('used')}, limited: ${formatted('most')}`,
    );
  }
  return {
    ...status?.used,
    ...Object.fromEntries(steps.map(({ next, resource }) => [resource, formatQuantity(next)])),
  };
}

/** Returns e.g. `limits.cpu for: web,log` for each required resource that a container does not specify. */
function unspecifiedResources(draft: ApiObject, hard: readonly (readonly [string, string])[]): readonly string[] {
  const {
    containers = [],
    initContainers = [],
    resources: whole,
  } = (draft as ApiObject & { spec: Partial<PodSpec> }).spec;
  return hard
    .map(([resource]) => resource)
    .filter((resource) => mustBeSpecified.test(resource))
    .sort()
    .flatMap((resource) => {
      const part = resource.startsWith('limits.') ? 'limits' : 'requests';
      const name = resource.replace(/^.*\./, '');
      if (whole?.[part]?.[name] !== undefined) return [];
      const silent = [...containers, ...initContainers].filter((one) => one.resources?.[part]?.[name] === undefined);
      return silent.length === 0 ? [] : [`${resource} for: ${silent.map((one) => one.name).join(',')}`];
    });
}

/** Counts usage for a quota that the controller has not processed yet, so that it applies immediately. */
async function count(
  { metadata, spec = {} }: Stored<ResourceQuota>,
  kind: Kind,
  reader: StateReader,
): Promise<Amounts> {
  const { kvs } = await reader.range(storageRange(kind, metadata.namespace));
  return kvs
    .map((kv) => decodeStored(kv))
    .filter((object) => isInScope(spec, kind, object))
    .reduce<Amounts>((sum, object) => sumOfAmounts(sum, quotaUsage(kind, object)), new Map());
}

function difference(wanted: Quantity | undefined, held: Quantity | undefined): Quantity {
  return { nanos: (wanted?.nanos ?? 0n) - (held?.nanos ?? 0n), style: wanted?.style ?? 'decimal' };
}

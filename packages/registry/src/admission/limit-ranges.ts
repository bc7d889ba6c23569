import {
  type Amounts,
  type Container,
  compareQuantities,
  deepEqual,
  forbidden,
  formatQuantity,
  type LimitRange,
  type LimitRangeItem,
  type PersistentVolumeClaim,
  type PodSpec,
  parsedAmounts,
  podAmounts,
  qosClass,
  resources,
} from '@berth/api';
import type { StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { storageRange } from '../stored/resource-key.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { AdmissionRequest, AdmissionStep } from './admission-step.ts';

const { limitRanges: limitRangeKind, persistentVolumeClaims, pods } = resources;

/** Records which defaults were applied. */
const annotation = 'kubernetes.io/limit-ranger';

/** Applies the default requests and limits of the namespace's LimitRanges, and enforces their minimums and maximums. */
export const limitRanges: AdmissionStep = {
  name: 'limit-ranges',
  admitsTemplate: true,
  appliesTo: ({ resource }, operation) =>
    operation === 'resize' ||
    (operation === 'create' && resource === pods.resource) ||
    ((operation === 'create' || operation === 'update') && resource === persistentVolumeClaims.resource),
  async complete(draft, request) {
    if (request.kind.resource !== pods.resource || request.operation === 'resize') return;
    const items = (await itemsFor(request)).filter(({ type }) => type === 'Container');
    if (items.length > 0) fillResources(draft, items);
  },
  async admit(draft, request) {
    // A claim that is older than the limits can still be bound, labelled and deleted.
    if (request.operation === 'update' && deepEqual(askedBy(draft), askedBy(request.before))) return;
    const items = await itemsFor(request);
    const errors = request.kind.resource === pods.resource ? podErrors(draft, items) : claimErrors(draft, items);
    if (errors.length === 0) return;
    const { group, plural } = request.kind;
    const [error = ''] = errors;
    throw forbidden(
      { group, resource: plural },
      request.name.name,
      errors.length === 1 ? error : `[${errors.join(', ')}]`,
    );
  },
};

async function itemsFor({ additionalOps, name }: AdmissionRequest): Promise<readonly LimitRangeItem[]> {
  const { kvs } = await additionalOps.reader.range(storageRange(limitRangeKind, name.namespace));
  return kvs.flatMap((kv) => decodeStored<LimitRange>(kv).spec?.limits ?? []);
}

function fillResources(draft: ObjectDraft, items: readonly LimitRangeItem[]): void {
  // Not validated yet: a pod may still lack its containers, and containers their names.
  const spec = (draft['spec'] ?? {}) as Partial<PodSpec>;
  const limits = Object.assign({}, ...items.map((item) => item.default)) as Record<string, string>;
  const requests = Object.assign({}, ...items.map((item) => item.defaultRequest)) as Record<string, string>;
  const notes: string[] = [];
  const filled = (type: string, container: Container): Container => {
    const given = container.resources ?? {};
    const note = (part: 'limits' | 'requests', defaults: Readonly<Record<string, string>>): void => {
      const names = Object.keys(defaults).filter((name) => given[part]?.[name] === undefined);
      if (names.length > 0) notes.push(`${names.sort().join(', ')} ${part.slice(0, -1)} for ${type} ${container.name}`);
    };
    note('requests', requests);
    note('limits', limits);
    return {
      ...container,
      resources: { ...given, limits: { ...limits, ...given.limits }, requests: { ...requests, ...given.requests } },
    };
  };
  const initContainers = spec.initContainers?.map((container) => filled('init container', container));
  const containers = spec.containers?.map((container) => filled('container', container));
  if (containers === undefined || notes.length === 0) return;
  const complete = { ...spec, ...(initContainers === undefined ? {} : { initContainers }), containers };
  draft['spec'] = complete;
  draft['status'] = { ...(draft['status'] as object), qosClass: qosClass(complete) };
  const text = `LimitRanger plugin set: ${notes.join('; ')}`;
  draft.metadata = { ...draft.metadata, annotations: { ...draft.metadata.annotations, [annotation]: text } };
}

function podErrors(draft: ObjectDraft, items: readonly LimitRangeItem[]): readonly string[] {
  const spec = draft['spec'] as PodSpec;
  const containers = [...(spec.initContainers ?? []), ...spec.containers];
  return items.flatMap((item) => {
    if (item.type === 'Pod') return errorsOf(item, podAmounts(spec, 'requests'), podAmounts(spec, 'limits'));
    if (item.type !== 'Container') return [];
    return containers.flatMap(({ resources: given }) =>
      errorsOf(item, parsedAmounts(given?.requests), parsedAmounts(given?.limits)),
    );
  });
}

function askedBy(claim: ObjectDraft | StoredObject | undefined): Readonly<Record<string, string>> | undefined {
  return (claim?.['spec'] as PersistentVolumeClaim['spec'])?.resources?.requests;
}

function claimErrors(draft: ObjectDraft, items: readonly LimitRangeItem[]): readonly string[] {
  const requests = parsedAmounts(askedBy(draft));
  return items
    .filter(({ type }) => type === 'PersistentVolumeClaim')
    .flatMap((item) => [...minimumErrors(item, requests, new Map()), ...beyond(item, 'request', requests)]);
}

function errorsOf(item: LimitRangeItem, requests: Amounts, limits: Amounts): readonly string[] {
  return [
    ...minimumErrors(item, requests, limits),
    ...maximumErrors(item, requests, limits),
    ...ratioErrors(item, requests, limits),
  ];
}

function minimumErrors({ min, type }: LimitRangeItem, requests: Amounts, limits: Amounts): readonly string[] {
  return [...parsedAmounts(min)].flatMap(([name, least]) => {
    const rule = `minimum ${name} usage per ${type} is ${formatQuantity(least)}`;
    const [request, limit] = [requests.get(name), limits.get(name)];
    if (request === undefined) return [`${rule}.  No request is specified`];
    if (compareQuantities(request, least) < 0) return [`${rule}, but request is ${formatQuantity(request)}`];
    if (limit !== undefined && compareQuantities(limit, least) < 0)
      return [`${rule}, but limit is ${formatQuantity(limit)}`];
    return [];
  });
}

function maximumErrors(item: LimitRangeItem, requests: Amounts, limits: Amounts): readonly string[] {
  const errors = beyond(item, 'limit', limits);
  return errors.length > 0 ? errors : beyond({ ...item, max: onlyOf(item.max, requests) }, 'request', requests);
}

function beyond({ max, type }: LimitRangeItem, what: 'limit' | 'request', amounts: Amounts): readonly string[] {
  return [...parsedAmounts(max)].flatMap(([name, most]) => {
    const rule = `maximum ${name} usage per ${type} is ${formatQuantity(most)}`;
    const amount = amounts.get(name);
    if (amount === undefined) return [`${rule}.  No ${what} is specified`];
    return compareQuantities(amount, most) > 0 ? [`${rule}, but ${what} is ${formatQuantity(amount)}`] : [];
  });
}

function onlyOf(bounds: Readonly<Record<string, string>> = {}, amounts: Amounts): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(bounds).filter(([name]) => amounts.has(name)));
}

/** Enforces `maxLimitRequestRatio`: a limit far above the request can starve other containers on the node. */
function ratioErrors(
  { maxLimitRequestRatio, type }: LimitRangeItem,
  requests: Amounts,
  limits: Amounts,
): readonly string[] {
  return [...parsedAmounts(maxLimitRequestRatio)].flatMap(([name, most]) => {
    const rule = `${name} max limit to request ratio per ${type} is ${formatQuantity(most)}`;
    const [request, limit] = [requests.get(name)?.nanos ?? 0n, limits.get(name)?.nanos ?? 0n];
    if (request === 0n) return [`${rule}, but no request is specified or request is 0`];
    if (limit === 0n) return [`${rule}, but no limit is specified or limit is 0`];
    const ratio = Number(limit) / Number(request);
    return ratio > Number(most.nanos) / 1e9 ? [`${rule}, but provided ratio is ${ratio.toFixed(6)}`] : [];
  });
}

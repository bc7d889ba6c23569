import { type Kind, notFound, resourceVersionTooLarge, type ApiObject, kinds as builtInKinds } from '@berth/api';
import { type Consistency, type Store, StoreError } from '@berth/store';
import { type ObjectName, type StoredBytes, Written } from './contract/stored-object.ts';
import { storageKey } from './stored/resource-key.ts';
import type { World } from '@berth/world';
import { Admission } from './admission/admission.ts';
import type { AdmissionStep } from './admission/admission-step.ts';
import { annotationAdmission, appArmorAnnotations, type MayOverride } from './admission/annotations.ts';
import { claimGrowth, defaultStorageClass } from './admission/claim-classes.ts';
import { customResourceLifecycle } from './admission/custom-resource-lifecycle.ts';
import type { DynamicAdmission } from './admission/dynamic-admission.ts';
import { defaultIngressClass } from './admission/ingress-classes.ts';
import { limitRanges } from './admission/limit-ranges.ts';
import { namespaceLifecycle } from './admission/namespace-lifecycle.ts';
import { type NetworkRanges, nodeAddressBlocks, serviceAddresses } from './admission/network-allocation.ts';
import { newNodeTaint } from './admission/new-nodes.ts';
import { pinnedImages } from './admission/pinned-images.ts';
import { podPriority, podServiceAccount, priorityClasses } from './admission/pod-defaults.ts';
import { podDependencyGate } from './admission/pod-dependency-gate.ts';
import { podSecurity, podSecurityLabels } from './admission/pod-security.ts';
import { resourceQuotas } from './admission/resource-quotas.ts';
import { runtimeClasses } from './admission/runtime-classes.ts';
import { serviceEndpoints } from './admission/service-endpoints.ts';
import { openPast } from './history/past.ts';
import { KindDirectory } from './contract/kind-directory.ts';
import { listObjects } from './read/list-objects.ts';
import type { ObjectPage } from './contract/list.ts';
import type { Outcome, Registry } from './contract/registry.ts';
import { type Doing, toApiError } from './stored/store-failure.ts';
import { storage } from './versions/sent-object.ts';
import { showAll, showOne } from './versions/shown-objects.ts';
import { applyToObject } from './write/apply-object.ts';
import { bindPod } from './write/bind-pod.ts';
import { changeObject } from './write/change-object.ts';
import { createObject } from './write/create-object.ts';
import { deleteCollection } from './write/delete-collection.ts';
import { deleteObject } from './write/delete-object.ts';
import { evictPod } from './write/evict-pod.ts';
import { finalizeNamespace } from './write/finalize-namespace.ts';
import { LargeSteps } from './write/large-steps.ts';
import { applyPatch } from './write/patch-object.ts';
import { confirmRequest } from './write/request-hearing.ts';
import { applyScale, changeScale } from './write/scale-object.ts';
import { Turns } from './transaction/turns.ts';
import type { WriteParts } from './write/write-parts.ts';

export interface RegistryOptions extends NetworkRanges {
  readonly store: Store;
  readonly world: World;
  /** Default: every kind of `@berth/api`. More can be added to `Registry.kinds` later. */
  readonly kinds?: readonly Kind[];
  /** Admission steps that need more than the store, e.g. a check of node capacity. They run after the built-in ones. */
  readonly admission?: readonly AdmissionStep[];
  /** Webhooks and policies. They run after the steps that mutate objects and before those that allocate. */
  readonly dynamicAdmission?: DynamicAdmission;
  /** Who may set annotations that are reserved for administrators. Default: the group `system:masters`. */
  readonly mayOverrideAnnotation?: MayOverride;
}

/** The only implementation of `Registry`. */
export function createRegistry(options: RegistryOptions): Registry {
  const { store, world } = options;
  const admission = new Admission([...builtInSteps(options), ...(options.admission ?? [])]);
  const steps = new LargeSteps(world);
  const { dynamicAdmission } = options;
  const parts: WriteParts = { store, world, admission, dynamicAdmission, steps, turns: new Turns() };
  const kinds = new KindDirectory(options.kinds ?? builtInKinds);
  return {
    kinds,
    steps,
    past: openPast(store, world, kinds),
    read: <T extends ApiObject>(kind: Kind<T>, name: ObjectName, freshness: Consistency) =>
      refusing('read', async () => new Written<T>(await showOne(kind, await readBytes(store, kind, name, freshness)))),
    list: (kind, selection, list, fresh) =>
      refusing('read', async () =>
        shownPage(kind, await listObjects(store, selection, list, fresh, world.clock.wallMs())),
      ),
    create: (kind, namespace, value, context) =>
      refusing('write', async () => shown(kind, await createObject(parts, { kind, namespace, value, context }))),
    replace: (kind, name, part, value, context) =>
      refusing('write', () =>
        shownOutcome(kind, changeObject(parts, { kind, name, part, context, make: () => value })),
      ),
    modify: (kind, name, part, make, context) =>
      refusing('write', () => shownOutcome(kind, changeObject(parts, { kind, name, part, context, make }))),
    apply: (kind, name, part, patch, context) =>
      refusing('write', async () => {
        const { written, isNew } = await applyToObject(parts, kind, name, part, patch, context);
        return { written: await shown(kind, written), isNew };
      }),
    patch: (kind, name, part, patch, context) => {
      const make = (current: object): unknown => applyPatch(kind.message, patch, current);
      const change = { kind, name, part, context: { ...context, isPatched: true }, make } as const;
      return refusing('write', () => shownOutcome(kind, changeObject(parts, change)));
    },
    delete: (kind, name, request, context) =>
      refusing('write', () => shownOutcome(kind, deleteObject(parts, storage(kind), name, request, context))),
    deleteAll: (kind, selection, list, request, context) =>
      refusing('write', async () =>
        shownPage(kind, await deleteCollection(parts, storage(kind), selection, list, request, context)),
      ),
    scale: (kind, name, make, context) => refusing('write', () => changeScale(parts, kind, name, make, context)),
    applyScale: (kind, name, patch, context) => refusing('write', () => applyScale(parts, kind, name, patch, context)),
    bind: (binding, context) => refusing('write', () => bindPod(parts, binding, context)),
    evict: (name, eviction, context) => refusing('write', () => evictPod(parts, name, eviction, context)),
    confirmConnection: (request, context) =>
      refusing('write', () => confirmRequest(parts, { ...request, operation: 'CONNECT', context })),
    finalizeNamespace: (name, value, context) =>
      refusing('write', () => finalizeNamespace(parts, name, value, context)),
  };
}

/** Converts a written object to the requested version. */
async function shown<T extends ApiObject>(kind: Kind<T>, written: Written<T>): Promise<Written<T>> {
  return kind.conversion === undefined ? written : new Written(await showOne(kind, written));
}

async function shownOutcome<T extends ApiObject>(kind: Kind<T>, outcome: Promise<Outcome<T>>): Promise<Outcome<T>> {
  const { kind: end, written } = await outcome;
  return { kind: end, written: await shown(kind, written) };
}

async function shownPage(kind: Kind, page: ObjectPage): Promise<ObjectPage> {
  return kind.conversion === undefined ? page : { ...page, items: await showAll(kind, page.items) };
}

/** Turns every error, including those of the store, into an `ApiError`. */
async function refusing<R>(doing: Doing, run: () => Promise<R>): Promise<R> {
  try {
    return await run();
  } catch (error) {
    throw toApiError(error, doing);
  }
}

/** The order follows Kubernetes: mutating steps first, then validating steps, and quota last. */
function builtInSteps(options: RegistryOptions): readonly AdmissionStep[] {
  return [
    namespaceLifecycle,
    customResourceLifecycle,
    podPriority,
    priorityClasses,
    podServiceAccount,
    podDependencyGate,
    pinnedImages,
    appArmorAnnotations,
    runtimeClasses,
    defaultStorageClass,
    defaultIngressClass,
    claimGrowth,
    limitRanges,
    newNodeTaint,
    nodeAddressBlocks(options, options.world),
    serviceAddresses(options),
    serviceEndpoints,
    podSecurityLabels,
    podSecurity,
    annotationAdmission(options.mayOverrideAnnotation),
    resourceQuotas(),
  ];
}

/** Reads the stored bytes of one object. */
export async function readBytes(
  store: Store,
  kind: Kind,
  name: ObjectName,
  consistency: Consistency,
): Promise<StoredBytes> {
  try {
    const { kvs } = await store.range({ from: storageKey(kind, name), consistency });
    const [kv] = kvs;
    if (kv === undefined) throw notFound({ group: kind.group, resource: kind.plural }, name.name);
    return kv;
  } catch (error) {
    const early = error instanceof StoreError && error.code === 'not-yet' && consistency.kind === 'atLeast';
    if (early) throw resourceVersionTooLarge(String(consistency.revision), String(store.status().revision));
    throw error;
  }
}

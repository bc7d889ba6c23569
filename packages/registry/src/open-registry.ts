import { type ApiObject, kinds as builtInKinds, type Kind, notFound, resourceVersionTooLarge } from '@berth/api';
import { type Consistency, type Store, StoreError } from '@berth/store';
import { KeyedMutex, type World } from '@berth/world';
import { Admission } from './admission/admission.ts';
import type { AdmissionStep } from './admission/admission-step.ts';
import { annotationAdmission, appArmorAnnotations, type MayOverride } from './admission/annotations.ts';
import { backupScheduleLimit } from './admission/backup-schedule-limit.ts';
import { claimExpansion, defaultStorageClass } from './admission/claim-classes.ts';
import { configRetention } from './admission/config-retention.ts';
import { customResourceLifecycle } from './admission/custom-resource-lifecycle.ts';
import type { DynamicAdmission } from './admission/dynamic-admission.ts';
import { defaultIngressClass } from './admission/ingress-classes.ts';
import { limitRanges } from './admission/limit-ranges.ts';
import { namespaceLifecycle } from './admission/namespace-lifecycle.ts';
import { sealedContents, sealMarks } from './admission/namespace-seal.ts';
import { type NetworkRanges, nodePodCidrs, serviceAddresses, staticAddresses } from './admission/network-allocation.ts';
import { newNodeTaint } from './admission/new-nodes.ts';
import { pinnedImages } from './admission/pinned-images.ts';
import { podPriority, podServiceAccount, priorityClasses } from './admission/pod-defaults.ts';
import { podDependencyGate } from './admission/pod-dependency-gate.ts';
import { podSecurity, podSecurityLabels } from './admission/pod-security.ts';
import { portRetention } from './admission/port-retention.ts';
import { resourceQuotas } from './admission/resource-quotas.ts';
import { runtimeClasses } from './admission/runtime-classes.ts';
import { serviceEndpoints } from './admission/service-endpoints.ts';
import { claimsOfCopies } from './admission/stack-copies.ts';
import type { ObjectCache } from './cache/object-cache.ts';
import { KindDirectory } from './contract/kind-directory.ts';
import type { ObjectPage } from './contract/list.ts';
import type { Outcome, Registry } from './contract/registry.ts';
import { type ObjectName, type StoredBytes, Written } from './contract/stored-object.ts';
import { openHistory } from './history/object-history.ts';
import { labelledPage } from './read/labelled-page.ts';
import { listObjects } from './read/list-objects.ts';
import { storageKey } from './stored/resource-key.ts';
import { type StoreOperation, toApiError } from './stored/store-errors.ts';
import { convertAll, convertOne } from './versions/convert-objects.ts';
import { storage } from './versions/request-object.ts';
import { applyToObject } from './write/apply-object.ts';
import { bindPod } from './write/bind-pod.ts';
import { admitRequest } from './write/body-admission.ts';
import { changeObject } from './write/change-object.ts';
import { createObject } from './write/create-object.ts';
import { deleteCollection } from './write/delete-collection.ts';
import { deleteObject } from './write/delete-object.ts';
import { evictPod } from './write/evict-pod.ts';
import { finalizeNamespace } from './write/finalize-namespace.ts';
import { LargeObjectScheduler } from './write/large-object-scheduler.ts';
import { applyPatch } from './write/patch-object.ts';
import { applyScale, changeScale } from './write/scale-object.ts';
import type { WriteDependencies } from './write/write-dependencies.ts';
import { WriteWindow } from './write/write-window.ts';

export interface RegistryOptions extends NetworkRanges {
  readonly store: Store;
  readonly world: World;
  /** Its label index answers lists by label. Without it, they scan the namespace. */
  readonly cache?: ObjectCache;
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
  const { cache, store, world } = options;
  const window = new WriteWindow();
  const admission = new Admission([...builtInSteps(options), ...(options.admission ?? [])]);
  const steps = new LargeObjectScheduler(world);
  const { dynamicAdmission } = options;
  const dependencies: WriteDependencies = {
    store,
    world,
    admission,
    dynamicAdmission,
    steps,
    window,
    locks: new KeyedMutex(),
  };
  const kinds = new KindDirectory(options.kinds ?? builtInKinds);
  return {
    kinds,
    steps,
    isCongested: () => window.isFull,
    history: openHistory(store, world, kinds),
    read: <T extends ApiObject>(kind: Kind<T>, name: ObjectName, freshness: Consistency) =>
      withApiErrors(
        'read',
        async () => new Written<T>(await convertOne(kind, await readBytes(store, kind, name, freshness))),
      ),
    list: (kind, selection, list, fresh) =>
      withApiErrors('read', async () => {
        const indexed = cache && (await labelledPage({ cache, store }, kind, selection, list, fresh));
        return convertPage(kind, indexed ?? (await listObjects(store, selection, list, fresh, world.clock.wallMs())));
      }),
    create: (kind, namespace, value, context) =>
      withApiErrors('write', () => {
        const created = createObject(dependencies, { kind, namespace, value, context });
        return kind.conversion === undefined ? created : created.then((written) => converted(kind, written));
      }),
    replace: (kind, name, part, value, context) =>
      withApiErrors('write', () =>
        convertOutcome(kind, changeObject(dependencies, { kind, name, part, context, make: () => value })),
      ),
    modify: (kind, name, part, make, context) =>
      withApiErrors('write', () =>
        convertOutcome(kind, changeObject(dependencies, { kind, name, part, context, make })),
      ),
    apply: (kind, name, part, patch, context) =>
      withApiErrors('write', async () => {
        const { written, isNew } = await applyToObject(dependencies, kind, name, part, patch, context);
        return { written: await converted(kind, written), isNew };
      }),
    patch: (kind, name, part, patch, context) => {
      const make = (current: object): unknown => applyPatch(kind.message, patch, current);
      const change = { kind, name, part, context: { isPatched: true, ...context }, make, patch } as const;
      return withApiErrors('write', () => convertOutcome(kind, changeObject(dependencies, change)));
    },
    delete: (kind, name, request, context) =>
      withApiErrors('write', () =>
        convertOutcome(kind, deleteObject(dependencies, storage(kind), name, request, context)),
      ),
    deleteAll: (kind, selection, list, request, context) =>
      withApiErrors('write', async () =>
        convertPage(kind, await deleteCollection(dependencies, storage(kind), selection, list, request, context)),
      ),
    scale: (kind, name, make, context) =>
      withApiErrors('write', () => changeScale(dependencies, kind, name, make, context)),
    applyScale: (kind, name, patch, context) =>
      withApiErrors('write', () => applyScale(dependencies, kind, name, patch, context)),
    bind: (binding, context) => withApiErrors('write', () => bindPod(dependencies, binding, context)),
    evict: (name, eviction, context) => withApiErrors('write', () => evictPod(dependencies, name, eviction, context)),
    admitConnection: (request, context) =>
      withApiErrors('write', () => admitRequest(dependencies, { ...request, operation: 'CONNECT', context })),
    finalizeNamespace: (name, value, context) =>
      withApiErrors('write', () => finalizeNamespace(dependencies, name, value, context)),
  };
}

/** Converts a written object to the requested version. */
async function converted<T extends ApiObject>(kind: Kind<T>, written: Written<T>): Promise<Written<T>> {
  return kind.conversion === undefined ? written : new Written(await convertOne(kind, written));
}

function convertOutcome<T extends ApiObject>(kind: Kind<T>, outcome: Promise<Outcome<T>>): Promise<Outcome<T>> {
  if (kind.conversion === undefined) return outcome;
  return outcome.then(async ({ kind: end, written }) => ({ kind: end, written: await converted(kind, written) }));
}

async function convertPage(kind: Kind, page: ObjectPage): Promise<ObjectPage> {
  return kind.conversion === undefined ? page : { ...page, items: await convertAll(kind, page.items) };
}

/** Turns every error, including those of the store, into an `ApiError`. */
async function withApiErrors<R>(operation: StoreOperation, run: () => Promise<R>): Promise<R> {
  try {
    return await run();
  } catch (error) {
    throw toApiError(error, operation);
  }
}

/** The order follows Kubernetes: mutating steps first, then validating steps, and quota last. */
function builtInSteps(options: RegistryOptions): readonly AdmissionStep[] {
  return [
    namespaceLifecycle,
    sealMarks,
    sealedContents,
    backupScheduleLimit,
    claimsOfCopies,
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
    claimExpansion,
    limitRanges,
    newNodeTaint,
    nodePodCidrs(options, options.world),
    staticAddresses(options),
    serviceAddresses(options),
    serviceEndpoints,
    portRetention,
    configRetention(options.world),
    podSecurityLabels,
    podSecurity,
    annotationAdmission(options.mayOverrideAnnotation),
    resourceQuotas(),
  ];
}

/** Reads the stored bytes of one object. */
async function readBytes(store: Store, kind: Kind, name: ObjectName, consistency: Consistency): Promise<StoredBytes> {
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

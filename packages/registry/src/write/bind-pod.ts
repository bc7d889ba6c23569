import {
  type Binding,
  badRequest,
  bindingMessage,
  conflict,
  formatTime,
  notFound,
  type Pod,
  type PodCondition,
  preconditionFailed,
  resources,
  type Stored,
} from '@berth/api';
import type { PodBinding, WriteContext } from '../contract/registry.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { draftFrom, type ObjectDraft } from '../transaction/object-draft.ts';
import type { BodyKind } from '../versions/body-kind.ts';
import { admittedBody, checkPodName } from './body-admission.ts';
import { guardedWrite, putDecision } from './guarded-write.ts';
import { updateManagedFields } from './managed-fields.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

export const bindingKind: BodyKind<Binding> = { group: '', version: 'v1', kind: 'Binding', message: bindingMessage };

const bindings = { group: '', resource: 'pods/binding' };

/** Binds an unassigned pod to a node, permanently. An admission step checks whether the pod fits. */
export async function bindPod(
  dependencies: WriteDependencies,
  wanted: PodBinding,
  context: WriteContext,
): Promise<void> {
  const { admission, world } = dependencies;
  const kind = resources.pods;
  const { namespace, pod, nodeName } = wanted;
  if (nodeName === '') throw badRequest('target.name: a node name is required');
  const name = { namespace, name: pod };
  const requested = { operation: 'CREATE', kind, subresource: 'binding', name, context } as const;
  const binding = podBindingOf(await admittedBody(dependencies, requested, bindingKind, posted(wanted)), wanted);
  await guardedWrite(dependencies, {
    kind,
    name,
    startFrom: 'stored',
    context,
    async decide(kv, additionalOps) {
      if (kv === undefined) throw notFound(groupResource(kind), pod);
      const before = decodeStored<Pod>(kv);
      checkBindable(binding, before);
      const request = {
        operation: 'bind',
        kind,
        name,
        context,
        before,
        reader: additionalOps.reader,
        additionalOps,
      } as const;
      await admission.permit(request);
      const draft = bound(before, binding, formatTime(world.clock.wallMs()));
      await admission.admit(draft, request);
      if (before.metadata.managedFields !== undefined) recordBinding(dependencies, draft, before, context);
      return putDecision(kind, draft);
    },
  });
}

/** The server writes a binding's fields, whichever scheduler asks for it. */
function recordBinding(
  dependencies: WriteDependencies,
  draft: ObjectDraft,
  before: StoredObject,
  { requester }: WriteContext,
): void {
  const context = { requester, cause: 'scheduler' };
  updateManagedFields(dependencies, resources.pods, draft, before, context);
  const assigned = { ...draft, status: before['status'] } as StoredObject;
  updateManagedFields(dependencies, resources.pods, draft, assigned, context, 'status');
}

/** Converts a Binding that was posted to a pod's `binding` subresource. */
export function podBindingOf(
  { metadata, target }: Binding,
  { namespace, pod }: Pick<PodBinding, 'namespace' | 'pod'>,
): PodBinding {
  const { annotations, name, uid } = metadata ?? {};
  checkPodName('binding', name, pod);
  return {
    namespace,
    pod,
    nodeName: target.name ?? '',
    ...(uid === undefined ? {} : { uid }),
    ...(annotations === undefined ? {} : { annotations }),
  };
}

function posted({ annotations, namespace, nodeName, pod, uid }: PodBinding): Binding {
  const metadata = {
    name: pod,
    namespace,
    ...(uid === undefined ? {} : { uid }),
    ...(annotations === undefined ? {} : { annotations }),
  };
  return { kind: 'Binding', apiVersion: 'v1', metadata, target: { kind: 'Node', name: nodeName } };
}

function checkBindable({ pod: name, uid }: PodBinding, { metadata, spec }: Stored<Pod>): void {
  if (uid !== undefined && uid !== '' && uid !== metadata.uid)
    throw preconditionFailed(bindings, name, 'UID', uid, metadata.uid);
  if (metadata.deletionTimestamp !== undefined)
    throw conflict(bindings, name, `pod ${name} is being deleted, cannot be assigned to a host`);
  if (spec.nodeName !== undefined && spec.nodeName !== '')
    throw conflict(bindings, name, `pod ${name} is already assigned to node "${spec.nodeName}"`);
  if ((spec.schedulingGates?.length ?? 0) > 0)
    throw conflict(bindings, name, `pod ${name} has non-empty .spec.schedulingGates`);
}

function bound(
  before: Stored<Pod> & StoredObject,
  { nodeName, annotations = {} }: PodBinding,
  now: string,
): ObjectDraft {
  const { spec, status: { nominatedNodeName: _, ...status } = {} } = before;
  const draft = draftFrom(before);
  draft['spec'] = { ...spec, nodeName };
  draft['status'] = { ...status, conditions: withScheduled(before, now) };
  if (Object.keys(annotations).length > 0)
    draft.metadata.annotations = { ...draft.metadata.annotations, ...annotations };
  return draft;
}

function withScheduled({ metadata: { generation }, status }: Stored<Pod>, now: string): readonly PodCondition[] {
  const scheduled: PodCondition = {
    type: 'PodScheduled',
    status: 'True',
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    lastTransitionTime: now,
  };
  return [...(status?.conditions ?? []).filter((condition) => condition.type !== scheduled.type), scheduled];
}

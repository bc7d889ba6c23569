import {
  type CustomResourceDefinition,
  type CustomResourceDefinitionCondition,
  type CustomResourceDefinitionStatus,
  cleanupFinalizer,
  formatTime,
  resources,
  type Stored,
} from '@berth/api';
import { findCondition, withCondition } from '../conditions.ts';
import { type AnyObject, type Controller, everyKind, type Plan, type ReconcileKey, type View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting, withFinalizers } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { acceptNames } from './accepted-names.ts';

const { customResourceDefinitions } = resources;
type Definition = Stored<CustomResourceDefinition>;

/** Deletions in one plan. */
const batch = 500;

/**
 * Accepts the names of CustomResourceDefinitions, and deletes the custom resources of a definition that is being
 * deleted.
 */
export const crdController: Controller = {
  name: 'custom-definition',
  watches: [
    { resource: customResourceDefinitions.resource, keys: (object, view) => inGroupOf(object, view) },
    {
      resource: everyKind,
      whileAny: [customResourceDefinitions.resource],
      keys: (_object, view, resource) => terminatingDefinition(resource, view),
    },
  ],
  reconcile(view, key, now): Plan {
    const definition = view.of(customResourceDefinitions).get(key);
    if (definition === undefined) return { writes: [] };
    const at = formatTime(now.wallMs);
    if (isDeleting(definition)) return finalize(definition, view, at);
    return { writes: statusWrites(customResourceDefinitions, definition, statusWithNames(definition, view, at)) };
  },
};

/** Another definition in the group may be waiting for a name that this one releases. */
function inGroupOf({ metadata }: AnyObject, view: View): readonly ReconcileKey[] {
  const group = metadata.name.slice(metadata.name.indexOf('.'));
  return view
    .of(customResourceDefinitions)
    .list()
    .map((definition) => definition.metadata.name)
    .filter((name) => name === metadata.name || name.endsWith(group));
}

function terminatingDefinition(resource: string, view: View): readonly ReconcileKey[] {
  const definition = view.of(customResourceDefinitions).get(resource);
  return definition !== undefined && isDeleting(definition) ? [resource] : [];
}

function statusWithNames(definition: Definition, view: View, at: string): CustomResourceDefinitionStatus {
  const others = view
    .of(customResourceDefinitions)
    .list()
    .filter(({ metadata, spec }) => spec.group === definition.spec.group && metadata.uid !== definition.metadata.uid);
  const { acceptedNames, conflict } = acceptNames(definition, others);
  const accepted: CustomResourceDefinitionCondition =
    conflict === undefined
      ? { type: 'NamesAccepted', status: 'True', reason: 'NoConflicts', message: 'no conflicts found' }
      : { type: 'NamesAccepted', status: 'False', ...conflict };
  const known = definition.status?.conditions;
  const wasEstablished = findCondition(known, 'Established')?.status === 'True';
  const established: CustomResourceDefinitionCondition =
    conflict === undefined || wasEstablished
      ? {
          type: 'Established',
          status: 'True',
          reason: 'InitialNamesAccepted',
          message: 'the initial names have been accepted',
        }
      : { type: 'Established', status: 'False', reason: 'NotAccepted', message: 'not all names are accepted' };
  return {
    storedVersions: definition.status?.storedVersions ?? [],
    acceptedNames,
    conditions: [accepted, established].reduce(
      (conditions, next) => withCondition(conditions, { ...next, lastTransitionTime: at }),
      known ?? [],
    ),
  };
}

/** Deletes the custom resources before their definition. Each may have its own finalizers. */
function finalize(definition: Definition, view: View, at: string): Plan {
  const finalizers = definition.metadata.finalizers ?? [];
  if (!finalizers.includes(cleanupFinalizer)) return { writes: [] };
  const resource = definition.metadata.name;
  const left = view.of(resource).list();
  if (left.length === 0) {
    const rest = finalizers.filter((finalizer) => finalizer !== cleanupFinalizer);
    const object = withFinalizers(definition, rest);
    return { writes: [{ kind: 'update', resource: customResourceDefinitions.resource, object }] };
  }
  const { status } = definition;
  const terminating: CustomResourceDefinitionCondition = {
    type: 'Terminating',
    status: 'True',
    lastTransitionTime: at,
    reason: 'InstanceDeletionInProgress',
    message: 'CustomResource deletion is in progress',
  };
  const statusUpdates =
    status === undefined
      ? []
      : statusWrites(customResourceDefinitions, definition, {
          ...status,
          conditions: withCondition(status.conditions, terminating),
        });
  const deletions = left
    .filter((object) => !isDeleting(object))
    .slice(0, batch)
    .map((object) => ({ kind: 'delete', resource, key: objectKey(object), uid: object.metadata.uid }) as const);
  return { writes: [...statusUpdates, ...deletions] };
}

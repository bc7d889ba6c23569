import type { ManagedFieldsEntry, ObjectMeta } from '@berth/api';
import { fieldsOf } from './object-yaml.ts';

/** Further fields of one manager are only counted. */
const fieldsMax = 4;

/**
 * Names the programs that will overwrite a change, or conflict with it. `after` is the metadata from a dry run by
 * `ownManager`; a field that another manager has lost in it is one that the change takes over.
 */
export function overwriteWarnings(before: ObjectMeta, after: ObjectMeta, ownManager: string): readonly string[] {
  const { annotations = {}, labels = {}, managedFields = [], ownerReferences = [] } = before;
  const controller = ownerReferences.find((owner) => owner.controller);
  const release = annotations['meta.helm.sh/release-name'];
  const stack = labels['berth.dev/stack'];
  const syncer = Object.keys(labels).some((key) => key.endsWith('.toolkit.fluxcd.io/name'))
    ? 'Flux'
    : annotations['argocd.argoproj.io/tracking-id'] && 'Argo CD';
  const sources = [
    controller &&
      `The ${controller.kind} ${controller.name} controls this object, and may overwrite or replace it. Edit ${controller.name} instead.`,
    release &&
      `Helm manages this object (release ${release}). The next upgrade overwrites your change, unless you also change the chart's values.`,
    syncer && `${syncer} manages this object, and will revert your change. Change its source instead.`,
    stack && `The next deploy of the stack ${stack} overwrites your change, unless you also change its Compose file.`,
  ].filter((text): text is string => typeof text === 'string' && text !== '');
  const managers = managedFields.flatMap((entry) => {
    const { manager, operation, subresource } = entry;
    const kept = new Set(
      pathsOf(
        after.managedFields?.find(
          (each) => each.manager === manager && each.operation === operation && each.subresource === subresource,
        ),
      ),
    );
    const taken = pathsOf(entry).filter((path) => !kept.has(path) && !path.endsWith('last-applied-configuration'));
    if (manager === ownManager || subresource === 'status' || taken.length === 0) return [];
    const fields =
      taken.slice(0, fieldsMax).join(', ') + (taken.length > fieldsMax ? ` and ${taken.length - fieldsMax} more` : '');
    if (operation === 'Apply')
      return `The field manager ${manager} owns ${fields} through server-side apply. Your change takes ownership, so its next apply fails with a conflict or, if forced, overwrites your change.`;
    const isManifest = manager === 'berth-apply' || manager === 'kubectl-client-side-apply';
    return isManifest && sources.length === 0
      ? `A manifest set ${fields}. Applying that manifest again overwrites your change.`
      : [];
  });
  return [...sources, ...managers];
}

/** The leaves of an entry's field set, such as `spec.containers[web].image`. */
function pathsOf(entry: ManagedFieldsEntry | undefined): readonly string[] {
  const below = (set: unknown, path: string): readonly string[] => {
    const members = Object.entries(fieldsOf(set)).filter(([key]) => key !== '.');
    return members.length === 0 ? [path] : members.flatMap(([key, inner]) => below(inner, path + stepText(key)));
  };
  return below(entry?.fieldsV1, '').flatMap((path) => (path === '' ? [] : path.slice(1)));
}

/** `f:name` is a field, `k:{"name":"web"}` a list item by its keys, and `v:"x"` an item of a set. */
function stepText(key: string): string {
  return key.startsWith('f:') ? `.${key.slice(2)}` : `[${key.slice(2).replaceAll(/"\w+":|["{}]/g, '')}]`;
}

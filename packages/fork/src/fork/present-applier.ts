import { type ApiObject, isOwnEntry, lastApplied, type ObjectMeta } from '@berth/api';
import type { Manifest } from '@berth/scenario';

type Entry = NonNullable<ObjectMeta['managedFields']>[number];

/** Tools add these labels and annotations to the objects of the files. */
const toolKeys =
  /^((meta\.helm\.sh|\w+\.toolkit\.fluxcd\.io|argocd\.argoproj\.io)\/|app\.kubernetes\.io\/(managed-by|instance)$)/;
const sizeOf = ({ fieldsV1 = {} }: Entry): number => JSON.stringify(fieldsV1).length;

/**
 * The field manager that applies an object on the server side, or as Helm does. Undefined if there is none, or if
 * client-side apply has taken over. A manager that adds a few fields to another's object is not its applier.
 */
export function presentApplier(object: ApiObject): Entry | undefined {
  const { annotations = {}, managedFields = [] } = object.metadata;
  const entries = managedFields
    .filter((entry) => !entry.subresource && !isOwnEntry(entry))
    .sort((a, b) => sizeOf(b) - sizeOf(a));
  const isOfHelm = (entry: Entry): boolean =>
    'meta.helm.sh/release-name' in annotations && /helm/i.test(entry.manager ?? '');
  const applier = entries.find((entry) => entry.operation === 'Apply' || isOfHelm(entry));
  // The entry of a creation includes the defaults, so it can be larger than that of a tool that adopts the object.
  if (applier === undefined || 3 * sizeOf(applier) < sizeOf(entries[0] ?? applier)) return undefined;
  const client = entries.find(({ fieldsV1 }) => JSON.stringify(fieldsV1 ?? {}).includes('/last-applied-configuration'));
  const hasClient = client !== undefined && lastApplied(object) !== undefined;
  return hasClient && (client === entries[0] || (client.time ?? '') > (applier.time ?? '')) ? undefined : applier;
}

/**
 * Helm 3 removes what its previous manifest had, which its entry approximates. The entry also has defaults, which
 * return, except for finalizers, and a number of replicas that an autoscaler has changed since.
 */
export function asApplyEntry(entry: Entry): Entry {
  const fieldsV1 = JSON.parse(JSON.stringify(entry.fieldsV1), (key, value) =>
    key === 'f:replicas' || key === 'f:finalizers' ? undefined : value,
  );
  return { ...entry, operation: 'Apply', fieldsV1 };
}

/** The manifest as its tool would send it. */
export function withToolMetadata(manifest: Manifest, present: ApiObject): object {
  const { managedFields: _, ...own }: ObjectMeta = manifest.metadata;
  const completed = (['labels', 'annotations'] as const).flatMap((field) => {
    const added = Object.entries(present.metadata[field] ?? {}).filter(([key]) => toolKeys.test(key));
    return added.length === 0 ? [] : [[field, { ...Object.fromEntries(added), ...own[field] }]];
  });
  return { ...manifest, metadata: { ...own, ...Object.fromEntries(completed) } };
}

import { type ApiObject, type Pod, pinnedRevisionOf, recordedDigests, resources, withPinnedImages } from '@berth/api';
import { decodeStored } from '../contract/stored-object.ts';
import { isStorableName, storageKey } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

/** A new pod of a revision with pinned image digests uses those digests, even if the tags have moved since. */
export const pinnedImages: AdmissionStep = {
  name: 'pinned-images',
  appliesTo: ({ resource }, operation) => resource === resources.pods.resource && operation === 'create',
  async complete(draft, { reader }) {
    const place = pinnedRevisionOf(draft.metadata);
    if (place === undefined) return;
    const [namespace = '', name = ''] = place.key.split('/');
    const kind =
      place.resource === resources.replicaSets.resource ? resources.replicaSets : resources.controllerRevisions;
    const kv = isStorableName(name) ? await reader.get(storageKey(kind, { namespace, name })) : undefined;
    const spec = draft['spec'] as Pod['spec'] | undefined;
    if (kv === undefined || spec?.containers === undefined) return;
    draft['spec'] = withPinnedImages(spec, recordedDigests(decodeStored<ApiObject>(kv).metadata));
  },
};

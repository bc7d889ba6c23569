import { deepEqual, given, type Node, resources } from '@berth/api';
import { architectureOf, type ImageEntry, imageSection, type LoadedImage } from '@berth/api/images';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const { loadedImages, namespaces, nodes } = resources;
const none: ReadonlyMap<string, ImageEntry> = new Map();

/** Sends each node the recorded images of its architecture. A new ID reaches it before any later pod. */
export const imageProvider: OpenSectionProvider = ({ cache }) => ({
  section: imageSection,
  concerns({ after, before, resource }) {
    if (resource === loadedImages.resource)
      return !deepEqual(
        before && entryOf(before as unknown as LoadedImage),
        after && entryOf(after as unknown as LoadedImage),
      );
    if (resource !== nodes.resource || cache.of(loadedImages).list().length === 0) return false;
    return (
      (before && architectureOf(before as unknown as Node)) !== (after && architectureOf(after as unknown as Node))
    );
  },
  isUrgent: () => true,
  build() {
    const byArchitecture = new Map<string | undefined, Map<string, ImageEntry>>();
    for (const image of cache.of(loadedImages).list()) {
      const { architecture, image: name, namespaceUid } = image.spec;
      if (cache.of(namespaces).get(image.metadata.namespace ?? '')?.metadata.uid !== namespaceUid) continue;
      byArchitecture.set(architecture, (byArchitecture.get(architecture) ?? new Map()).set(name, entryOf(image)));
    }
    return (nodeName) => {
      const node = cache.of(nodes).get(nodeName);
      return byArchitecture.get(node && architectureOf(node)) ?? none;
    };
  },
});

function entryOf({ placement: { keptOn, message, state } = {}, spec: { contentId } }: LoadedImage): ImageEntry {
  return given({ contentId, keptOn, message, state });
}

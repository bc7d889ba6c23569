import { deepEqual, given, type Node, resources } from '@berth/api';
import { architectureOf, type ImageEntry, imageSection, type LoadedImage } from '@berth/api/images';
import { stackLabel } from '@berth/api/stack';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const { loadedImages, namespaces, nodes } = resources;
const none: ReadonlyMap<string, ImageEntry> = new Map();

/** Sends each node the recorded images of its architecture. A new ID reaches it before any later pod. */
export const imageProvider: OpenSectionProvider = ({ cache }) => ({
  section: imageSection,
  concerns({ after, before, resource }) {
    if (resource === loadedImages.resource)
      return !deepEqual(
        before && inputsOf(before as unknown as LoadedImage),
        after && inputsOf(after as unknown as LoadedImage),
      );
    if (resource !== nodes.resource || cache.of(loadedImages).list().length === 0) return false;
    return (
      (before && architectureOf(before as unknown as Node)) !== (after && architectureOf(after as unknown as Node))
    );
  },
  isUrgent: () => true,
  build() {
    const byArchitecture = new Map<string | undefined, Map<string, ImageEntry>>();
    const expired = expiredImages(cache.of(loadedImages).list());
    for (const image of cache.of(loadedImages).list()) {
      const { architecture, image: name, namespaceUid } = image.spec;
      if (cache.of(namespaces).get(image.metadata.namespace ?? '')?.metadata.uid !== namespaceUid) continue;
      const entry: ImageEntry = { ...entryOf(image), ...(expired.has(image) && { isExpired: true }) };
      byArchitecture.set(architecture, (byArchitecture.get(architecture) ?? new Map()).set(name, entry));
    }
    return (nodeName) => {
      const node = cache.of(nodes).get(nodeName);
      return byArchitecture.get(node && architectureOf(node)) ?? none;
    };
  },
});

/**
 * The unused images that a deploy has sent before one that its stack uses. A later image may belong to a deploy that has
 * not recorded its release yet. An image that a user has loaded has no stack.
 */
function expiredImages(images: readonly LoadedImage[]): ReadonlySet<LoadedImage> {
  const sent = images.filter((image) => stackOf(image) !== undefined && image.placement?.state !== undefined);
  const isUnused = ({ placement }: LoadedImage): boolean => placement?.state === 'Unused';
  return new Set(
    [...Map.groupBy(sent, stackOf).values()].flatMap((own) => {
      const latestMs = Math.max(...own.map((image) => (isUnused(image) ? 0 : (image.spec.loadedAtMs ?? 0))));
      return own.filter((image) => isUnused(image) && (image.spec.loadedAtMs ?? 0) < latestMs);
    }),
  );
}

function stackOf({ metadata: { labels, namespace } }: LoadedImage): string | undefined {
  return labels?.[stackLabel] && `${namespace}/${labels[stackLabel]}`;
}

function inputsOf(image: LoadedImage): readonly unknown[] {
  return [entryOf(image), stackOf(image), stackOf(image) && image.spec.loadedAtMs];
}

function entryOf({ placement: { keptOn, message, state } = {}, spec: { contentId } }: LoadedImage): ImageEntry {
  return given({ contentId, keptOn, message, state });
}

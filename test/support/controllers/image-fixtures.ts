import type { Node, PodSpec } from '@berth/api';
import { imageRecordKey, type LoadedImage, withImage } from '@berth/api/images';

export const image = 'berth.local/default/web:latest';
export const idOf = (version: number): string => String(version).padStart(64, '0');
export const spec: LoadedImage['spec'] = {
  image,
  architecture: 'amd64',
  contentId: idOf(1),
  namespaceUid: 'now',
  loadedAtMs: 1_000,
};
export const key: string = imageRecordKey(spec);
export const words = (text = ''): string[] => text.split(' ').filter(Boolean);

/** Such as `a1:lost`: the first letter is the zone, and the state is `lost`, `cordoned`, `earlier` or `arm`. */
export function nodeOf(text: string): Node {
  const [name = '', state] = text.split(':');
  const labels = {
    'topology.kubernetes.io/zone': name.slice(0, 1),
    'kubernetes.io/arch': state === 'arm' ? 'arm64' : 'amd64',
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels, annotations: { 'berth.dev/version': '0.6.0' } },
    spec: { unschedulable: state === 'cordoned' },
    status: { conditions: [{ type: 'Ready', status: state === 'lost' ? 'Unknown' : 'True' }] },
  };
}

export function recordOn(held: string, failed = '', more: LoadedImage['copies'] = {}): LoadedImage {
  const copies = { nodes: words(held), failures: words(failed).map((node) => ({ node, message: 'full' })), ...more };
  return { ...withImage(undefined, spec), copies, placement: { state: 'Stored', usedBy: 'Workload' } };
}

export const template: { readonly spec: PodSpec } = {
  spec: { containers: [{ name: 'web', image: 'berth.local/default/web' }] },
};

export const copy = (
  version: number,
  loadedAtMs: number,
  owners: readonly string[] = ['now'],
): { readonly images: readonly object[] } => ({
  images: [{ image, contentId: idOf(version), sizeBytes: 1, loadedAtMs, owners }],
});

import {
  defaultAmong,
  defaultClassAnnotation,
  folderDriver,
  resources,
  type StorageClass,
  type Stored,
} from '@berth/api';
import type { Controller, NewObject, Plan, View, Write } from '../controller.ts';

const { namespaces, storageClasses } = resources;

const className = 'standard';
const systemNamespace = 'kube-system';
/** On the namespace of the system, once the class was made: whoever deletes the class wants it gone. */
const madeAnnotation = 'berth.dev/default-storage-class';

export function defaultClass(view: View): Stored<StorageClass> | undefined {
  return defaultAmong(view.of(storageClasses).list());
}

/** Makes a class for claims that name none, once in the life of a cluster. */
export const defaultClassController: Controller = {
  name: 'default-storage-class',
  watches: [
    {
      resource: namespaces.resource,
      keys: ({ metadata }) => (metadata.name === systemNamespace ? [systemNamespace] : []),
    },
  ],
  reconcile(view, key): Plan {
    const namespace = view.of(namespaces).get(key);
    if (namespace === undefined || namespace.metadata.annotations?.[madeAnnotation] !== undefined)
      return { writes: [] };
    const { metadata } = namespace;
    const annotations = { ...metadata.annotations, [madeAnnotation]: className };
    const note: Write = {
      kind: 'update',
      resource: namespaces.resource,
      object: { ...namespace, metadata: { ...metadata, annotations } },
    };
    if (view.of(storageClasses).get(className) !== undefined) return { writes: [note] };
    const object = folderClass({ isDefault: defaultClass(view) === undefined });
    return { writes: [{ kind: 'create', resource: storageClasses.resource, object }, note] };
  },
};

function folderClass({ isDefault }: { readonly isDefault: boolean }): NewObject & StorageClass {
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: {
      name: className,
      annotations: {
        [defaultClassAnnotation]: String(isDefault),
        'kubernetes.io/description': 'Folders on the node where the first pod of a claim runs; they stay there.',
      },
    },
    provisioner: folderDriver,
    reclaimPolicy: 'Delete',
    volumeBindingMode: 'WaitForFirstConsumer',
    allowVolumeExpansion: true,
  };
}

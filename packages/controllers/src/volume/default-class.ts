import {
  defaultAmong,
  defaultClassAnnotation,
  localVolumeDriver,
  resources,
  type StorageClass,
  type Stored,
} from '@berth/api';
import type { Controller, NewObject, Plan, View, Write } from '../controller.ts';

const { namespaces, storageClasses } = resources;

const className = 'standard';
const systemNamespace = 'kube-system';
/** Set on `kube-system` once the class has been created, so that it is not created again after a user deletes it. */
const createdAnnotation = 'berth.dev/default-storage-class';

export function defaultClass(view: View): Stored<StorageClass> | undefined {
  return defaultAmong(view.of(storageClasses).list());
}

/** Creates the default StorageClass, once in the lifetime of a cluster. */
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
    if (namespace === undefined || namespace.metadata.annotations?.[createdAnnotation] !== undefined)
      return { writes: [] };
    const { metadata } = namespace;
    const annotations = { ...metadata.annotations, [createdAnnotation]: className };
    const mark: Write = {
      kind: 'update',
      resource: namespaces.resource,
      object: { ...namespace, metadata: { ...metadata, annotations } },
    };
    if (view.of(storageClasses).get(className) !== undefined) return { writes: [mark] };
    const object = localStorageClass({ isDefault: defaultClass(view) === undefined });
    return { writes: [{ kind: 'create', resource: storageClasses.resource, object }, mark] };
  },
};

function localStorageClass({ isDefault }: { readonly isDefault: boolean }): NewObject & StorageClass {
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: {
      name: className,
      annotations: {
        [defaultClassAnnotation]: String(isDefault),
        'kubernetes.io/description':
          'Directories on the node where the first pod of a claim runs. The data stays on that node.',
      },
    },
    provisioner: localVolumeDriver,
    reclaimPolicy: 'Delete',
    volumeBindingMode: 'WaitForFirstConsumer',
    allowVolumeExpansion: true,
  };
}

import { type EndpointSlice, type ObjectMeta, resources, type Stored } from '@berth/api';
import type { AnyObject, ObjectKey, View } from '../controller.ts';
import { keyOf, splitKey } from '../object-key.ts';

export const serviceNameLabel = 'kubernetes.io/service-name';
export const headlessLabel = 'service.kubernetes.io/headless';
export const managedByLabel = 'endpointslice.kubernetes.io/managed-by';

export const sliceController = 'endpointslice-controller.k8s.io';
export const mirroringController = 'endpointslicemirroring-controller.k8s.io';

export function managerOf({ metadata }: { readonly metadata: ObjectMeta }): string | undefined {
  return metadata.labels?.[managedByLabel];
}

export function serviceOf({ metadata }: { readonly metadata: ObjectMeta }): string | undefined {
  return metadata.labels?.[serviceNameLabel];
}

/** The key of the slice's Service, if this controller manages the slice. */
export function managedServiceKeys(slice: AnyObject, manager: string): readonly ObjectKey[] {
  const service = serviceOf(slice);
  return service === undefined || managerOf(slice) !== manager ? [] : [keyOf(slice.metadata.namespace, service)];
}

/** The slices that this controller manages for a Service. */
export function managedSlices(view: View, key: ObjectKey, manager: string): readonly Stored<EndpointSlice>[] {
  const { namespace = '', name } = splitKey(key);
  return view.of(resources.endpointSlices).labelled(namespace, { [serviceNameLabel]: name, [managedByLabel]: manager });
}

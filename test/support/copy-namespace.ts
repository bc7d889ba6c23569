import { type CopySource, copyOfAnnotation, type Namespace, sealAnnotation } from '@berth/api';

/** The Namespace `copy-1`, which a StackCopy in `default` owns. */
export function copyNamespaceObject(): Namespace {
  const source: CopySource = { namespace: 'default', namespaceUid: 'default-uid', name: 'shop-1', uid: 'copy-uid' };
  const annotations = { [sealAnnotation]: 'true', [copyOfAnnotation]: JSON.stringify(source) };
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'copy-1', annotations }, spec: {} };
}

import { type PodTemplateSpec, resources } from '@berth/api';
import type { AnyObject, NewObject, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { controllerReference } from '../ownership.ts';

const { resource } = resources.pods;

/** A pod with the labels of the template and `added`, whose name is generated. */
export function newPod(
  owner: AnyObject,
  { metadata = {}, spec }: PodTemplateSpec,
  added: Readonly<Record<string, string>> = {},
): NewObject {
  const { annotations, finalizers, labels } = metadata;
  const own = {
    generateName: `${owner.metadata.name}-`,
    namespace: owner.metadata.namespace ?? '',
    labels: { ...labels, ...added },
    ...(annotations && { annotations }),
    ...(finalizers && { finalizers }),
    ownerReferences: [controllerReference(owner)],
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata: own, ...{ spec } };
}

export function creationOf(object: NewObject, about: AnyObject, message: string): Write {
  return { kind: 'create', resource, object, event: { about, type: 'Normal', reason: 'SuccessfulCreate', message } };
}

export function deletionOf(pod: AnyObject, about: AnyObject, message: string): Write {
  const event = { about, type: 'Normal', reason: 'SuccessfulDelete', message } as const;
  return { kind: 'delete', resource, key: objectKey(pod), uid: pod.metadata.uid, event };
}

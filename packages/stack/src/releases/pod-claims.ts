import { type PodSpec, valuesAtFields } from '@berth/api';

/** The pod specs of the workloads among these objects. */
export function podSpecsOf(objects: readonly object[]): readonly PodSpec[] {
  const fields = ['spec.template.spec', 'spec.jobTemplate.spec.template.spec'];
  return objects.flatMap((object) => fields.flatMap((field) => valuesAtFields(object, field) as readonly PodSpec[]));
}

export function claimsIn({ volumes = [] }: PodSpec): readonly string[] {
  return volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
}

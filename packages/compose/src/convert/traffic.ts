import type { ApiObject, Service } from '@berth/api';
import { type ComposeService, objectName, serviceLabel } from './object-parts.ts';

/** Gives every Service of a Compose service with `x-berth-traffic: near` a preference for the client's zone. */
export function withTrafficDistribution(
  objects: readonly ApiObject[],
  services: readonly ComposeService[],
): readonly ApiObject[] {
  const near = new Set(
    services
      .filter(({ fields }) => fields.oneOf('x-berth-traffic', ['near', 'any']) === 'near')
      .map(({ name }) => objectName(name)),
  );
  return objects.map((object) => {
    if (object.kind !== 'Service' || !near.has(object.metadata.labels?.[serviceLabel] ?? '')) return object;
    return { ...object, spec: { ...(object as Service).spec, trafficDistribution: 'PreferSameZone' } };
  });
}

import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { isIpv4 } from '../../text/ip-address.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import type { Pod } from './pod.ts';
import type { Volume } from './volume.ts';

/** Validation for pods but not for templates, which can contain placeholders and have no name. */
export function checkPod(pod: Pod, errors: FieldErrorList): void {
  for (const field of ['initContainers', 'containers'] as const)
    pod.spec[field]?.forEach(({ image = '' }, index) => {
      if (image !== image.trim())
        errors.invalid(`spec.${field}[${index}].image`, image, 'must not have leading or trailing whitespace');
    });
  const { volumes = [] } = pod.spec;
  if (!volumes.some(({ ephemeral }) => ephemeral !== undefined)) return;
  const claimOf = ({ name }: Volume): string => `${pod.metadata.name}-${name}`;
  const made = new Set(volumes.filter(({ ephemeral }) => ephemeral !== undefined).map(claimOf));
  for (const [index, volume] of volumes.entries()) {
    const used = volume.persistentVolumeClaim?.claimName;
    if (used !== undefined && made.has(used))
      errors.invalid(
        `spec.volumes[${index}].persistentVolumeClaim.claimName`,
        used,
        'must not reference a PVC that gets created for an ephemeral volume',
      );
    const problem = volume.ephemeral === undefined ? undefined : checkDnsSubdomain(claimOf(volume));
    if (problem !== undefined)
      errors.invalid(`spec.volumes[${index}].name`, volume.name, `PVC name "${claimOf(volume)}": ${problem}`);
  }
}

export function checkNewPod({ spec }: Pod, errors: FieldErrorList): void {
  // Ephemeral containers can only be added to existing pods.
  if (spec.ephemeralContainers !== undefined) errors.forbidden('spec.ephemeralContainers', 'cannot be set on create');
  if (spec.nodeName !== undefined && spec.schedulingGates !== undefined)
    errors.forbidden('spec.nodeName', 'cannot be set until all schedulingGates have been cleared');
  // As in Kubernetes, a template may leave it out.
  for (const [index, { image }] of (spec.volumes ?? []).entries())
    if (image !== undefined && (image.reference ?? '') === '')
      errors.required(`spec.volumes[${index}].image.reference`);
}

export function checkPodAddresses({ status = {} }: Pod, _old: Pod, errors: FieldErrorList): void {
  const first = status.hostIPs?.[0]?.ip;
  if (first !== undefined && first !== status.hostIP)
    errors.invalid('status.hostIPs[0].ip', first, 'must be equal to `hostIP`');
  for (const field of ['podIPs', 'hostIPs'] as const) {
    const addresses = status[field] ?? [];
    if (new Set(addresses.map(({ ip }) => isIpv4(ip))).size < addresses.length)
      errors.invalid(`status.${field}`, addresses, 'may specify no more than one IP for each IP family');
  }
}

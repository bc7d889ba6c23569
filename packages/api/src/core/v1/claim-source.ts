import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import type { PersistentVolumeClaimSpec, TypedObjectReference } from './volume-claim.ts';

/** Keeps `dataSource` and `dataSourceRef` in sync: provisioners read the first, volume populators the second. */
export function withBothSources(spec: PersistentVolumeClaimSpec): PersistentVolumeClaimSpec {
  const { dataSource, dataSourceRef } = spec;
  if (dataSourceRef === undefined)
    return dataSource === undefined ? spec : { ...spec, dataSourceRef: { ...dataSource } };
  const { namespace = '', ...local } = dataSourceRef;
  return dataSource === undefined && namespace === '' ? { ...spec, dataSource: local } : spec;
}

/** Before there was `dataSourceRef`, Kubernetes ignored a `dataSource` that is neither a claim nor a snapshot. It still does. */
export function withoutUnknownSource(spec: PersistentVolumeClaimSpec): PersistentVolumeClaimSpec {
  const { dataSource, ...rest } = spec;
  if (dataSource === undefined || spec.dataSourceRef !== undefined) return spec;
  const type = `${dataSource.apiGroup ?? ''}/${dataSource.kind}`;
  return type === '/PersistentVolumeClaim' || type === 'snapshot.storage.k8s.io/VolumeSnapshot' ? spec : rest;
}

export function checkClaimSource(
  { dataSource, dataSourceRef }: PersistentVolumeClaimSpec,
  errors: FieldErrorList,
): void {
  for (const [field, source] of Object.entries({ dataSource, dataSourceRef })) {
    if (source !== undefined && (source.apiGroup ?? '') === '' && source.kind !== 'PersistentVolumeClaim')
      errors.invalid(
        `spec.${field}`,
        source.kind,
        "must be 'PersistentVolumeClaim' when referencing the default apiGroup",
      );
    const group = source?.apiGroup ?? '';
    if (group !== '') errors.invalidIf(`spec.${field}.apiGroup`, group, checkDnsSubdomain(group));
  }
  if (dataSource === undefined || dataSourceRef === undefined) return;
  if ((dataSourceRef.namespace ?? '') !== '')
    errors.invalid('spec', dataSource, 'dataSource may not be specified when dataSourceRef.namespace is specified');
  else if (identityOf(dataSource) !== identityOf(dataSourceRef))
    errors.invalid('spec', dataSource, 'dataSource must match dataSourceRef');
}

function identityOf({ apiGroup = '', kind, name }: TypedObjectReference): string {
  return `${apiGroup}/${kind}/${name}`;
}

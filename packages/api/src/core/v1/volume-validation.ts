import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { given } from '../../schema/field-builder.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { firstAlternative } from '../../schema/one-of.ts';
import { checkRelativePath, checkVolumeFilePath } from '../../text/relative-path.ts';
import { checkClaimSpec } from './claim-validation.ts';
import { checkFieldPath, checkResourceField, volumeFieldPaths } from './downward-fields.ts';
import { checkReference } from './reference-validation.ts';
import type { Volume, VolumeSource } from './volume.ts';
import { certificatePaths } from './volume-certificates.ts';
import type { DownwardAPIVolumeFile, KeyToPath } from './volume-configuration.ts';
import type { VolumeMount } from './volume-mount.ts';
import type { ProjectedVolumeSource, VolumeProjection } from './volume-projected.ts';

/** The sources that Berth supports, in the order in which Kubernetes validates them. */
const sourceOrder = [
  'emptyDir',
  'hostPath',
  'secret',
  'nfs',
  'persistentVolumeClaim',
  'downwardAPI',
  'configMap',
  'projected',
  'csi',
  'ephemeral',
];

export function checkVolume(volume: Volume, errors: FieldErrorList): void {
  checkSource(volume, errors);
  const sources = Object.keys(volume).filter((name) => name !== 'name');
  if (sources.length === 0) errors.required('', 'must specify a volume type');
  if (sources.length < 2) return;
  const ordered = [...new Set([...sourceOrder, ...sources])] as (keyof Volume)[];
  firstAlternative(volume, ordered, 'may not specify more than 1 volume type', errors);
}

export function warnOfVolume(volume: Volume, warnings: WarningList): void {
  const { emptyDir, secret, configMap, downwardAPI, projected } = volume;
  if (emptyDir?.medium !== undefined && emptyDir.medium !== 'Memory')
    warnings.add('emptyDir.medium', `no node supports the medium "${emptyDir.medium}"; expected "Memory" or no value`);
  const sources = projected?.sources ?? [given({ secret, configMap, downwardAPI })];
  if (projected?.sources?.some((source) => Object.keys(source).length === 0) === true)
    warnings.say(`volume "${volume.name}" (Projected) has no sources provided`);
  const paths = new Set<string>();
  // Sorted, a directory comes before the paths below it.
  for (const path of sources.flatMap(projectedPaths).sort()) {
    const names = path.split('/', 32);
    const other = names.map((_, last) => names.slice(0, last + 1).join('/')).find((above) => paths.has(above));
    if (other !== undefined) warnings.say(`volume "${volume.name}": overlapping paths: "${path}" with "${other}"`);
    paths.add(path);
  }
}

function checkSource(source: VolumeSource, errors: FieldErrorList): void {
  const { csi, secret, configMap, downwardAPI, projected, ephemeral } = source;
  if (csi?.nodePublishSecretRef !== undefined)
    checkReference('csi.nodePublishSecretRef', csi.nodePublishSecretRef, errors);
  if (secret !== undefined) {
    if (secret.secretName === undefined || secret.secretName === '') errors.required('secret.secretName');
    errors.within('secret', () => checkItems(secret.items, errors));
  }
  if (configMap !== undefined) {
    checkReference('configMap', configMap, errors);
    errors.within('configMap', () => checkItems(configMap.items, errors));
  }
  if (downwardAPI !== undefined) errors.within('downwardAPI', () => checkDownwardFiles(downwardAPI.items, errors));
  if (projected !== undefined) errors.within('projected', () => checkProjected(projected, errors));
  if (ephemeral === undefined) return;
  const { volumeClaimTemplate } = ephemeral;
  if (volumeClaimTemplate === undefined) errors.required('ephemeral.volumeClaimTemplate');
  else errors.within('ephemeral.volumeClaimTemplate', () => checkClaimSpec(volumeClaimTemplate.spec, errors));
}

function checkItems(items: readonly KeyToPath[] | undefined, errors: FieldErrorList): void {
  items?.forEach(({ path }, index) => {
    checkFilePath(`items[${index}].path`, path, errors);
  });
}

function checkFilePath(field: string, path: string | undefined, errors: FieldErrorList): void {
  const error = path === undefined || path === '' ? undefined : checkVolumeFilePath(path);
  if (error !== undefined) errors.invalid(field, path, error);
}

function checkDownwardFiles(items: readonly DownwardAPIVolumeFile[] | undefined, errors: FieldErrorList): void {
  items?.forEach(({ path, fieldRef, resourceFieldRef }, index) => {
    errors.within('items', () => {
      errors.within(index, () => {
        checkFilePath('path', path, errors);
        if (fieldRef === undefined && resourceFieldRef === undefined) {
          errors.required('', 'one of fieldRef and resourceFieldRef is required');
        }
        if (fieldRef !== undefined && resourceFieldRef !== undefined) {
          errors.discard('resourceFieldRef');
          errors.invalid('', 'resource', 'fieldRef and resourceFieldRef can not be specified simultaneously');
        }
        if (fieldRef !== undefined) checkFieldPath('fieldRef', fieldRef, volumeFieldPaths, errors);
        else if (resourceFieldRef !== undefined) {
          checkResourceField('resourceFieldRef', resourceFieldRef, errors, { containerNeeded: true });
        }
      });
    });
  });
}

function checkProjected({ sources = [] }: ProjectedVolumeSource, errors: FieldErrorList): void {
  const paths = new Set<string>();
  for (const [index, source] of sources.entries()) {
    errors.within(`sources[${index}]`, () => checkProjection(source, errors));
    // Kubernetes only warns when the token has the path of another file.
    const { serviceAccountToken: _, ...files } = source;
    for (const path of projectedPaths(files)) {
      if (paths.has(path)) errors.invalid('', path, 'conflicting duplicate paths');
      paths.add(path);
    }
  }
}

function checkProjection(source: VolumeProjection, errors: FieldErrorList): void {
  const { secret, configMap, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate } = source;
  if (Object.keys(source).length > 1) errors.forbidden('', 'may not specify more than 1 volume type per source');
  for (const [name, projection] of Object.entries({ secret, configMap })) {
    if (projection === undefined) continue;
    checkReference(name, projection, errors);
    errors.within(name, () => checkItems(projection.items, errors));
  }
  if (downwardAPI !== undefined) errors.within('downwardAPI', () => checkDownwardFiles(downwardAPI.items, errors));
  checkFilePath('serviceAccountToken.path', serviceAccountToken?.path, errors);
  checkFilePath('clusterTrustBundle.path', clusterTrustBundle?.path, errors);
  for (const field of ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const)
    checkFilePath(`podCertificate.${field}`, podCertificate?.[field], errors);
}

function projectedPaths(source: VolumeProjection): readonly string[] {
  const { secret, configMap, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate } = source;
  const files = [
    ...(secret?.items ?? []),
    ...(configMap?.items ?? []),
    ...(downwardAPI?.items ?? []),
    serviceAccountToken,
    clusterTrustBundle,
  ];
  const paths = files
    .map((file) => file?.path)
    .filter((path) => path !== undefined && path !== '') as readonly string[];
  return podCertificate === undefined ? paths : [...paths, ...certificatePaths(podCertificate)];
}

export function checkVolumeMount(mount: VolumeMount, errors: FieldErrorList): void {
  const error = mount.subPath === undefined ? undefined : checkRelativePath(mount.subPath);
  if (error !== undefined) errors.invalid('subPath', mount.subPath, error);
  const exprError = mount.subPathExpr === undefined ? undefined : checkRelativePath(mount.subPathExpr);
  if (exprError !== undefined) errors.invalid('subPathExpr', mount.subPathExpr, exprError);
  if (mount.subPath !== undefined && mount.subPathExpr !== undefined) {
    errors.invalid('subPathExpr', mount.subPathExpr, 'subPathExpr and subPath are mutually exclusive');
  }
  if (mount.recursiveReadOnly !== 'Enabled' && mount.recursiveReadOnly !== 'IfPossible') return;
  if (mount.readOnly !== true) errors.forbidden('recursiveReadOnly', 'may only be specified when readOnly is true');
  if ((mount.mountPropagation ?? 'None') !== 'None')
    errors.forbidden('recursiveReadOnly', 'may only be specified when mountPropagation is None or not specified');
}

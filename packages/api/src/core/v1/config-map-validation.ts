import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { ConfigMap } from './config-map.ts';
import { checkDataKeys, checkDataSize } from './data-validation.ts';

export function checkConfigMap({ data, binaryData }: ConfigMap, errors: FieldErrorList): void {
  checkDataKeys('data', data, errors);
  checkDataKeys('binaryData', binaryData, errors);
  for (const key of Object.keys(data ?? {})) {
    if (binaryData !== undefined && Object.hasOwn(binaryData, key)) {
      errors.invalid(`data[${key}]`, key, `duplicate of key present in binaryData`);
    }
  }
  checkDataSize(data, binaryData, errors, '');
}

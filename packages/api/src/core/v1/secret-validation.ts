import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { base64Decode } from '../../schema/base64.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { pemBlocks } from '../../text/pem-blocks.ts';
import { checkDataKeys, checkDataSize } from './data-validation.ts';
import type { Secret } from './secret.ts';

/** The required keys of the Secret types that Kubernetes defines. */
const neededKeys: Readonly<Record<string, readonly string[]>> = {
  'kubernetes.io/dockercfg': ['.dockercfg'],
  'kubernetes.io/dockerconfigjson': ['.dockerconfigjson'],
  'kubernetes.io/ssh-auth': ['ssh-privatekey'],
  'kubernetes.io/tls': ['tls.crt', 'tls.key'],
};
const serviceAccountName = 'kubernetes.io/service-account.name';

export function checkSecret(secret: Secret, errors: FieldErrorList): void {
  const { data, type = '' } = secret;
  checkDataKeys('data', data, errors);
  checkDataSize(undefined, data, errors, 'data');
  for (const key of neededKeys[type] ?? []) {
    if (data?.[key] === undefined || (key === 'ssh-privatekey' && data[key] === '')) errors.required(`data[${key}]`);
  }
  if (type === 'kubernetes.io/dockercfg') checkJson(data, '.dockercfg', errors);
  if (type === 'kubernetes.io/dockerconfigjson') checkJson(data, '.dockerconfigjson', errors);
  if (type === 'kubernetes.io/basic-auth' && data?.['username'] === undefined && data?.['password'] === undefined) {
    errors.required('data[username]');
    errors.required('data[password]');
  }
  if (
    type === 'kubernetes.io/service-account-token' &&
    (secret.metadata.annotations?.[serviceAccountName] ?? '') === ''
  ) {
    errors.required(`metadata.annotations[${serviceAccountName}]`);
  }
}

function checkJson(data: Secret['data'], key: string, errors: FieldErrorList): void {
  const text = data?.[key];
  if (text === undefined) return;
  try {
    JSON.parse(new TextDecoder().decode(base64Decode(text)));
  } catch {
    errors.invalid(`data[${key}]`, '<secret contents redacted>', 'must be JSON');
  }
}

/** Checks only the PEM format of the two values, not whether the key matches the certificate. */
export function warnOfSecret({ type, data = {} }: Secret, warnings: WarningList): void {
  if (type !== 'kubernetes.io/tls') return;
  const holds = (key: string, label: RegExp): boolean =>
    pemBlocks(new TextDecoder().decode(base64Decode(data[key] ?? ''))).some((block) => label.test(block.label));
  if (!holds('tls.crt', /^CERTIFICATE$/)) warnings.say('tls: failed to find any PEM data in certificate input');
  else if (!holds('tls.key', /PRIVATE KEY$/)) warnings.say('tls: failed to find any PEM data in key input');
}

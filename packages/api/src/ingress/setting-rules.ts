import type { ConfigMap } from '../core/v1/config-map.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { pemBlocks } from '../text/pem-blocks.ts';

/** Returns an error of the form "must be …". The value of an absent key is undefined. */
export type ValueRule = (value: string | undefined) => string | undefined;

function emptyOr(expected: string, isValid: (value: string) => boolean): ValueRule {
  return (value) => (!value || isValid(value) ? undefined : `must be ${expected}`);
}

const boolean = emptyOr('true or false', (value) => value === 'true' || value === 'false');

export const acmeSettingRules: Readonly<Record<string, ValueRule>> = {
  acceptTerms: boolean,
  ca: emptyOr('PEM certificates', (value) => pemBlocks(value).some(({ label }) => label === 'CERTIFICATE')),
  directory: emptyOr('an https URL', (value) => URL.parse(value)?.protocol === 'https:'),
  email: emptyOr('one email address', (value) => /^[^\s@,]+@[^\s@,]+$/.test(value)),
  prevalidated: boolean,
};

export function checkSettings(
  rules: Readonly<Record<string, ValueRule>>,
  { data = {} }: ConfigMap,
  errors: FieldErrorList,
): void {
  for (const name of Object.keys(data).filter((each) => !Object.hasOwn(rules, each)))
    errors.invalid('data', name, `is not a setting; expected one of ${Object.keys(rules).join(', ')}`);
  for (const [name, rule] of Object.entries(rules)) {
    const error = rule(data[name]);
    if (error !== undefined) errors.invalid(`data[${name}]`, data[name]?.slice(0, 60) ?? '', error);
  }
}

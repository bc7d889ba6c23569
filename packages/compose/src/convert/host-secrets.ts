// The Compose secrets that `x-berth-host` names. No message has a value of these keys, which may be a password by mistake.

import { YamlError } from '@berth/api';
import { decodeYamlText } from '@berth/api/basics';
import type { Origin } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import { bytesOf } from './contents.ts';
import { type Conversion, isExternal } from './object-parts.ts';

/** A value in the map of `basic_auth` or `certificate`. */
export interface HostSetting {
  readonly text: string;
  readonly at: Origin;
}

/** The values of a map that must have exactly these keys. An empty or missing value is an error. */
export function requiredSettings<Key extends string>(
  long: Fields,
  name: string,
  keys: readonly [Key, Key],
): Readonly<Record<Key, HostSetting>> | undefined {
  const value = long.find(name);
  const expected = `expected a map with ${keys.join(' and ')}`;
  if (value?.kind !== 'map') return long.error(name, `${expected}, got ${value ? `a ${value.kind}` : 'no value'}`);
  const map = new Fields(value, long.problems);
  if (map.names.some((each) => !keys.some((key) => key === each)))
    return long.error(name, `${expected}, got another key`);
  const entries = keys.flatMap((key) => {
    const text = map.text(key) || map.error(key, 'expected a name, got no value');
    return text === undefined ? [] : [[key, { text, at: map.at(key) }] as const];
  });
  return entries.length === keys.length ? (Object.fromEntries(entries) as Record<Key, HostSetting>) : undefined;
}

/** The content of the secret with this name, without a byte order mark. Undefined after an error. */
export function secretText({ at, text: name }: HostSetting, conversion: Conversion): string | undefined {
  const { cryptography, problems, project } = conversion;
  const fail = (message: string): undefined => void problems.error(at, message);
  if (cryptography === undefined) return fail('this needs the command; deploy the file with `berth stack deploy`');
  const secrets = project.top.fields('secrets');
  const member = secrets?.fields(name);
  if (member === undefined)
    return fail(`expected the name of an entry in the top-level secrets (${secrets?.names.join(', ') || 'none'})`);
  if (isExternal(member)) return fail(`secrets.${name} is external; give it a file or an environment variable`);
  const bytes = bytesOf(member, conversion);
  try {
    return bytes && decodeYamlText(bytes);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    return fail(`secrets.${name} has binary data; expected text, and the PEM format for a certificate or key`);
  }
}

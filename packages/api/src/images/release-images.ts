import type { Secret } from '../core/v1/secret.ts';
import { base64Decode } from '../schema/base64.ts';

/** The type of the Secrets that record the releases of a stack. */
export const releaseSecretType = 'berth.dev/release';

/** The images that a rollback to a recorded release needs. Empty for any other Secret. */
export function releaseImages({ data, type }: Secret): readonly string[] {
  if (type !== releaseSecretType) return [];
  return new TextDecoder().decode(base64Decode(data?.['images'] ?? '')).match(/\S+/g) ?? [];
}

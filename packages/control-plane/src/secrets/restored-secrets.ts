import type { KeyValue } from '@berth/store';
import { encryptionKeyId } from './encrypted-value.ts';
import { KeyRing, readKeyRing, writeKeyRing } from './key-ring.ts';
import { secretRange } from './secret-encryption.ts';

/** The ids of keys that the Secrets in a restored state need and that are missing from the data directory. */
export async function missingSecretKeys(
  dataDir: string,
  valuesIn: (range: typeof secretRange) => readonly KeyValue[],
): Promise<readonly string[]> {
  const ring = await KeyRing.open(dataDir);
  const needed = new Set(valuesIn(secretRange).map(({ value }) => encryptionKeyId(value)));
  return [...needed].filter((id) => id !== undefined && ring.key(id) === undefined && !ring.isLost(id)) as string[];
}

/** Declares keys lost. The Secrets that they encrypted are served as empty, and a new key is created. */
export async function giveUpSecretKeys(dataDir: string, ids: readonly string[]): Promise<void> {
  const file = await readKeyRing(dataDir);
  await writeKeyRing(dataDir, { ...file, lost: [...(file.lost ?? []), ...ids] });
}

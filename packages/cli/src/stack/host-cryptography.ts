import { hash } from 'node:crypto';
import type { HostCryptography } from '@berth/compose';
import { readKeyPair, realWorld, shaCrypt } from '@berth/world';

/** For the passwords and certificates of `x-berth-host`. A deploy converts its files several times, and hashes once. */
export function hostCryptography(): HostCryptography {
  const hashes = new Map<string, string>();
  return {
    nowMs: realWorld.clock.wallMs(),
    readKeyPair,
    hashPassword(password, seed) {
      // SHA-crypt, because bcrypt ignores what follows the first 72 bytes.
      const settings = `$6$${hash('sha256', seed).slice(0, 16)}`;
      return hashes.getOrInsertComputed(settings + password, () => shaCrypt(Buffer.from(password), settings));
    },
  };
}

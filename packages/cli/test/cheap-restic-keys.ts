import { createCipheriv, createHash, randomBytes, scryptSync } from 'node:crypto';
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { OpenedTarget } from '../../control-plane/src/backup/opened-target.ts';
import { run } from './backup-fixture.ts';

/**
 * Replaces the key files of a repository with ones for the same passwords that take no time to open. restic makes each
 * of its runs spend half a second on that, and has no option for it. The format is in restic's design document.
 */
export async function useCheapKeys(repository: string, passwords: readonly string[]): Promise<void> {
  const env = { PATH: process.env['PATH'], RESTIC_PASSWORD: passwords[0] };
  const { stdout: masterKey } = await run(
    'restic',
    ['-r', repository, '-q', '--no-cache', '--no-lock', 'cat', 'masterkey'],
    { env },
  );
  const directory = join(repository, 'keys');
  await rm(directory, { recursive: true });
  await mkdir(directory);
  for (const password of passwords) {
    const [salt, nonce, cost] = [randomBytes(64), randomBytes(16), { N: 2, r: 1, p: 1 }];
    const key = scryptSync(password, salt, 64, cost);
    const encrypted = createCipheriv('aes-256-ctr', key.subarray(0, 32), nonce).update(masterKey);
    const pad = createCipheriv('aes-128-ecb', key.subarray(32, 48), null).update(nonce);
    const data = Buffer.concat([nonce, encrypted, poly1305(encrypted, key.subarray(48), pad)]);
    const file = JSON.stringify({
      kdf: 'scrypt',
      ...cost,
      salt: salt.toString('base64'),
      data: data.toString('base64'),
    });
    await writeFile(join(directory, createHash('sha256').update(file).digest('hex')), file);
  }
}

/** Gives a new target with the password `right` cheap keys, and the repositories for the volumes of these namespaces. */
export async function useCheapTarget(target: string, namespaces: readonly string[]): Promise<void> {
  const empty = join(target, 'cluster');
  await useCheapKeys(empty, ['right']);
  for (const namespace of namespaces) await addCheapVolumes(target, namespace, empty);
}

/** `empty` is a repository without snapshots and with the password `right`. Copying it saves `restic init`. */
export async function addCheapVolumes(target: string, namespace: string, empty: string): Promise<void> {
  const access = { url: target, password: 'right', credentials: {} };
  const host = { world: realWorld, temporaryDirectory: target };
  const { password, url } = new OpenedTarget('default', access, host, AbortSignal.abort()).nodeAccess(namespace);
  await cp(empty, url, { recursive: true });
  await useCheapKeys(url, ['right', password]);
}

/** RFC 8439. Node has it only as a part of ChaCha20-Poly1305. */
function poly1305(message: Buffer, key: Buffer, pad: Buffer): Buffer {
  const numberOf = (bytes: Buffer): bigint => BigInt(`0x${Buffer.from(bytes).reverse().toString('hex')}`);
  const factor = numberOf(key) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < message.length; at += 16)
    sum = ((sum + numberOf(Buffer.concat([message.subarray(at, at + 16), Buffer.of(1)]))) * factor) % (2n ** 130n - 5n);
  return Buffer.from(((sum + numberOf(pad)) % 2n ** 128n).toString(16).padStart(32, '0'), 'hex').reverse();
}

import { isUtf8 } from 'node:buffer';
import { hash, timingSafeEqual } from 'node:crypto';
import { parentPort } from 'node:worker_threads';
import { shaCrypt } from '@berth/world';
import md5Module from 'apache-md5';
import { hashSync } from 'bcryptjs';
import { verifyLegacy } from 'unixcrypt';
import type { PasswordQuestion } from './password-queue.ts';

/** The package declares a default export, but exports the function itself. */
const apacheMd5 = md5Module as unknown as typeof md5Module.default;

const port = parentPort;
if (port === null) throw new Error('password-worker.ts must run in a worker thread');

/** The hash of the password with the settings of `known`, which `hashFault` has accepted. */
function hashLike(password: Buffer, known: string): string {
  if (known.startsWith('{SHA}')) return `{SHA}${hash('sha1', password, 'base64')}`;
  if (/^\$(?:apr)?1\$/.test(known)) return apacheMd5(password.toString('latin1'), known);
  if (!known.startsWith('$2')) return shaCrypt(password, known.slice(0, known.lastIndexOf('$')));
  // The library takes text, in which different invalid bytes would become the same character.
  return isUtf8(password) ? hashSync(password.toString(), known.slice(0, 29)) : '';
}

/** Deploys up to 0.5.0 have stored hashes that deviate from SHA-crypt at these lengths. Their releases still have them. */
function matchesLegacyHash(password: Buffer, known: string): boolean {
  const mayDeviate = known.startsWith('$6$') && password.length % 64 === 0 && isUtf8(password);
  return mayDeviate && verifyLegacy(password.toString(), known);
}

port.on('message', ({ hash: known, passwordHex }: PasswordQuestion) => {
  const password = Buffer.from(passwordHex, 'hex');
  const computed = hashLike(password, known);
  const isEqual = computed.length === known.length && timingSafeEqual(Buffer.from(computed), Buffer.from(known));
  port.postMessage(isEqual || matchesLegacyHash(password, known));
});

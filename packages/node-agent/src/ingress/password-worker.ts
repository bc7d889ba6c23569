import { isUtf8 } from 'node:buffer';
import { hash, timingSafeEqual } from 'node:crypto';
import { parentPort } from 'node:worker_threads';
import md5Module from 'apache-md5';
import { hashSync } from 'bcryptjs';
import { encrypt } from 'unixcrypt';
import type { PasswordQuestion } from './password-queue.ts';
import { shaCrypt } from './sha-crypt.ts';

/** The package declares a default export, but exports the function itself. */
const apacheMd5 = md5Module as unknown as typeof md5Module.default;

const port = parentPort;
if (port === null) throw new Error('password-worker.ts must run in a worker thread');

/** The hash of the password with the settings of `known`, which `hashFault` has accepted. */
function hashLike(password: Buffer, known: string): string {
  if (known.startsWith('{SHA}')) return `{SHA}${hash('sha1', password, 'base64')}`;
  if (/^\$(?:apr)?1\$/.test(known)) return apacheMd5(password.toString('latin1'), known);
  if (!known.startsWith('$2')) return shaCrypt(password, settingsOf(known));
  // The library takes text, in which different invalid bytes would become the same character.
  return isUtf8(password) ? hashSync(password.toString(), known.slice(0, 29)) : '';
}

/** A stack's deploy writes the library's hash, because agents up to 0.5.0 accept no other at these lengths. */
function deployedHashLike(password: Buffer, known: string): string {
  const differs = known.startsWith('$6$') && password.length % 64 === 0 && isUtf8(password);
  return differs ? encrypt(password.toString(), settingsOf(known)) : '';
}

function settingsOf(known: string): string {
  return known.slice(0, known.lastIndexOf('$'));
}

port.on('message', ({ hash: known, passwordHex }: PasswordQuestion) => {
  const isKnown = (computed: string): boolean =>
    computed.length === known.length && timingSafeEqual(Buffer.from(computed), Buffer.from(known));
  port.postMessage([hashLike, deployedHashLike].some((each) => isKnown(each(Buffer.from(passwordHex, 'hex'), known))));
});

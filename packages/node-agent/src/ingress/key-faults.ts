import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { ProxyCertificate } from '@berth/api';
import { type ProxyEntries, pemOf } from '@berth/proxy';
import { messageOf } from '@berth/world';

const checked = new WeakMap<ProxyCertificate, string | undefined>();

/** The certificates that are malformed or do not match their keys. HAProxy reports only one of them in each check. */
export function keyFaults(entries: ProxyEntries): ReadonlyMap<string, string> {
  const faults = new Map<string, string>();
  for (const [key, entry] of Object.entries(entries)) {
    if (entry.kind !== 'certificate') continue;
    if (!checked.has(entry)) checked.set(entry, faultOf(entry));
    const fault = checked.get(entry);
    if (fault !== undefined) faults.set(key, fault);
  }
  return faults;
}

function faultOf({ chainPem, keyPem }: ProxyCertificate): string | undefined {
  try {
    const key = createPrivateKey(pemOf(keyPem, '(?:RSA |EC )?PRIVATE KEY'));
    const isPair = new X509Certificate(pemOf(chainPem, 'CERTIFICATE')).checkPrivateKey(key);
    return isPair ? undefined : 'the key does not belong to the certificate';
  } catch (error) {
    return `the certificate or its key cannot be read: ${messageOf(error)}`;
  }
}

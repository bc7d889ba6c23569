// `certificate` in `x-berth-host`.
import { base64Encode, formatTime, type Secret } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { type HostSetting, requiredSettings, secretText } from './host-secrets.ts';
import { type Conversion, metadataOf } from './object-parts.ts';

/** The names of the two secrets. */
export type OwnCertificate = Readonly<Record<'chain' | 'key', HostSetting>>;

export interface HostCertificate {
  readonly certificate: OwnCertificate;
  readonly host: string;
  /** The service to which the Secret belongs. */
  readonly service: string;
}

export function certificateOf(long: Fields): OwnCertificate | undefined {
  if (!long.names.includes('certificate')) return undefined;
  if (long.flag('https') === false)
    return long.error('certificate', 'a certificate needs HTTPS; remove `https: false`');
  return requiredSettings(long, 'certificate', ['chain', 'key']);
}

/** Not the name of the host's automatic certificate, which the stack does not own. */
export function certificateSecretName(host: string): string {
  return `${host.replace('*', 'wildcard')}-certificate`;
}

/** The TLS Secret of a host. Undefined after an error. */
export function certificateSecret(
  { certificate, host, service }: HostCertificate,
  conversion: Conversion,
): Secret | undefined {
  const { chain, key } = certificate;
  const { cryptography, problems } = conversion;
  const [chainPem, keyPem] = [pemOf(chain, 'CERTIFICATE', conversion), pemOf(key, 'PRIVATE KEY', conversion)];
  if (chainPem === undefined || keyPem === undefined || cryptography === undefined) return undefined;
  const fail = (message: string): undefined => void problems.error(chain.at, message);
  // The reader names the keys of a TLS Secret, which the file does not have.
  const described = (text: string): string =>
    `the pair of certificate and key ${text.replaceAll(/tls\.(crt|key)/g, (_all, part) => `secrets.${(part === 'key' ? key : chain).text}`)}`;
  const facts = cryptography.readKeyPair(chainPem, keyPem);
  if (typeof facts === 'string') return fail(described(facts));
  const { defect, names, notAfterMs, notBeforeMs } = facts;
  const title = `the certificate in secrets.${chain.text}`;
  if (!names.has(host) && !names.has(host.replace(/^[^.]+/, '*')))
    return fail(`${title} is for ${[...names].slice(0, 10).join(', ') || 'no host name'}; expected one for ${host}`);
  if (notAfterMs <= cryptography.nowMs) return fail(`${title} expired at ${formatTime(notAfterMs)}; renew it`);
  if (notBeforeMs > cryptography.nowMs)
    return fail(`${title} is not valid before ${formatTime(notBeforeMs)}; deploy it after that time`);
  if (defect !== undefined) problems.warn(chain.at, described(defect));
  const encoded = (text: string): string => base64Encode(new TextEncoder().encode(text));
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: metadataOf(conversion, certificateSecretName(host), { service }),
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': encoded(chainPem), 'tls.key': encoded(keyPem) },
  };
}

/** The blocks of one type in the usual form. A file may have other blocks and text, and may lack line ends between them. */
function pemOf(secret: HostSetting, type: string, conversion: Conversion): string | undefined {
  const text = secretText(secret, conversion);
  if (text === undefined) return undefined;
  const blocks = text
    .split(/(?=-----BEGIN )/)
    .filter((block) => /^-----BEGIN ([A-Z ]+)-----/.exec(block)?.[1]?.endsWith(type))
    .map((block) => /^.*?-----END [A-Z ]+-----/s.exec(block)?.[0] ?? block);
  if (blocks.length === 0)
    conversion.problems.error(
      secret.at,
      `secrets.${secret.text} has no line "-----BEGIN ${type}-----"; expected a PEM file`,
    );
  const lines = blocks.flatMap((block) => block.split(/\r\n?|\n/));
  return lines.map((line) => `${line.trim()}\n`).join('') || undefined;
}

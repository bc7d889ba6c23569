import type { PeerCertificate } from 'node:tls';

const serversGroup = 'system:servers';

/**
 * Returns an error unless the peer's certificate, already verified against the cluster CA, is in the servers' group.
 * The host name is not checked, because all servers are equally trusted and may be reached at any address.
 */
export function checkServerCertificate(certificate: PeerCertificate): Error | undefined {
  const organisation: unknown = certificate.subject?.O;
  const groups = Array.isArray(organisation) ? organisation : [organisation];
  if (groups.includes(serversGroup)) return undefined;
  return new Error(
    `the certificate belongs to ${certificate.subject?.CN ?? 'an unnamed subject'}, not to a server of this cluster`,
  );
}

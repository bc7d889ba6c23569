export const routeCertificatesPath = '/berth/v1/network/certificates';

/** The public facts of the certificate in a Secret that an Ingress or Gateway uses. */
export interface RouteCertificate {
  readonly namespace: string;
  readonly secret: string;
  /** RFC 3339. */
  readonly notAfter: string;
  readonly issuer: string;
}

/** The response of `routeCertificatesPath`. It omits Secrets that are missing or have no valid certificate and key. */
export interface RouteCertificateList {
  readonly items: readonly RouteCertificate[];
  /** Only for the parameter `host`. */
  readonly https?: HttpsOffer;
}

/** Whether visitors get HTTPS for a host without a certificate of its own: in any case, if its route asks for one, or never. */
export type HttpsOffer = 'always' | 'onRequest' | 'never';

/** Browsers send nothing for such a name over a network, and no authority issues a certificate for it. */
export function isLocalHost(host: string): boolean {
  return `.${host}`.endsWith('.localhost');
}

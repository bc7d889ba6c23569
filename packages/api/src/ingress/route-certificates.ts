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
}

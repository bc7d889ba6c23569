import { resources } from '@berth/api';
import { type Gateway, gatewayResources, tlsAcmeAnnotation } from '@berth/api/ingress';
import type { AnyObject } from '../../controller.ts';
import { certManagerCertificates, namespaceOf, type RouteView } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';

export type SecretIssuer = 'ACME' | 'cert-manager';

/** Its definitions outlive `helm uninstall`, so a status cannot claim that it runs. */
export const certManagerAdvice: string = `its issuer is cert-manager, so check its Certificate; if cert-manager was removed, delete the CustomResourceDefinition ${certManagerCertificates} to use ACME`;

function hasCertManager(view: RouteView): boolean {
  return view.of(resources.customResourceDefinitions).get(certManagerCertificates) !== undefined;
}

function namesIssuer({ metadata: { annotations = {} } }: AnyObject): boolean {
  return (annotations['cert-manager.io/cluster-issuer'] ?? annotations['cert-manager.io/issuer']) !== undefined;
}

/** Whether the object asks for ACME. The annotations of cert-manager do so while it is not installed. */
export function requestsCertificates(view: RouteView, object: AnyObject): boolean {
  const wish = object.metadata.annotations?.[tlsAcmeAnnotation];
  return namesIssuer(object) ? !hasCertManager(view) && wish !== 'false' : wish === 'true';
}

/** Decides who writes a TLS Secret in the object's namespace. Undefined if the object leaves that to the user. */
export function secretIssuer(
  view: StepView,
  object: AnyObject,
  secretName: string,
  { isRequested = requestsCertificates(view, object) }: { readonly isRequested?: boolean } = {},
): SecretIssuer | undefined {
  if (hasCertManager(view) && view.result(isManaged, `${namespaceOf(object)}/${secretName}`)) return 'cert-manager';
  return isRequested ? 'ACME' : undefined;
}

/** For callers outside the compiler, which keep no results. */
export function isRenewedByCertManager(view: RouteView, secretKey: string): boolean {
  const [namespace = '', name] = secretKey.split('/');
  return hasCertManager(view) && managedSecrets(view, namespace).has(name);
}

/** A step of its own, so that only a changed issuer recompiles a route. */
function isManaged(view: StepView, secretKey: string): boolean {
  const [namespace = '', name] = secretKey.split('/');
  return view.result(managedSecrets, namespace).has(name);
}

/** The Secrets for which cert-manager has a Certificate, or creates one because of an annotation. */
function managedSecrets(view: RouteView, namespace: string): ReadonlySet<unknown> {
  const certificates: readonly (AnyObject & { readonly spec?: { readonly secretName?: unknown } })[] = view
    .of(certManagerCertificates)
    .list(namespace);
  const ingresses = view.of(resources.ingresses).list(namespace).filter(namesIssuer);
  const references = [gatewayResources.gateways, gatewayResources.listenerSets]
    .flatMap((resource) => view.of(resource).list(namespace).filter(namesIssuer))
    .flatMap((owner) => (owner as AnyObject & Gateway).spec.listeners.flatMap(({ tls }) => tls?.certificateRefs ?? []));
  return new Set([
    ...certificates.map(({ spec }) => spec?.secretName),
    ...ingresses.flatMap(({ spec }) => spec?.tls ?? []).map(({ secretName }) => secretName),
    ...references.filter((each) => (each.namespace ?? namespace) === namespace).map(({ name }) => name),
  ]);
}

import { type BackendTlsPolicy, gatewayResources, type RouteTarget, resources, type Stored } from '@berth/api';
import { isCoreKind } from './gateway-references.ts';
import { type Fault, hasCertificate, namespaceOf, oldestFirst, type RouteView } from './route-inputs.ts';

export interface CompiledPolicy {
  readonly policy: Stored<BackendTlsPolicy>;
  /** Undefined if the policy is invalid. Its Services then receive no requests. */
  readonly tls: RouteTarget['tls'];
  readonly rejection: Fault | undefined;
  readonly unresolved: Fault | undefined;
}

export interface BackendPolicies {
  readonly all: readonly CompiledPolicy[];
  /** The policies for a port of a Service. The first one applies. */
  of(serviceKey: string, portName: string | undefined): readonly CompiledPolicy[];
}

export function backendPolicies(view: RouteView): BackendPolicies {
  const byTarget = new Map<string, CompiledPolicy[]>();
  const all = oldestFirst<BackendTlsPolicy>(view, gatewayResources.backendTlsPolicies).map((policy) => {
    const targets = (policy.spec.targetRefs ?? [])
      .filter((reference) => isCoreKind(reference, 'Service'))
      .map(({ name, sectionName = '*' }) => `${namespaceOf(policy)}/${name} ${sectionName}`);
    const conflict = { reason: 'Conflicted', message: 'an older BackendTLSPolicy has the same target' };
    const own = compilePolicy(view, policy);
    const compiled = targets.every((target) => byTarget.has(target)) ? { ...own, rejection: conflict } : own;
    for (const target of targets) {
      if (!byTarget.has(target)) byTarget.set(target, []);
      byTarget.get(target)?.push(compiled);
    }
    return compiled;
  });
  return {
    all,
    of: (serviceKey, portName) => [portName, '*'].flatMap((port) => byTarget.get(`${serviceKey} ${port ?? ''}`) ?? []),
  };
}

function compilePolicy(view: RouteView, policy: Stored<BackendTlsPolicy>): CompiledPolicy {
  const { caCertificateRefs = [], hostname = '', subjectAltNames = [] } = policy.spec.validation ?? {};
  if (caCertificateRefs.length === 0 || subjectAltNames.length > 0) {
    const message = 'wellKnownCACertificates and subjectAltNames are not supported; use caCertificateRefs and hostname';
    return { policy, tls: undefined, rejection: { reason: 'Invalid', message }, unresolved: undefined };
  }
  const results = caCertificateRefs.map((reference): string | Fault => {
    if (!isCoreKind(reference, 'ConfigMap'))
      return { reason: 'InvalidKind', message: 'caCertificateRefs must name ConfigMaps' };
    const pem = view.of(resources.configMaps).get(`${namespaceOf(policy)}/${reference.name}`)?.data?.['ca.crt'] ?? '';
    const message = `ConfigMap ${reference.name} must exist and have a PEM certificate in ca.crt`;
    return hasCertificate(pem) ? pem : { reason: 'InvalidCACertificateRef', message };
  });
  const caPem = results.filter((result) => typeof result === 'string').join('\n');
  const unresolved = results.find((result) => typeof result === 'object');
  if (caPem !== '') return { policy, tls: { serverName: hostname, caPem }, rejection: undefined, unresolved };
  const rejection = { reason: 'NoValidCACertificate', message: 'no CA certificate is valid' };
  return { policy, tls: undefined, rejection, unresolved };
}

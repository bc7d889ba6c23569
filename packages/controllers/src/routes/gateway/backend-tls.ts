import { type RouteTarget, resources, type Stored } from '@berth/api';
import { type BackendTlsPolicy, gatewayResources } from '@berth/api/ingress';
import { type Fault, hasCertificate, namespaceOf, oldestFirst } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { isCoreKind } from './gateway-references.ts';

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

export function backendPolicies(view: StepView, namespace: string): BackendPolicies {
  const byTarget = new Map<string, CompiledPolicy[]>();
  const all = oldestFirst<BackendTlsPolicy>(view, gatewayResources.backendTlsPolicies, namespace).map((policy) => {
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

function compilePolicy(view: StepView, policy: Stored<BackendTlsPolicy>): CompiledPolicy {
  const { caCertificateRefs = [], hostname = '', subjectAltNames = [] } = policy.spec.validation ?? {};
  if (caCertificateRefs.length === 0 || subjectAltNames.length > 0) {
    const message = 'wellKnownCACertificates and subjectAltNames are not supported; use caCertificateRefs and hostname';
    return { policy, tls: undefined, rejection: { reason: 'Invalid', message }, unresolved: undefined };
  }
  const results = caCertificateRefs.map((reference): string | Fault => {
    if (!isCoreKind(reference, 'ConfigMap'))
      return { reason: 'InvalidKind', message: 'caCertificateRefs must name ConfigMaps' };
    const pem = view.result(caBundle, `${namespaceOf(policy)}/${reference.name}`);
    const message = `ConfigMap ${reference.name} must exist and have a PEM certificate in ca.crt`;
    return pem ?? { reason: 'InvalidCACertificateRef', message };
  });
  // Unlike `join`, concatenation does not copy the bundles for each policy.
  const caPem = results
    .filter((result) => typeof result === 'string')
    .reduce((all, pem) => (all === '' ? pem : `${all}\n${pem}`), '');
  const unresolved = results.find((result) => typeof result === 'object');
  if (caPem !== '') return { policy, tls: { serverName: hostname, caPem }, rejection: undefined, unresolved };
  const rejection = { reason: 'NoValidCACertificate', message: 'no CA certificate is valid' };
  return { policy, tls: undefined, rejection, unresolved };
}

function caBundle(view: StepView, key: string): string | undefined {
  const pem = view.of(resources.configMaps).get(key)?.data?.['ca.crt'] ?? '';
  return hasCertificate(pem) ? pem : undefined;
}

import { type HostPattern, type Ingress, resources, type Stored } from '@berth/api';
import { ingressClassAnnotation } from '@berth/api/ingress';
import { objectKey } from '../../object-key.ts';
import { AnnotationReader } from '../annotations/annotation-reader.ts';
import { nginxPrefix } from '../annotations/annotation-row.ts';
import { everyHost } from '../inputs/host-patterns.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { snippetOf } from './nginx-snippets.ts';

/** The host is `named` in a rule, is `shared` by several Ingresses, or has a path that is a `regex`. */
type HostTrait = 'named' | 'shared' | 'regex' | `guarded ${string}`;

/** In ingress-nginx, some annotations affect all Ingresses of a host. Here, only those of one namespace count. */
export function hostIs(view: StepView, trait: HostTrait, { metadata }: Ingress, host: HostPattern): boolean {
  return view.result(hasTrait, `${metadata.namespace} ${trait} ${host}`);
}

/** Why the host must stay closed: an Ingress of the class restricts all its paths in a way that Berth cannot apply. */
export function hostGuardError(view: StepView, ingress: Stored<Ingress>, host: HostPattern): string | undefined {
  if (!hostIs(view, guardOf(ingress), ingress, host) || view.result(guardsHosts, objectKey(ingress))) return undefined;
  return `another Ingress restricts all paths of host ${host} with auth-tls-secret or server-snippet, which Berth cannot apply; correct that Ingress`;
}

function guardOf({ metadata, spec }: Ingress): HostTrait {
  return `guarded ${spec?.ingressClassName ?? metadata.annotations?.[ingressClassAnnotation]}`;
}

function guardsHosts(view: StepView, key: string): boolean {
  const annotations = view.of(resources.ingresses).get(key)?.metadata.annotations ?? {};
  const [secret, verifies = 'on', text = ''] = ['auth-tls-secret', 'auth-tls-verify-client', 'server-snippet'].map(
    (name) => annotations[nginxPrefix + name],
  );
  if (secret && verifies === 'on') return true;
  if (!/\b(?:deny|internal|auth_|access_by|ssl_verify_client|return\s+4)/.test(text)) return false;
  const read = new AnnotationReader({ [`${nginxPrefix}server-snippet`]: text });
  return snippetOf(read, 'server-snippet').responses.length + read.errors.length > 0;
}

/** A step of its own, so that only a changed answer recompiles an Ingress. */
function hasTrait(view: StepView, key: string): boolean {
  return view.result(traitsOf, key.split(' ')[0]).has(key);
}

function traitsOf(view: StepView, namespace: string): ReadonlySet<string> {
  const traits = new Set<string>();
  const users = new Map<HostPattern, Ingress>();
  for (const ingress of view.of(resources.ingresses).list(namespace)) {
    const [flag = '', target] = ['use-regex', 'rewrite-target'].map((name) =>
      ingress.metadata.annotations?.[nginxPrefix + name]?.trim(),
    );
    const isGuard = view.result(guardsHosts, objectKey(ingress));
    for (const rule of ingress.spec?.rules ?? []) {
      const host = rule.host || everyHost;
      if (/^[1t]/i.test(flag) || (target && rule.http?.paths.some(({ path }) => (path || '/') !== target)))
        traits.add(`${namespace} regex ${host}`);
      if ((users.get(host) ?? ingress) !== ingress) traits.add(`${namespace} shared ${host}`);
      if (isGuard) traits.add(`${namespace} ${guardOf(ingress)} ${host}`);
      traits.add(`${namespace} named ${host}`);
      users.set(host, ingress);
    }
  }
  return traits;
}

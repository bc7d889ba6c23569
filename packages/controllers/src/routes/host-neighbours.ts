import { type HostPattern, type Ingress, resources } from '@berth/api';
import { nginxPrefix } from './annotation-row.ts';
import { everyHost } from './host-patterns.ts';
import type { StepView } from './step-cache.ts';

/** `regex`: an Ingress has regular expressions on the host. `shared`: several Ingresses have rules for it. */
type HostTrait = 'regex' | 'shared';

/** In ingress-nginx, some annotations affect all Ingresses of a host. Here, only those of one namespace count. */
export function hostIs(view: StepView, trait: HostTrait, { metadata }: Ingress, host: HostPattern): boolean {
  return view.result(hasTrait, `${metadata.namespace} ${trait} ${host}`);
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
    for (const rule of ingress.spec?.rules ?? []) {
      const host = rule.host || everyHost;
      if (/^[1t]/i.test(flag) || (target && rule.http?.paths.some(({ path }) => (path || '/') !== target)))
        traits.add(`${namespace} regex ${host}`);
      if ((users.get(host) ?? ingress) !== ingress) traits.add(`${namespace} shared ${host}`);
      users.set(host, ingress);
    }
  }
  return traits;
}

import { deepEqual, replacesCredential } from '@berth/api';
import { middlewareObjectName } from '@berth/api/ingress';
import { isTree, type MiddlewareObjects, middlewareObjects } from './middleware-objects.ts';
import { type Conversion, metadataOf, objectName } from './object-parts.ts';
import { type Definition, listOption, localName } from './traefik-labels.ts';

/** The middlewares that the labels of a stack define. */
export interface StackMiddlewares {
  /** A text says why one cannot be converted. */
  readonly byName: ReadonlyMap<string, MiddlewareObjects | string>;
  /** How an Ingress or a chain refers to the middleware that a label names. */
  reference(name: string): string;
}

export function stackMiddlewares(definitions: readonly Definition[], conversion: Conversion): StackMiddlewares {
  const defined = definitions.filter(({ section }) => section === 'http.middlewares');
  const groups = Map.groupBy(defined, ({ name }) => objectName(name));
  // Stacks that share a namespace may define the same name.
  const reference = (written: string): string => {
    const name = localName(written);
    if (name.includes('@')) return written;
    return defined.some((each) => each.name === name)
      ? `${objectName(name)}.${conversion.stack}@docker`
      : `${name}@docker`;
  };
  // Swarm and Compose put the name of the stack before that of the service.
  const services = [...conversion.project.services.keys()].map(objectName);
  const serviceNamed = (host: string): string | undefined =>
    services.includes(objectName(host))
      ? undefined
      : services.find((name) => ['', '-1'].some((end) => objectName(host) === `${conversion.stack}-${name}${end}`));
  const byName = new Map<string, MiddlewareObjects | string>();
  for (const same of groups.values()) {
    const { at, name, owner } = same[0] as Definition;
    const metadata = metadataOf(conversion, middlewareObjectName(reference(name)), { service: owner.name });
    const [first = '', ...others] = same.map((each) =>
      middlewareObjects(treeOf(each), { metadata, reference, serviceNamed }),
    );
    const result = others.every((other) => deepEqual(other, first))
      ? first
      : 'it has several definitions that differ; rename one';
    if (typeof result === 'string') conversion.problems.warn(at, `the middleware ${name} is not converted: ${result}`);
    const labels = same.flatMap(({ options }) => [...options.values()]).filter((each) => each.at.written !== undefined);
    // The users of a password are in a Secret.
    for (const { at: place, key, value } of labels.filter((each) => !/^basicauth\./i.test(each.key)))
      if (replacesCredential([key, ...(place.variables ?? [])].join(), value, ''))
        conversion.problems.warnOfDanger(
          place,
          `readable-value:${name}`,
          `every reader of the stack would see the value of this label, because a middleware has no secrets`,
        );
    for (const each of same) byName.set(each.name, result);
  }
  return { byName, reference };
}

/** The type and the option may be spelled differently in each label. The name of a header keeps its case. */
function treeOf(definition: Definition): unknown {
  const root: Record<string, unknown> = Object.create(null);
  for (const { key, value } of definition.options.values()) {
    const plain = key.replace(/\[\d+\]$/, '');
    const steps = plain.split('.').map((step, at) => (at < 2 || !/^headers\./i.test(key) ? step.toLowerCase() : step));
    const last = steps.pop() ?? '';
    let parent = root;
    for (const step of steps) {
      if (!isTree(parent[step])) parent[step] = Object.create(null);
      parent = parent[step] as Record<string, unknown>;
    }
    parent[last] ??= plain === key ? value : listOption(definition, plain.toLowerCase());
  }
  return root;
}

/** The hosts and ports of the authentication servers that are named like a Compose service. */
export function authServers({ byName }: StackMiddlewares): readonly { readonly host: string; readonly port: number }[] {
  return [...byName.values()].flatMap((each) => {
    const address = typeof each === 'string' ? '' : (each.middleware.spec.forwardAuth?.address ?? '');
    const [, scheme, host, written] = /^(https?):\/\/([\w.-]+)(?::(\d+))?/.exec(address) ?? [];
    const port = Number(written ?? (scheme === 'https' ? 443 : 80));
    return host === undefined || port < 1 || port > 65_535 ? [] : { host: host.toLowerCase(), port };
  });
}

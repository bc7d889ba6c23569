import {
  type ApiObject,
  deepEqual,
  FieldErrorList,
  fieldErrorText,
  type RouteFilter,
  resources,
  type Stored,
} from '@berth/api';
import {
  checkMiddlewareSpec,
  emptyMiddleware,
  type MiddlewareSpec,
  middlewareObjectName,
  type RouteMiddleware,
} from '@berth/api/ingress';
import { objectKey } from '../../object-key.ts';
import { middlewareResources, namespaceOf, oldestFirst } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import type { MiddlewareScope } from './middleware-context.ts';
import { middlewareFilters } from './middleware-filters.ts';

export interface ResolvedMiddlewares {
  readonly filters: readonly RouteFilter[];
  /** With an error, the route must not be served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** For one route, including the members of chains. A route with more is not served. */
const middlewaresMax = 64;
const charactersPerStep = 100;
const objectProvider = '@kubernetescrd';

type Reference = NonNullable<NonNullable<MiddlewareSpec['chain']>['middlewares']>[number];

/** `names` are `NAME`, `NAME@PROVIDER` or `NAMESPACE-NAME@kubernetescrd`. */
export function resolveMiddlewares(
  view: StepView,
  scope: MiddlewareScope,
  names: readonly string[],
): ResolvedMiddlewares {
  const [errors, warnings] = [new Set<string>(), new Set<string>()];
  const refuse = (message: string): readonly RouteFilter[] => {
    errors.add(message);
    return [];
  };
  let count = 0;
  const resolve = (
    reference: Reference,
    from: MiddlewareScope,
    chains: readonly ApiObject[],
  ): readonly RouteFilter[] => {
    if (reference.name === emptyMiddleware) return [];
    count += 1;
    if (count > middlewaresMax)
      return refuse(`the route has more than ${middlewaresMax} middlewares, including those of chains; remove some`);
    const [object, rival] = findMiddleware(view, from, reference);
    if (object === undefined) return refuse(missingMessage(from, reference));
    const title = `middleware ${objectKey(object)}`;
    if (rival !== undefined)
      return refuse(`${title} and ${objectKey(rival)} define ${reference.name} differently; rename one`);
    if (chains.includes(object)) return refuse(`${title} is a chain that contains itself; remove that reference`);
    const { spec = {} } = object;
    scope.meter.charge({ steps: Math.ceil(JSON.stringify(spec).length / charactersPerStep) });
    const faults = new FieldErrorList();
    checkMiddlewareSpec(spec, faults);
    if (faults.errors[0] !== undefined) return refuse(`${title}: ${fieldErrorText(faults.errors[0])}`);
    // The members of a shared chain are looked up where it is defined, so that a route cannot replace one.
    const own = { ...scope, namespace: namespaceOf(object) };
    if (spec.chain !== undefined)
      return (spec.chain.middlewares ?? []).flatMap((member) => resolve(member, own, [...chains, object]));
    return middlewareFilters(spec, {
      ...own,
      view,
      refuse: (message) => refuse(`${title}: ${message}`),
      warn: (message) => void warnings.add(`${title}: ${message}`),
    });
  };
  const filters = names.flatMap((name) => resolve({ name }, scope, []));
  return { filters, errors: [...errors], warnings: [...warnings] };
}

/** A second result conflicts with the first. */
function findMiddleware(
  view: StepView,
  scope: MiddlewareScope,
  { name, namespace: wanted }: Reference,
): readonly Stored<RouteMiddleware>[] {
  for (const namespace of new Set([scope.namespace, ...scope.shared])) {
    if (wanted && wanted !== namespace && !name.includes('@')) continue;
    scope.meter.charge({ steps: 1 });
    const candidate = objectName(name, namespace);
    if (candidate === undefined) continue;
    for (const resource of middlewareResources) {
      const object = view.of(resource).get(`${namespace}/${candidate}`);
      if (object !== undefined) return [object as Stored<RouteMiddleware>];
    }
    const ofStacks = candidate.endsWith('.docker')
      ? view.result(stackMiddlewares, namespace).get(candidate)
      : undefined;
    if (ofStacks !== undefined) return ofStacks;
  }
  return [];
}

/** A stack names its middlewares `NAME.STACK.docker`. Other stacks find them here as `NAME.docker`. */
function stackMiddlewares(view: StepView, namespace: string): ReadonlyMap<string, readonly Stored<RouteMiddleware>[]> {
  const all = oldestFirst<RouteMiddleware>(view, resources.routeMiddlewares.resource, namespace);
  const groups = Map.groupBy(all, ({ metadata }) => metadata.name.replace(/\.[^.]+(?=\.docker$)/, ''));
  return new Map(
    [...groups].map(([name, same]) => [
      name,
      same.filter(({ spec }, at) => at === 0 || !deepEqual(spec, same[0]?.spec)),
    ]),
  );
}

function objectName(reference: string, namespace: string): string | undefined {
  if (!reference.endsWith(objectProvider)) return middlewareObjectName(reference);
  return reference.startsWith(`${namespace}-`)
    ? reference.slice(namespace.length + 1, -objectProvider.length)
    : undefined;
}

function missingMessage({ namespace, shared }: MiddlewareScope, reference: Reference): string {
  const name = reference.name.slice(0, 320);
  const searched = [...new Set([namespace, ...shared])].join(' or ');
  const wanted = name.endsWith(objectProvider)
    ? 'it'
    : `the ${resources.routeMiddlewares.kind} ${middlewareObjectName(name)}`;
  return `middleware ${name} does not exist in the namespace ${searched}; create ${wanted}, or ask an administrator to add its namespace to spec.middlewareNamespaces of the Entrance`;
}

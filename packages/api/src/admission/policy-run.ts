import { type CelValue, Failure, MapValue } from '../cel/value/cel-value.ts';
import { jsonValue } from '../cel/value/json-value.ts';
import { type AdmissionAttributes, admissionRequest } from './admission-attributes.ts';
import { type Authority, Authorizer, ResourceCheck } from './authorizer.ts';
import type { Compiled, PolicyProgram } from './policy-program.ts';

type Fields = Readonly<Record<string, unknown>>;

/** What all expressions of one policy may cost for one request, and what its conditions may: the limits of Kubernetes. */
const policyCostMax = 10_000_000;
const conditionsCostMax = 2_500_000;

/** What expressions are told. */
export interface Circumstances {
  readonly attributes: AdmissionAttributes;
  /** The namespace around the object; null for objects of the cluster. */
  readonly namespace: Fields | null;
  readonly authority: Authority;
}

/** The values that expressions of one request see. */
export function circumstanceValues({
  attributes,
  authority,
  namespace,
}: Circumstances): Readonly<Record<string, CelValue>> {
  const { name, object, oldObject, resource, subresource } = attributes;
  const about = {
    group: resource.group,
    resource: resource.resource,
    ...(subresource === '' ? {} : { subresource }),
    ...(attributes.namespace === undefined ? {} : { namespace: attributes.namespace }),
    name,
  };
  return {
    object: jsonValue(object),
    oldObject: jsonValue(oldObject),
    request: jsonValue(admissionRequest(attributes)),
    namespaceObject: jsonValue(namespace),
    authorizer: new Authorizer(authority),
    'authorizer.requestResource': new ResourceCheck(authority, about),
  };
}

/** Whether all conditions hold; a fault counts only when none says no. */
export function conditionsHold(
  conditions: readonly Compiled[],
  values: Readonly<Record<string, CelValue>>,
): boolean | Failure {
  let left = conditionsCostMax;
  let failure: Failure | undefined;
  for (const condition of conditions) {
    const { cost, value } = condition instanceof Failure ? { cost: 0, value: condition } : condition.run(values, left);
    if (value === false) return false;
    if (value !== true)
      failure ??= value instanceof Failure ? value : new Failure('a match condition gives no boolean');
    left -= Math.min(left, cost);
  }
  return failure ?? true;
}

/** One policy at work on one request, with one object of settings. */
export class PolicyRun {
  readonly #values: Readonly<Record<string, CelValue>>;
  #left = policyCostMax;

  /** `params` is null where the binding names none, undefined where the policy wants none. */
  constructor(program: PolicyProgram, values: Readonly<Record<string, CelValue>>, params: Fields | null | undefined) {
    const own = { ...values, ...(params === undefined ? {} : { params: jsonValue(params) }) };
    this.#values = { ...own, variables: new LazyVariables(program.variables, (compiled) => this.value(compiled)) };
  }

  get values(): Readonly<Record<string, CelValue>> {
    return this.#values;
  }

  value(compiled: Compiled): CelValue {
    if (compiled instanceof Failure) return compiled;
    if (this.#left <= 0) return new Failure('the policy has run out of cost budget');
    const { cost, value } = compiled.run(this.#values);
    this.#left -= cost;
    return value;
  }
}

/** Variables of a policy, each worked out when it is first asked for. */
class LazyVariables extends MapValue {
  override readonly type = 'kubernetes.variables';
  readonly #compiled: ReadonlyMap<string, Compiled>;
  readonly #run: (compiled: Compiled) => CelValue;
  readonly #values = new Map<string, CelValue>();

  constructor(compiled: ReadonlyMap<string, Compiled>, run: (compiled: Compiled) => CelValue) {
    super();
    this.#compiled = compiled;
    this.#run = run;
  }

  get size(): number {
    return this.#compiled.size;
  }

  get(key: CelValue): CelValue | undefined {
    const compiled = typeof key === 'string' ? this.#compiled.get(key) : undefined;
    if (typeof key !== 'string' || compiled === undefined) return undefined;
    const known = this.#values.get(key);
    const value = known === undefined ? this.#run(compiled) : known;
    this.#values.set(key, value);
    return value;
  }

  keys(): Iterable<CelValue> {
    return this.#compiled.keys();
  }
}

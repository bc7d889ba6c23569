import { type AuthorizeFn, Authorizer, ResourceCheck } from '../admissionregistration/authorizer.ts';
import { type CelValue, Failure, MapValue } from '../cel/value/cel-value.ts';
import { jsonValue } from '../cel/value/json-value.ts';
import { type AdmissionAttributes, admissionRequest } from './admission-attributes.ts';
import type { Compiled, PolicyProgram } from './policy-program.ts';

type Fields = Readonly<Record<string, unknown>>;

/**
 * CEL cost budgets per policy and request, for expressions and for match conditions. They equal those of Kubernetes.
 */
const policyCostMax = 10_000_000;
const conditionsCostMax = 2_500_000;

/** The inputs from which the CEL variables are built. */
export interface ExpressionInputs {
  readonly attributes: AdmissionAttributes;
  /** The object's Namespace; null for cluster-scoped objects. */
  readonly namespace: Fields | null;
  readonly authorize: AuthorizeFn;
}

/** Builds the CEL variables for one request. */
export function expressionValues({
  attributes,
  authorize,
  namespace,
}: ExpressionInputs): Readonly<Record<string, CelValue>> {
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
    authorizer: new Authorizer(authorize),
    'authorizer.requestResource': new ResourceCheck(authorize, about),
  };
}

/** Evaluates match conditions. An evaluation error is returned only if no condition is false. */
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
      failure ??= value instanceof Failure ? value : new Failure('a match condition did not evaluate to a boolean');
    left -= Math.min(left, cost);
  }
  return failure ?? true;
}

/** The evaluation of one policy for one request and one parameter object. */
export class PolicyRun {
  readonly #values: Readonly<Record<string, CelValue>>;
  #left = policyCostMax;

  /** `params` is null if the binding has no `paramRef`, and undefined if the policy has no `paramKind`. */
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

/** The variables of a policy. Each is evaluated on first use. */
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

import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { Int64 } from '../../schema/int64.ts';
import type { DataType } from '../check/data-type.ts';
import type { Program } from '../expression-program.ts';
import { rulePath } from './rule-path.ts';
import { ruleProgram } from './rule-program.ts';
import { type RuleSchema, type ValidationRule, valueSchema } from './rule-schema.ts';
import { expressionName, requestBytesMax, schemaType } from './schema-type.ts';

/** The limit for the estimated worst-case cost of one rule, summed over all values that it applies to. */
const estimatedRuleCostMax = 10_000_000;
/** The same for all rules of a schema. */
const estimatedRulesCostMax = 100_000_000;

/** How many rules are reported when the total is too high. */
const blamedMax = 4;

const reasons: readonly string[] = [
  'FieldValueDuplicate',
  'FieldValueForbidden',
  'FieldValueInvalid',
  'FieldValueRequired',
];

/**
 * Validates the rules (`x-kubernetes-validations`) of a new schema, relative to the current path of `faults`. The
 * schema itself must already be valid.
 */
export function checkRuleDefinitions(schema: RuleSchema, errors: FieldErrorList): void {
  new DefinitionCheck(errors).whole(schema);
}

interface Place {
  readonly schema: RuleSchema;
  /** The type that expressions see, if a parent schema has computed it. */
  readonly data: DataType | undefined;
  readonly isRoot: boolean;
  /** A schema here or above has rules. */
  readonly isRuled: boolean;
  /** How many times the value can occur in an object; undefined if it is unbounded. */
  readonly count: number | undefined;
  /** Inside a list whose items cannot be correlated with their old values. */
  readonly uncorrelated?: true;
}

class DefinitionCheck {
  readonly #errors: FieldErrorList;
  #cost = 0;
  /** The cost of each rule. */
  readonly #costs = new Map<ValidationRule, number>();
  /** If the total is too high, the most expensive rules. */
  #blamed: ReadonlySet<ValidationRule> | undefined;

  constructor(errors: FieldErrorList) {
    this.#errors = errors;
  }

  whole(schema: RuleSchema): void {
    const root: Place = { schema, data: undefined, isRoot: true, isRuled: false, count: 1 };
    this.#visit(root);
    if (this.#cost <= estimatedRulesCostMax) return;
    const costliest = [...this.#costs].filter(([, cost]) => cost >= estimatedRulesCostMax / 100);
    costliest.sort(([, left], [, right]) => right - left);
    this.#blamed = new Set(costliest.slice(0, blamedMax).map(([rule]) => rule));
    this.#visit(root);
    const what = 'x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema';
    this.#errors.forbidden('', costText(what, this.#cost, estimatedRulesCostMax));
  }

  #visit(place: Place): void {
    const { schema } = place;
    const rules = schema['x-kubernetes-validations'] ?? [];
    const isRuled = place.isRuled || rules.length > 0;
    const data = isRuled ? (place.data ?? schemaType(schema, place.isRoot)) : undefined;
    for (const [index, rule] of rules.entries())
      this.#errors.within('x-kubernetes-validations', () =>
        this.#errors.within(index, () => this.#rule(rule, place, data)),
      );
    const inner = (part: RuleSchema, known: DataType | undefined, count: Int64 | undefined): Place => ({
      schema: part,
      data: known,
      isRoot: part['x-kubernetes-embedded-resource'] === true,
      isRuled,
      count: place.count === undefined || count === undefined ? undefined : place.count * Number(count),
      ...(place.uncorrelated === undefined ? {} : { uncorrelated: true }),
    });
    // Beside `additionalProperties: true`, Kubernetes counts each field like the values of a map.
    const fieldCount = schema.type === 'object' && schema.additionalProperties === true ? schema.maxProperties : 1;
    for (const [name, part] of Object.entries(schema.properties ?? {}))
      this.#errors.within('properties', () =>
        this.#errors.within(`[${name}]`, () =>
          this.#visit(inner(part, data?.fields?.get(expressionName(name) ?? '')?.data, fieldCount)),
        ),
      );
    const values = valueSchema(schema);
    if (values !== undefined)
      this.#errors.within('additionalProperties', () =>
        this.#visit(inner(values, data?.element, schema.maxProperties)),
      );
    const { items } = schema;
    if (items === undefined) return;
    const isKeyed = schema['x-kubernetes-list-type'] === 'map';
    const item = inner(items, data?.element, schema.maxItems);
    this.#errors.within('items', () => this.#visit(isKeyed ? item : { ...item, uncorrelated: true }));
  }

  #rule(rule: ValidationRule, place: Place, data: DataType | undefined): void {
    if (this.#blamed !== undefined) {
      if (this.#blamed.has(rule))
        this.#errors.forbidden(
          'rule',
          'contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema',
        );
      return;
    }
    if (this.#isMalformed(rule, place.schema)) return;
    if (data === undefined) {
      this.#errors.invalid(
        'rule',
        rule.rule,
        'the schema does not specify a type for this value, so a rule cannot access it',
      );
      return;
    }
    const { isTransition, message, program } = ruleProgram(rule, place.schema, data);
    if ('error' in program) this.#errors.invalid('rule', rule.rule, program.error);
    else this.#estimate(rule, 'rule', program, data, place.count);
    if (message !== undefined && 'error' in message)
      this.#errors.invalid('messageExpression', rule.messageExpression, message.error);
    else if (message !== undefined) this.#estimate(rule, 'messageExpression', message, data, 1);
    if (isTransition && place.uncorrelated === true)
      this.#errors.invalid('rule', rule.rule, 'oldSelf cannot be used on the uncorrelatable portion of the schema');
    if (!isTransition && !('error' in program) && rule.optionalOldSelf !== undefined)
      this.#errors.invalid('optionalOldSelf', rule.optionalOldSelf, 'may not be set if oldSelf is not used in rule');
  }

  #isMalformed(rule: ValidationRule, schema: RuleSchema): boolean {
    const before = this.#errors.errors.length;
    const { fieldPath, message, messageExpression, reason } = rule;
    const isLong = rule.rule.trim().includes('\n');
    if (rule.rule.trim() === '') this.#errors.required('rule', 'rule is not specified');
    else if (message?.trim() === '') this.#errors.invalid('message', message, 'must be non-empty if specified');
    else if (message?.trim().includes('\n')) this.#errors.invalid('message', message, 'must not contain line breaks');
    else if (isLong && message === undefined)
      this.#errors.required('message', 'message must be specified if rule contains line breaks');
    if (messageExpression !== undefined && messageExpression !== '' && messageExpression.trim() === '')
      this.#errors.required('messageExpression', 'messageExpression must be non-empty if specified');
    if (reason !== undefined && !reasons.includes(reason)) this.#errors.unsupported('reason', reason, reasons);
    if (fieldPath !== undefined && fieldPath !== '' && rulePath(fieldPath, schema) === undefined)
      this.#errors.invalid('fieldPath', fieldPath, 'must be a valid path');
    return this.#errors.errors.length > before;
  }

  #estimate(
    rule: ValidationRule,
    field: 'rule' | 'messageExpression',
    program: Program,
    data: DataType,
    count: number | undefined,
  ): void {
    const times = count ?? Math.floor(requestBytesMax / (data.bytesMin + 1));
    const cost = program.costMax(data) * times;
    this.#cost += cost;
    this.#costs.set(rule, (this.#costs.get(rule) ?? 0) + cost);
    if (cost > estimatedRuleCostMax)
      this.#errors.forbidden(field, costText(`estimated ${field} cost`, cost, estimatedRuleCostMax));
  }
}

function costText(what: string, cost: number, max: number): string {
  const factor = cost / max;
  const formatted = factor > 100 ? 'more than 100x' : `${factor.toFixed(factor < 1.5 ? 6 : 1)}x`;
  return `${what} exceeds budget by factor of ${formatted} (try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)`;
}

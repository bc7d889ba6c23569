import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { DataType } from '../check/data-type.ts';
import { expressionCostMax } from '../expression-program.ts';
import { type CelValue, Failure, Optional } from '../value/cel-value.ts';
import { jsonValue } from '../value/json-value.ts';
import { earlierItems, isUnchanged, typeFields } from './ratcheting.ts';
import { type RuleProgram, ruleProgram } from './rule-program.ts';
import { type RuleSchema, valueSchema } from './rule-schema.ts';
import { expressionName, schemaType } from './schema-type.ts';

/** The cost budget for all rules on one object, as in Kubernetes. */
export const rulesCostMax = 10_000_000;
/** A longer result of `messageExpression` is not used. */
const messageLengthMax: number = 5 * 1024;

/** The rules of a schema and its descendants. */
interface RuleNode {
  readonly schema: RuleSchema;
  readonly data: DataType | undefined;
  readonly rules: readonly RuleProgram[];
  readonly items: RuleNode | undefined;
  readonly values: RuleNode | undefined;
  readonly properties: ReadonlyMap<string, RuleNode>;
  /** Further rules for the same value. */
  readonly all: readonly RuleNode[];
}

export interface RuleOutcome {
  readonly cost: number;
  /** Existing errors in values that the update did not change. They do not reject the update. */
  readonly warnings: readonly string[];
}

/** The rules (`x-kubernetes-validations`) of one schema, compiled once. */
export interface SchemaRules {
  /** Evaluates all rules on a value; `before` is its old value. */
  check(value: unknown, before: unknown, errors: FieldErrorList): RuleOutcome;
}

/** Undefined when there are none. `isRoot`: the schema is that of a whole object with its metadata. */
export function schemaRules(schema: RuleSchema, isRoot: boolean): SchemaRules | undefined {
  const root = ruleNode(schema, schema, schemaType(schema, isRoot));
  return root === undefined
    ? undefined
    : { check: (value, before, errors) => new RuleRun(errors, isRoot ? root : undefined).whole(root, value, before) };
}

/** `rules` is the schema that carries rules, `schema` the one that describes the value: they differ below `allOf`. */
function ruleNode(rules: RuleSchema, schema: RuleSchema, data: DataType | undefined): RuleNode | undefined {
  const own = (rules['x-kubernetes-validations'] ?? []).filter(({ rule }) => rule.trim() !== '');
  const [ruledValues, values] = [valueSchema(rules), valueSchema(schema)];
  const properties = Object.entries(rules.properties ?? {}).flatMap(([name, part]) => {
    const inner = schema.properties?.[name];
    if (inner === undefined) return [];
    const known = data?.fields?.get(expressionName(name) ?? '')?.data;
    const node = ruleNode(part, inner, known ?? schemaType(inner, inner['x-kubernetes-embedded-resource'] === true));
    return node === undefined ? [] : [[name, node] as const];
  });
  const node = {
    schema,
    data,
    rules: data === undefined ? [] : own.map((rule) => ruleProgram(rule, schema, data)),
    items:
      rules.items === undefined || schema.items === undefined
        ? undefined
        : ruleNode(rules.items, schema.items, data?.element),
    values:
      ruledValues === undefined || values === undefined ? undefined : ruleNode(ruledValues, values, data?.element),
    properties: new Map(properties),
    all: (rules.allOf ?? []).flatMap((part) => ruleNode(part, schema, data) ?? []),
  };
  const isEmpty = node.rules.length + node.properties.size + node.all.length === 0;
  return isEmpty && node.items === undefined && node.values === undefined ? undefined : node;
}

/** Lazily determines whether a value is unchanged. */
type UnchangedCheck = () => boolean;

class RuleRun {
  readonly #errors: FieldErrorList;
  /** The root node, if the schema describes a whole object. */
  readonly #top: RuleNode | undefined;
  readonly #warnings: string[] = [];
  /** The remaining cost budget. A negative value stops the evaluation. */
  #left = rulesCostMax;

  constructor(errors: FieldErrorList, top: RuleNode | undefined) {
    this.#top = top;
    this.#errors = errors;
  }

  whole(root: RuleNode, value: unknown, before: unknown): RuleOutcome {
    this.#visit(root, value, before, () => false);
    return { cost: rulesCostMax - this.#left, warnings: this.#warnings };
  }

  /** A value without an old value counts as unchanged if its nearest correlated ancestor is, which `outer` reports. */
  #visit(node: RuleNode, value: unknown, before: unknown, outer: UnchangedCheck): void {
    if (value === undefined || value === null || this.#left < 0) return;
    const isSame = before === undefined ? outer : (): boolean => isUnchanged(node.schema, value, before);
    if (node.rules.length > 0) this.#rules(node, value, before ?? undefined, isSame);
    for (const part of node.all) this.#visit(part, value, before, isSame);
    if (Array.isArray(value)) this.#items(node, value, Array.isArray(before) ? before : [], isSame);
    else if (typeof value === 'object') {
      const old = typeof before === 'object' && before !== null && !Array.isArray(before) ? before : {};
      for (const [name, part] of Object.entries(value)) {
        const inner = node.properties.get(name) ?? node.values;
        if (inner === undefined) continue;
        const was: unknown = Object.hasOwn(old, name) ? (old as Readonly<Record<string, unknown>>)[name] : undefined;
        const step = node.properties.has(name) ? name : `[${name}]`;
        if (node === this.#top && typeFields.includes(name))
          this.#errors.within(step, () => this.#visit(inner, part, undefined, () => false));
        else this.#errors.within(step, () => this.#visit(inner, part, was, isSame));
      }
    }
  }

  /** Only items of keyed lists have old values. */
  #items(
    { items, schema }: RuleNode,
    value: readonly unknown[],
    before: readonly unknown[],
    isSame: UnchangedCheck,
  ): void {
    if (items === undefined) return;
    const earlier = earlierItems(schema, before);
    for (const [index, item] of value.entries())
      this.#errors.within(index, () => this.#visit(items, item, earlier(item), isSame));
  }

  #rules(node: RuleNode, value: unknown, before: unknown, isSame: UnchangedCheck): void {
    const self = jsonValue(value, node.data);
    const oldSelf = before === undefined ? undefined : jsonValue(before, node.data);
    for (const program of node.rules) {
      if (this.#left < 0) return;
      const isOptional = program.rule.optionalOldSelf === true;
      if (program.isTransition && oldSelf === undefined && !isOptional) continue;
      const old = isOptional ? new Optional(oldSelf) : oldSelf;
      this.#rule(program, node, value, old === undefined ? { self } : { self, oldSelf: old }, isSame);
    }
  }

  #rule(
    { isTransition, message, path, program, rule }: RuleProgram,
    { schema }: RuleNode,
    value: unknown,
    variables: Readonly<Record<string, CelValue>>,
    isSame: UnchangedCheck,
  ): void {
    const type = schema.type ?? '';
    if ('error' in program) {
      this.#errors.invalid('', type, `rule compile error: ${program.error}`);
      return;
    }
    const name = (rule.message ?? rule.rule).trim();
    const outcome = program.run(variables);
    if (!this.#spend(outcome.cost, type) || outcome.value === true) return;
    if (outcome.value instanceof Failure) {
      const { message: why } = outcome.value;
      if (outcome.cost > expressionCostMax) {
        this.#errors.invalid(
          '',
          type,
          `'${why}': no further validation rules will be run due to call cost exceeds limit for rule: ${name}`,
        );
        this.#left = -1;
        return;
      }
      const detail = why.startsWith('no such overload')
        ? `'${why}': call arguments did not match a supported operator, function or macro signature for rule: ${name}`
        : `${why} evaluating rule: ${name}`;
      this.#errors.invalid('', type, detail);
      return;
    }
    const made = message === undefined || 'error' in message ? undefined : this.#made(message.run(variables), type);
    const detail = made ?? (rule.message === undefined ? `failed rule: ${name}` : name);
    if (this.#left < 0) return;
    // Ratcheting: an existing error in an unchanged value is only a warning.
    if (!isTransition && isSame()) this.#warnings.push(detail);
    else this.#report(rule.reason, path, value, detail);
  }

  #made(outcome: { readonly value: CelValue; readonly cost: number }, type: string): string | undefined {
    if (!this.#spend(outcome.cost, type)) return undefined;
    const text = typeof outcome.value === 'string' ? outcome.value.trim() : '';
    return text === '' || text.includes('\n') || text.length > messageLengthMax ? undefined : text;
  }

  /** Charges the cost, and returns whether the budget covered it. */
  #spend(cost: number, type: string): boolean {
    if (cost <= this.#left) {
      this.#left -= cost;
      return true;
    }
    const detail = 'validation failed due to running out of cost budget, no further validation rules will be run';
    this.#errors.invalid('', type, detail);
    this.#left = -1;
    return false;
  }

  #report(reason: string | undefined, path: readonly string[], value: unknown, detail: string): void {
    const [last = '', ...outer] = path.toReversed();
    for (const step of outer.toReversed()) this.#errors.enter(step);
    switch (reason) {
      case 'FieldValueForbidden':
        this.#errors.forbidden(last, detail);
        break;
      case 'FieldValueRequired':
        this.#errors.required(last, detail);
        break;
      case 'FieldValueDuplicate':
        this.#errors.duplicate(last, value);
        break;
      default:
        if (typeof value === 'object') this.#errors.unfit(last, detail);
        else this.#errors.invalid(last, value, detail);
    }
    for (const _ of outer) this.#errors.leave();
  }
}

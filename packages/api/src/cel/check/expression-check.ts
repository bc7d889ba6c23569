import type { Overload } from '../functions/declaration.ts';
import { clauseTypes, formatClauses } from '../functions/format-text.ts';
import type { FunctionTable } from '../functions/function-table.ts';
import { specialSignatures } from '../functions/operators.ts';
import type { Call, Expression, Fold, ListItem, Literal, Select } from '../syntax/expression.ts';
import { ExpressionError } from '../syntax/expression-error.ts';
import { qualifiedName } from '../syntax/expression-parser.ts';
import { typeNameOf } from '../value/cel-value.ts';
import {
  boolType,
  type CelType,
  dynType,
  intType,
  listType,
  mapType,
  namedTypes,
  optionalType,
  stringType,
  typeText,
} from './cel-type.ts';
import { TypeBindings } from './type-bindings.ts';

/** The declarations that an expression may reference. */
export interface Declarations {
  readonly variables: Readonly<Record<string, CelType>>;
  readonly functions: FunctionTable;
  /** The object types that it can construct, by name: `JSONPatch{op: "add"}`. */
  readonly objects?: (name: string) => ConstructibleType | undefined;
}

export interface ConstructibleType {
  readonly type: CelType;
  /** The error if the field cannot have the given type. */
  fieldError(field: string, given: CelType): string | undefined;
}

export interface ResolvedCall {
  /** The overloads that match the argument types. There are several if a type is only known at run time. */
  readonly overloads: readonly Overload[];
  /** The arguments, with the receiver of a method first. */
  readonly parts: readonly Expression[];
}

export interface CheckedExpression {
  readonly text: string;
  readonly expression: Expression;
  readonly type: CelType;
  readonly calls: ReadonlyMap<Expression, ResolvedCall>;
  /** Identifiers that refer to a type. */
  readonly typeNames: ReadonlyMap<Expression, CelType>;
  /** References to variables whose names contain dots. */
  readonly dotted: ReadonlyMap<Expression, string>;
  /** Variables that it reads. */
  readonly uses: ReadonlySet<string>;
  typeOf(part: Expression): CelType;
}

/** Throws an `ExpressionError` for an undeclared reference or a type error. */
export function checkExpression(text: string, expression: Expression, declarations: Declarations): CheckedExpression {
  return new ExpressionCheck(text, declarations).whole(expression);
}

class ExpressionCheck {
  readonly #text: string;
  readonly #declarations: Declarations;
  readonly #bindings = new TypeBindings();
  readonly #types = new Map<Expression, CelType>();
  readonly #calls = new Map<Expression, ResolvedCall>();
  readonly #typeNames = new Map<Expression, CelType>();
  readonly #dotted = new Map<Expression, string>();
  readonly #uses = new Set<string>();
  /** The variables of the enclosing macros, innermost last. */
  readonly #locals: (readonly [name: string, type: CelType])[] = [];
  /** List items, map keys or map values. Each group must have one type, except in the arguments of `format`. */
  readonly #alike: (readonly Expression[])[] = [];
  #mixes = false;

  constructor(text: string, declarations: Declarations) {
    this.#text = text;
    this.#declarations = declarations;
  }

  whole(expression: Expression): CheckedExpression {
    const type = this.#bindings.resolve(this.#check(expression), 'settled');
    for (const [first, ...others] of this.#alike)
      for (const other of others) {
        const [wanted, found] = [first, other].map((part) => this.#settled(part));
        if (wanted !== found) throw this.#error(other.at, `expected type '${wanted}' but found '${found}'`);
      }
    return {
      text: this.#text,
      expression,
      type,
      calls: this.#calls,
      typeNames: this.#typeNames,
      dotted: this.#dotted,
      uses: this.#uses,
      typeOf: (part) => this.#bindings.resolve(this.#types.get(part) ?? dynType, 'settled'),
    };
  }

  #settled(part: Expression | undefined): string {
    const type = part === undefined ? dynType : (this.#types.get(part) ?? dynType);
    return typeText(this.#bindings.resolve(type, 'settled'));
  }

  #check(expression: Expression): CelType {
    const type = this.#typeOf(expression);
    this.#types.set(expression, type);
    return type;
  }

  #typeOf(expression: Expression): CelType {
    switch (expression.kind) {
      case 'literal':
        return literalType(expression.value);
      case 'name':
        return this.#name(expression, expression.name);
      case 'select':
        return this.#select(expression);
      case 'has':
        this.#fieldType(this.#check(expression.operand), expression.field, expression.at);
        return boolType;
      case 'call':
        return this.#call(expression);
      case 'list': {
        let element: CelType | undefined;
        for (const { optional, value } of expression.items)
          element = this.#join(element, this.#entry(value, optional), value.at);
        this.#compareLater(expression.items);
        return listType(element ?? this.#bindings.variable());
      }
      case 'map': {
        let [key, item]: (CelType | undefined)[] = [];
        for (const entry of expression.entries) {
          key = this.#join(key, this.#check(entry.key), entry.key.at);
          item = this.#join(item, this.#entry(entry.value, entry.optional), entry.value.at);
        }
        this.#compareLater(expression.entries.map(({ key: value }) => ({ value, optional: false })));
        this.#compareLater(expression.entries);
        return mapType(key ?? this.#bindings.variable(), item ?? this.#bindings.variable());
      }
      case 'object': {
        const made = this.#declarations.objects?.(expression.name);
        if (made === undefined) throw this.#undeclared(expression.name, expression.at);
        for (const { at, name, optional, value } of expression.fields) {
          const error = made.fieldError(name, this.#bindings.resolve(this.#entry(value, optional)));
          if (error !== undefined) throw this.#error(at, error);
        }
        return made.type;
      }
      case 'fold':
        return this.#fold(expression);
      default:
        return expression satisfies never;
    }
  }

  #name(expression: Expression, name: string): CelType {
    const local = this.#locals.findLast(([known]) => known === name);
    if (local !== undefined) return local[1];
    const variable = owned(this.#declarations.variables, name);
    if (variable !== undefined) {
      this.#uses.add(name);
      return variable;
    }
    const type = owned(namedTypes, name);
    if (type === undefined) throw this.#undeclared(name, expression.at);
    this.#typeNames.set(expression, type);
    return { kind: 'type', of: type };
  }

  #select(expression: Select): CelType {
    const name = qualifiedName(expression);
    const root = name?.split('.')[0] ?? '';
    const dotted = name === undefined ? undefined : owned(this.#declarations.variables, name);
    if (name !== undefined && dotted !== undefined && !this.#locals.some(([known]) => known === root)) {
      this.#uses.add(name);
      this.#dotted.set(expression, name);
      return dotted;
    }
    if (name !== undefined && Object.hasOwn(namedTypes, name) && !this.#isVariable(root))
      return this.#name(expression, name);
    const type = this.#fieldType(this.#check(expression.operand), expression.field, expression.at);
    return expression.optional && type.kind !== 'optional' ? optionalType(type) : type;
  }

  #isVariable(name: string): boolean {
    return this.#locals.some(([known]) => known === name) || Object.hasOwn(this.#declarations.variables, name);
  }

  #fieldType(operand: CelType, field: string, at: number): CelType {
    const type = this.#bindings.resolve(operand);
    switch (type.kind) {
      case 'dyn':
      case 'error':
      case 'variable':
        return dynType;
      case 'map':
        if (!this.#bindings.fits(stringType, type.key)) throw this.#mismatch(at, type.key, stringType);
        return type.value;
      case 'optional': {
        const inner = this.#fieldType(type.value, field, at);
        return inner.kind === 'optional' ? inner : optionalType(inner);
      }
      case 'object': {
        const found = type.fields.get(field);
        if (found === undefined) throw this.#error(at, `undefined field '${field}'`);
        return found;
      }
      default:
        throw this.#error(at, `type '${typeText(type)}' does not support field selection`);
    }
  }

  #call(call: Call): CelType {
    const { at, name, parts, target } = call;
    const special = target === undefined ? owned(specialSignatures, name) : undefined;
    if (special !== undefined) {
      const given = parts.map((part) => this.#check(part));
      const fitting = special.flatMap(([wanted, result]) => this.#resultOf(wanted, result, given) ?? []);
      return this.#joined(fitting) ?? this.#reject(at, name, given);
    }
    // `sets.contains(…)` is a function with a dot in its name.
    const prefix = target === undefined ? undefined : qualifiedName(target);
    const full = prefix === undefined ? undefined : this.#declarations.functions.get(`${prefix}.${name}`);
    if (full !== undefined) return this.#overloads(call, `${prefix}.${name}`, full, parts);
    const overloads = this.#declarations.functions.get(name);
    if (overloads === undefined) throw this.#undeclared(name, at);
    const wanted = overloads.filter(({ isMethod }) => isMethod === (target !== undefined));
    return this.#overloads(call, name, wanted, target === undefined ? parts : [target, ...parts]);
  }

  #overloads(call: Call, name: string, overloads: readonly Overload[], parts: readonly Expression[]): CelType {
    const mixedBefore = this.#mixes;
    this.#mixes ||= name === 'format';
    const given = parts.map((part) => this.#check(part));
    this.#mixes = mixedBefore;
    const results: CelType[] = [];
    const fitting = overloads.filter(({ parameters, result }) => {
      const found = this.#resultOf(
        parameters.map(({ type }) => type),
        result,
        given,
      );
      if (found !== undefined) results.push(found);
      return found !== undefined;
    });
    const result = this.#joined(results) ?? this.#reject(call.at, name, given);
    this.#calls.set(call, { overloads: fitting, parts });
    if (name === 'format') this.#checkFormat(call, parts);
    return result;
  }

  /** Undefined if the arguments do not match. */
  #resultOf(wanted: readonly CelType[], result: CelType, given: readonly CelType[]): CelType | undefined {
    const [type = dynType, ...types] = this.#bindings.instantiate([result, ...wanted]);
    return this.#bindings.fitAll(given, types) ? this.#bindings.resolve(type) : undefined;
  }

  /** The result type of a call with several matching overloads. */
  #joined([first, ...others]: readonly CelType[]): CelType | undefined {
    if (first === undefined || others.length === 0) return first;
    return others.every((type) => typeText(type) === typeText(first)) && first.kind !== 'variable' ? first : dynType;
  }

  /** Checks a constant format string against a list literal. */
  #checkFormat(call: Call, [pattern, list]: readonly Expression[]): void {
    if (pattern?.kind !== 'literal' || typeof pattern.value !== 'string' || list?.kind !== 'list') return;
    const parsed = formatClauses(pattern.value);
    if ('error' in parsed) throw this.#error(call.at, parsed.error);
    const { items } = list;
    for (const [index, { verb }] of parsed.clauses.entries()) {
      const item = items[index]?.value;
      if (item === undefined) throw this.#error(call.at, `index ${index} out of range`);
      const type = this.#bindings.resolve(this.#types.get(item) ?? dynType);
      const { rule, types } = clauseTypes[verb];
      if (type.kind !== 'dyn' && type.kind !== 'variable' && !types.includes(type.kind))
        throw this.#error(item.at, `error during formatting: ${rule}, was given ${typeText(type)}`);
    }
    const count = parsed.clauses.length;
    if (items.length > count)
      throw this.#error(
        call.at,
        `too many arguments supplied to string.format (expected ${count}, got ${items.length})`,
      );
  }

  #fold({ at, body, filter, fold, range, variables: [first, second] }: Fold): CelType {
    const type = this.#bindings.resolve(this.#check(range));
    if (fold === 'optional-map' || fold === 'optional-flat-map') {
      const value = this.#bindings.variable();
      if (!this.#bindings.fits(type, optionalType(value))) this.#reject(at, 'hasValue', [type]);
      const result = this.#within([[first, this.#bindings.resolve(value)]], body);
      if (fold === 'optional-map') return optionalType(result);
      if (!this.#bindings.fits(result, optionalType(this.#bindings.variable())))
        throw this.#mismatch(body.at, optionalType(dynType), result);
      return result;
    }
    const [key, item] = this.#itemTypes(type, range.at);
    const single = type.kind === 'map' ? key : item;
    const locals = second === undefined ? [[first, single] as const] : [[first, key] as const, [second, item] as const];
    if (filter !== undefined) this.#condition(this.#within(locals, filter), filter);
    const result = this.#within(locals, body);
    switch (fold) {
      case 'all':
      case 'exists':
      case 'exists-one':
        return this.#condition(result, body);
      case 'filter':
        this.#condition(result, body);
        return listType(single);
      case 'map':
        return listType(result);
      case 'to-map':
        return mapType(key, result);
      case 'to-entries': {
        const entry = mapType(this.#bindings.variable(), this.#bindings.variable());
        if (!this.#bindings.fits(result, entry)) throw this.#mismatch(body.at, entry, result);
        return this.#bindings.resolve(entry);
      }
      case 'sort-by':
        return listType(single);
      default:
        return fold satisfies never;
    }
  }

  #itemTypes(type: CelType, at: number): readonly [key: CelType, item: CelType] {
    if (type.kind === 'list') return [intType, type.element];
    if (type.kind === 'map') return [type.key, type.value];
    if (type.kind === 'dyn' || type.kind === 'error' || type.kind === 'variable') return [dynType, dynType];
    throw this.#error(
      at,
      `expression of type '${typeText(type)}' cannot be range of a comprehension (must be list, map, or dynamic)`,
    );
  }

  #within(locals: readonly (readonly [string, CelType])[], body: Expression): CelType {
    this.#locals.push(...locals);
    const type = this.#bindings.resolve(this.#check(body));
    this.#locals.splice(-locals.length);
    return type;
  }

  #condition(type: CelType, { at }: Expression): CelType {
    if (!this.#bindings.fits(type, boolType)) throw this.#mismatch(at, boolType, type);
    return boolType;
  }

  /** For `?value`, the type inside the optional. */
  #entry(value: Expression, optional: boolean): CelType {
    const type = this.#check(value);
    if (!optional) return type;
    const inner = this.#bindings.variable();
    if (!this.#bindings.fits(type, optionalType(inner))) throw this.#mismatch(value.at, optionalType(dynType), type);
    return this.#bindings.resolve(inner);
  }

  #compareLater(items: readonly ListItem[]): void {
    if (!this.#mixes) this.#alike.push(items.filter(({ optional }) => !optional).map(({ value }) => value));
  }

  #join(before: CelType | undefined, type: CelType, at: number): CelType {
    if (before === undefined) return type;
    if (this.#bindings.fits(before, type)) return this.#bindings.moreGeneral(before, type);
    if (this.#mixes) return dynType;
    throw this.#mismatch(at, before, type);
  }

  #mismatch(at: number, wanted: CelType, found: CelType): ExpressionError {
    return this.#error(at, `expected type '${this.#formatted(wanted)}' but found '${this.#formatted(found)}'`);
  }

  #reject(at: number, name: string, given: readonly CelType[]): never {
    const types = given.map((type) => this.#formatted(type)).join(', ');
    throw this.#error(at, `found no matching overload for '${name}' applied to '(${types})'`);
  }

  #undeclared(name: string, at: number): ExpressionError {
    return this.#error(at, `undeclared reference to '${name}' (in container '')`);
  }

  #formatted(type: CelType): string {
    return typeText(this.#bindings.resolve(type));
  }

  #error(at: number, detail: string): ExpressionError {
    return new ExpressionError(this.#text, at, detail);
  }
}

function literalType(value: Literal): CelType {
  return namedTypes[typeNameOf(value)] ?? dynType;
}

/** Looks up an own property, never an inherited one. */
function owned<T>(entries: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.hasOwn(entries, name) ? entries[name] : undefined;
}

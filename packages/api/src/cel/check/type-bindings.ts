import { type CelType, dynType } from './cel-type.ts';

/** The known substitutions for the type variables of one expression. */
export class TypeBindings {
  readonly #bound = new Map<number, CelType>();
  /** The previous bindings, for backtracking after a failed unification. */
  readonly #steps: (readonly [id: number, before: CelType | undefined])[] = [];
  #count = 0;

  variable(): CelType {
    this.#count += 1;
    return { kind: 'variable', id: this.#count };
  }

  /** Replaces the type parameters of a signature with fresh type variables. */
  instantiate(types: readonly CelType[]): readonly CelType[] {
    const variables = new Map<string, CelType>();
    const replace = (type: CelType): CelType => {
      if (type.kind !== 'parameter') return inner(type, replace);
      const known = variables.get(type.name) ?? this.variable();
      variables.set(type.name, known);
      return known;
    };
    return types.map(replace);
  }

  /** Applies the known substitutions. With `settled`, unbound variables become `dyn`. */
  resolve(type: CelType, settled?: 'settled'): CelType {
    if (type.kind !== 'variable') return inner(type, (part) => this.resolve(part, settled));
    const bound = this.#bound.get(type.id);
    if (bound !== undefined) return this.resolve(bound, settled);
    return settled === undefined ? type : dynType;
  }

  /** Whether all given types are assignable to the wanted ones. Binds variables only on success. */
  fitAll(given: readonly CelType[], wanted: readonly CelType[]): boolean {
    if (given.length !== wanted.length) return false;
    const start = this.#steps.length;
    const isFit = wanted.every((type, index) => this.#fits(given[index] ?? dynType, type));
    if (isFit) return true;
    for (const [id, before] of this.#steps.splice(start).reverse()) {
      if (before === undefined) this.#bound.delete(id);
      else this.#bound.set(id, before);
    }
    return false;
  }

  fits(given: CelType, wanted: CelType): boolean {
    return this.fitAll([given], [wanted]);
  }

  #fits(given: CelType, wanted: CelType): boolean {
    if (wanted.kind === 'variable') {
      const known = this.#bound.has(wanted.id);
      if (this.#bind(given, wanted)) return true;
      if (known) return false;
    }
    if (given.kind === 'variable') return this.#bind(wanted, given);
    if (isAny(given) || isAny(wanted)) return true;
    if (given.kind === 'null_type') return mayBeNull(wanted);
    if (wanted.kind === 'null_type') return mayBeNull(given);
    if (given.kind === 'list' && wanted.kind === 'list') return this.#fits(given.element, wanted.element);
    if (given.kind === 'map' && wanted.kind === 'map')
      return this.#fits(given.key, wanted.key) && this.#fits(given.value, wanted.value);
    if (given.kind === 'optional' && wanted.kind === 'optional') return this.#fits(given.value, wanted.value);
    if (given.kind === 'type' && wanted.kind === 'type') return true;
    if (given.kind !== wanted.kind) return false;
    return !('name' in given && 'name' in wanted) || given.name === wanted.name;
  }

  #bind(type: CelType, variable: CelType & { kind: 'variable' }): boolean {
    if (type.kind === 'variable' && type.id === variable.id) return true;
    const known = this.#bound.get(variable.id);
    if (known !== undefined && !this.#fits(type, known)) return false;
    const next = known === undefined ? type : this.moreGeneral(type, known);
    if (this.#occurs(variable.id, next)) return known !== undefined;
    this.#steps.push([variable.id, known]);
    this.#bound.set(variable.id, next);
    return true;
  }

  #occurs(id: number, type: CelType): boolean {
    if (type.kind === 'variable') {
      const bound = this.#bound.get(type.id);
      return type.id === id || (bound !== undefined && this.#occurs(id, bound));
    }
    let found = false;
    inner(type, (part) => {
      found ||= this.#occurs(id, part);
      return part;
    });
    return found;
  }

  /** The more general of two compatible types. */
  moreGeneral(left: CelType, right: CelType): CelType {
    return this.#isAsGeneral(left, right) ? left : right;
  }

  #isAsGeneral(left: CelType, right: CelType): boolean {
    if (isAny(left) || left.kind === 'variable') return true;
    if (isAny(right) || right.kind === 'variable') return false;
    if (left.kind === 'null_type') return false;
    if (right.kind === 'null_type') return true;
    if (left.kind === 'list' && right.kind === 'list') return this.#isAsGeneral(left.element, right.element);
    if (left.kind === 'optional' && right.kind === 'optional') return this.#isAsGeneral(left.value, right.value);
    if (left.kind === 'map' && right.kind === 'map')
      return this.#isAsGeneral(left.key, right.key) && this.#isAsGeneral(left.value, right.value);
    return true;
  }
}

function isAny({ kind }: CelType): boolean {
  return kind === 'dyn' || kind === 'error';
}

function mayBeNull({ kind }: CelType): boolean {
  return ['null_type', 'object', 'opaque', 'optional', 'timestamp', 'duration'].includes(kind);
}

/** Maps the type arguments of a type. */
function inner(type: CelType, change: (part: CelType) => CelType): CelType {
  switch (type.kind) {
    case 'list':
      return { kind: 'list', element: change(type.element) };
    case 'map':
      return { kind: 'map', key: change(type.key), value: change(type.value) };
    case 'optional':
      return { kind: 'optional', value: change(type.value) };
    case 'type':
      return { kind: 'type', of: change(type.of) };
    default:
      return type;
  }
}

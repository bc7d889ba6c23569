import type { FieldError, FieldErrorKind } from './field-error.ts';

/**
 * Collects the validation errors of one object. It tracks the current field path, so that a rule can name fields
 * relative to its own message, and a path string is built only for an error.
 */
export class FieldErrorList {
  #errors: FieldError[] = [];
  readonly #place: (string | number)[];
  #absentCount = 0;

  constructor(place: readonly (string | number)[] = []) {
    this.#place = [...place];
  }

  /** The number of absent required fields. Cross-field rules assume that required fields are present. */
  get absentCount(): number {
    return this.#absentCount;
  }

  get errors(): readonly FieldError[] {
    return this.#errors;
  }

  /** The current field path; empty for the object itself. */
  get place(): string {
    return this.#place.length === 0 ? '' : joinPath(this.#place);
  }

  /** Returns an empty list at the same path, for errors that may be discarded later. */
  sibling(): FieldErrorList {
    return new FieldErrorList(this.#place);
  }

  /** Appends the errors of another list. */
  take(others: FieldErrorList | undefined): void {
    this.#errors.push(...(others?.errors ?? []));
  }

  /** Steps into a field (a name, which may contain dots and brackets), or a list element (a number). Pair with `leave`. */
  enter(step: string | number): void {
    this.#place.push(step);
  }

  leave(): void {
    this.#place.pop();
  }

  /** Runs rules within a field or list element. */
  within(step: string | number, rules: () => void): void {
    this.enter(step);
    rules();
    this.leave();
  }

  /** Reports an absent required field. */
  absent(field: string): void {
    this.#absentCount += 1;
    this.required(field);
  }

  /**
   * Rejects a size that would cost a server too much. The error omits the size, so that validation ratcheting lets a
   * larger stored object change.
   */
  limit(field: string, size: number, max: number, unit: string): void {
    if (size > max) this.#add('too-many', field, `Too many: must have at most ${max} ${unit}`);
  }

  required(field: string, detail?: string): void {
    this.#add('required', field, detail === undefined ? 'Required value' : `Required value: ${detail}`);
  }

  invalid(field: string, value: unknown, detail: string): void {
    this.#add('invalid', field, `Invalid value: ${displayed(value)}: ${detail}`);
  }

  /** Like `invalid`, for values that are too long to include in the message. */
  unfit(field: string, detail: string): void {
    this.#add('invalid', field, `Invalid value: ${detail}`);
  }

  /** Reports a value of the wrong type or format. */
  mistyped(field: string, value: unknown, detail: string): void {
    this.#add('mistyped', field, `Invalid value: ${displayed(value)}: ${detail}`);
  }

  /** Reports an error that belongs to no single field. */
  general(detail: string): void {
    this.#errors.push({ kind: 'invalid', path: '<nil>', body: `Invalid value: "": ${detail}` });
  }

  duplicate(field: string, value: unknown): void {
    this.#add('duplicate', field, `Duplicate value: ${displayed(value)}`);
  }

  unsupported(field: string, value: unknown, supported: readonly string[]): void {
    const list = supported.map((text) => JSON.stringify(text)).join(', ');
    this.#add('unsupported', field, `Unsupported value: ${displayed(value)}: supported values: ${list}`);
  }

  forbidden(field: string, detail: string): void {
    this.#add('forbidden', field, `Forbidden: ${detail}`);
  }

  tooLong(field: string, maxBytes: number): void {
    this.#add('too-long', field, `Too long: may not be more than ${maxBytes} bytes`);
  }

  tooMany(field: string, count: number, max: number): void {
    this.#add('too-many', field, `Too many: ${count}: must have at most ${max} item${max === 1 ? '' : 's'}`);
  }

  notFound(field: string, value: unknown): void {
    this.#add('not-found', field, `Not found: ${displayed(value)}`);
  }

  /** Removes the errors at and below a field. Used for a field that must not be set at all. */
  discard(field: string): void {
    const path = joinPath([...this.#place, field]);
    const isBelow = (other: string): boolean => other.startsWith(path) && /^(?:$|[.[])/.test(other.slice(path.length));
    this.#errors = this.#errors.filter((error) => !isBelow(error.path));
  }

  /** Reports `problem`, the result of a syntax check, if there is one. */
  invalidIf(field: string, value: unknown, problem: string | undefined): void {
    if (problem !== undefined) this.invalid(field, value, problem);
  }

  /** Removes a "not found" error, for a name that only an outer rule can resolve. */
  found(field: string): void {
    const path = joinPath([...this.#place, field]);
    this.#errors = this.#errors.filter((error) => error.kind !== 'not-found' || error.path !== path);
  }

  #add(kind: FieldErrorKind, field: string, body: string): void {
    this.#errors.push({ kind, path: joinPath([...this.#place, field]), body });
  }
}

/** `['spec', 'ports', 0, 'name']` to `spec.ports[0].name`; a step that begins with `[` is a map key. */
export function joinPath(steps: readonly (string | number)[]): string {
  let path = '';
  for (const step of steps) {
    if (typeof step === 'number') path += `[${step}]`;
    else if (step === '') continue;
    else if (path === '' || step.startsWith('[')) path += step;
    else path += `.${step}`;
  }
  return path === '' ? '<root>' : path;
}

const displayedMax = 1000;

function displayed(value: unknown): string {
  const text = value === undefined ? 'null' : JSON.stringify(value);
  return text.length <= displayedMax ? text : `${text.slice(0, displayedMax)}...`;
}

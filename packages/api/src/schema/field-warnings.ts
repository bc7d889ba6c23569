import { joinPath } from '../errors/field-error-list.ts';
import type { Message } from './message.ts';
import { isNonEmpty } from './non-empty.ts';
import type { ValueType } from './value-type.ts';

/** Collects the warnings about an accepted object. */
export class WarningList {
  readonly #texts: string[] = [];
  readonly #place: (string | number)[] = [];

  get texts(): readonly string[] {
    return this.#texts;
  }

  /** The path of `field` under the current path. */
  pathOf(field: string): string {
    return joinPath([...this.#place, field]);
  }

  /** `field` is relative to the current message. */
  add(field: string, text: string): void {
    this.#texts.push(`${this.pathOf(field)}: ${text}`);
  }

  addIf(field: string, text: string | undefined): void {
    if (text !== undefined) this.add(field, text);
  }

  /** Adds a complete message, without a path prefix. */
  say(text: string): void {
    this.#texts.push(text);
  }

  /** Runs a function with `step` appended to the current path. */
  within(step: string | number, look: () => void): void {
    this.#place.push(step);
    look();
    this.#place.pop();
  }
}

/** Warns about fields that have no effect, and runs the warning rules of the messages. */
export function collectFieldWarnings<T extends object>(message: Message<T>, value: T, warnings: WarningList): void {
  if (!message.warns) return;
  for (const [name, given] of Object.entries(value)) {
    const field = message.fieldsByName.get(name);
    if (field === undefined || given === undefined) continue;
    if (field.noEffect !== undefined && isNonEmpty(given)) warnings.add(name, field.noEffect);
    if (mayWarn(field.type)) warnings.within(name, () => look(field.type, given, warnings));
  }
  message.warn?.(value, warnings);
}

/** Whether a value of this type can cause a warning. Most messages can be skipped. */
export function mayWarn(type: ValueType): boolean {
  if (type.kind === 'message') return type.message.warns;
  return type.kind === 'list' && mayWarn(type.of);
}

function look(type: ValueType, value: unknown, warnings: WarningList): void {
  if (type.kind === 'message') collectFieldWarnings(type.message, value as object, warnings);
  else if (type.kind === 'list')
    for (const [index, element] of (value as readonly unknown[]).entries())
      warnings.within(index, () => look(type.of, element, warnings));
}

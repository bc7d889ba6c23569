import { fieldErrorText } from '../errors/field-error.ts';
import { FieldErrorList } from '../errors/field-error-list.ts';
import { applyDefaults } from '../schema/defaulting.ts';
import { validateFields } from '../schema/field-validation.ts';
import type { Message } from '../schema/message.ts';
import { structuralDecode } from '../schema/structural-decode.ts';
import { readYaml } from './yaml-document.ts';

/** Throws an `Error` that names the invalid field, its value and the expected value. */
export function parseConfiguration<T extends object>(message: Message<T>, text: string): T {
  const { decodeErrors, unknownFields, value } = structuralDecode(message, valueIn(text));
  const [unknown] = unknownFields;
  if (unknown !== undefined) throw new Error(`unknown field ${JSON.stringify(unknown)}`);
  const [mistyped] = decodeErrors;
  if (mistyped !== undefined) throw new Error(mistyped.message);
  applyDefaults(message, value);
  const errors = new FieldErrorList();
  validateFields(message, value, errors);
  if (errors.errors.length > 0) throw new Error(errors.errors.map(fieldErrorText).join(', '));
  return value;
}

function valueIn(text: string): unknown {
  try {
    return readYaml(text, { depth: 10, entries: 10_000 })[0]?.value ?? null;
  } catch (error) {
    throw new Error(`is not valid YAML: ${(error as Error).message}`, { cause: error });
  }
}

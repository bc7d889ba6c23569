import {
  type AuditPolicy,
  applyDefaults,
  auditPolicyMessage,
  FieldErrorList,
  fieldErrorText,
  readYaml,
  structuralDecode,
  validateFields,
} from '@berth/api';

/** The audit policy and the settings of the audit log file. */
export interface AuditSettings {
  readonly policy: AuditPolicy;
  readonly path: string;
  /** The size at which the file is rotated. */
  readonly bytesMax: number;
  /** The number of rotated files to keep. */
  readonly keep: number;
}

export const auditFileBytes: number = 100 * 1024 * 1024;
export const auditFilesKept = 10;

/** Throws an `Error` that names the invalid field, its value and the expected value. */
export function parseAuditPolicy(text: string): AuditPolicy {
  const { decodeErrors, unknownFields, value } = structuralDecode(auditPolicyMessage, valueIn(text));
  const [unknown] = unknownFields;
  if (unknown !== undefined) throw new Error(`unknown field ${JSON.stringify(unknown)}`);
  const [mistyped] = decodeErrors;
  if (mistyped !== undefined) throw new Error(mistyped.message);
  applyDefaults(auditPolicyMessage, value);
  const errors = new FieldErrorList();
  validateFields(auditPolicyMessage, value, errors);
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

import {
  FieldErrorList,
  fieldErrorText,
  type Message,
  type NodeStatus,
  structuralDecode,
  validateFields,
} from '@berth/api';

type Fields = Readonly<Record<string, unknown>>;

/** Called with a description of each dropped value and the reason. */
export type OnDropped = (what: string) => void;

/**
 * Returns the valid fields of an untrusted message. List items and map entries are validated individually, so that an
 * invalid one does not affect the others. The result passes validation.
 */
export function validFields<T extends object>(message: Message<T>, given: Fields, onDropped: OnDropped): Partial<T> {
  const whole = structuralDecode(message, given);
  if (whole.decodeErrors.length === 0 && errorsOf(message, whole.value).length === 0) return whole.value as Partial<T>;
  const valid: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(given)) {
    const kind = message.fieldsByName.get(name)?.type.kind;
    if (kind === undefined || value === undefined || value === null) continue;
    const good = partsOf(kind, value).flatMap((part) => {
      const checked = validPart(message, name, part, onDropped);
      return checked === undefined ? [] : [checked];
    });
    if (good.length > 0) valid[name] = joined(kind, good);
  }
  // Drop a whole field whose parts are invalid only in combination, such as duplicates.
  for (const problem of errorsOf(message, valid)) {
    const name = Object.keys(valid).find((field) => isAt(problem, field));
    if (name === undefined) continue;
    delete valid[name];
    onDropped(fieldErrorText(problem));
  }
  return valid as Partial<T>;
}

/** Lists of one element, maps of one entry, or the value itself. */
function partsOf(kind: string, value: unknown): readonly unknown[] {
  if (kind === 'list' && Array.isArray(value)) return value.map((element: unknown) => [element]);
  if (kind === 'map' && typeof value === 'object' && value !== null && !Array.isArray(value))
    return Object.entries(value).map(([key, entry]) => ({ [key]: entry }));
  return [value];
}

function joined(kind: string, parts: readonly unknown[]): unknown {
  if (kind === 'list') return parts.flat();
  return kind === 'map' ? Object.assign({}, ...parts) : parts[0];
}

function validPart(message: Message<object>, name: string, part: unknown, onDropped: OnDropped): unknown {
  const { value, decodeErrors } = structuralDecode(message, { [name]: part });
  const invalid = decodeErrors.length > 0 ? undefined : errorsOf(message, value).find((each) => isAt(each, name));
  const problem = decodeErrors[0]?.message ?? (invalid && fieldErrorText(invalid));
  if (problem === undefined) return (value as Fields)[name];
  onDropped(problem);
  return undefined;
}

function errorsOf(message: Message<object>, value: object): FieldErrorList['errors'] {
  const errors = new FieldErrorList();
  validateFields(message, value, errors);
  checkReported(value, errors);
  return errors.errors;
}

const phases = ['Failed', 'Pending', 'Running', 'Succeeded', 'Unknown'];
const conditionStates = ['False', 'True', 'Unknown'];

/** The API stores any text in these fields of a status, as Kubernetes does. An agent that reports one is faulty. */
function checkReported(
  { phase, conditions = [], addresses = [] }: Pick<NodeStatus, 'phase' | 'conditions' | 'addresses'>,
  errors: FieldErrorList,
): void {
  if (phase !== undefined && !phases.includes(phase)) errors.unsupported('phase', phase, phases);
  for (const [index, { type, status }] of conditions.entries()) {
    if (!type) errors.required(`conditions[${index}].type`);
    if (!conditionStates.includes(status)) errors.unsupported(`conditions[${index}].status`, status, conditionStates);
  }
  for (const [index, { type, address }] of addresses.entries())
    if (!type || !address) errors.required(`addresses[${index}]`, 'type and address');
}

function isAt({ path }: { readonly path: string }, field: string): boolean {
  return path.split(/[.[]/)[0] === field;
}

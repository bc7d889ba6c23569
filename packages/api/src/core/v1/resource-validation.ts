import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { compareQuantities, isNegative, parseQuantity } from '../../quantity/quantity.ts';
import { notSupported } from '../../schema/field-options.ts';
import { isNonEmpty } from '../../schema/non-empty.ts';
import { checkQualifiedName } from '../../text/name-format.ts';
import type { ResourceRequirements } from './container-resources.ts';

const containerResources: ReadonlySet<string> = new Set(['cpu', 'ephemeral-storage', 'memory']);
type Amounts = Readonly<Record<string, string>>;

const hugePages = 'hugepages-';

export function checkResources({ limits = {}, requests = {} }: ResourceRequirements, errors: FieldErrorList): void {
  for (const [name, text] of Object.entries(limits)) checkAmount(`limits[${name}]`, name, text, errors);
  for (const [name, text] of Object.entries(requests)) {
    checkAmount(`requests[${name}]`, name, text, errors);
    const limit = limits[name];
    if (limit !== undefined) checkAgainstLimit(name, text, limit, errors);
    else if (isExtended(name)) errors.required('limits', 'Limit must be set for non overcommitable resources');
  }
}

/** Validates the pod overhead. */
export function checkOverhead(field: string, amounts: Amounts = {}, errors: FieldErrorList): void {
  for (const [name, text] of Object.entries(amounts)) checkAmount(`${field}[${name}]`, name, text, errors);
}

function checkAmount(field: string, name: string, text: string, errors: FieldErrorList): void {
  const nameError = resourceNameError(name);
  if (name.startsWith(hugePages)) {
    if (isNonEmpty(text)) errors.forbidden(field, notSupported('huge pages'));
  } else if (nameError !== undefined) errors.invalid(field, name, nameError);
  if (text.startsWith('-') && isNegative(parseQuantity(text))) {
    errors.invalid(field, text, 'must be greater than or equal to 0');
  }
  if (isExtended(name) && isFractional(text)) {
    errors.invalid(field, text, 'must be an integer');
  }
}

/** Validates the name of a container resource. Returns the error, if any. */
export function resourceNameError(name: string): string | undefined {
  const error = checkQualifiedName(name);
  if (error !== undefined) return error;
  if (name.includes('/'))
    return name.startsWith('requests.') && isExtended(name) ? "must not begin with 'requests.'" : undefined;
  return containerResources.has(name) || name.startsWith(hugePages)
    ? undefined
    : 'must be a standard resource for containers';
}

/** Validates that no quantity in a resource list is negative. */
export function checkNonNegative(
  amounts: Amounts = {},
  fieldOf: (name: string) => string,
  errors: FieldErrorList,
): void {
  for (const [name, amount] of Object.entries(amounts))
    if (isNegative(parseQuantity(amount))) errors.invalid(fieldOf(name), amount, 'must be greater than or equal to 0');
}

export function isFractional(amount: string): boolean {
  return parseQuantity(amount).nanos % 1_000_000_000n !== 0n;
}

/** Devices and the like, e.g. `example.com/gpu`. */
export function isExtended(name: string): boolean {
  return name.includes('/') && !name.includes('kubernetes.io/');
}

function checkAgainstLimit(name: string, request: string, limit: string, errors: FieldErrorList): void {
  if (request === limit) return;
  const order = compareQuantities(parseQuantity(request), parseQuantity(limit));
  if (isExtended(name) && order !== 0)
    errors.invalid('requests', request, `must be equal to ${name} limit of ${limit}`);
  else if (order > 0) errors.invalid('requests', request, `must be less than or equal to ${name} limit of ${limit}`);
}

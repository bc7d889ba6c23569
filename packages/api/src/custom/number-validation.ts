import type { FieldErrorList } from '../errors/field-error-list.ts';
import { isInteger } from '../schema/int64.ts';
import type { CustomSchema } from './custom-schema.ts';

/** As in Kubernetes, an integer is compared with limits that are truncated to integers. */
export function checkNumber(schema: CustomSchema, value: number | bigint, errors: FieldErrorList): void {
  const { exclusiveMaximum, exclusiveMinimum, format } = schema;
  const type = schema['x-kubernetes-int-or-string'] === true ? undefined : schema.type;
  const range = format === 'int32' ? 'int32' : 'int64';
  const end = 2 ** (range === 'int32' ? 31 : 63);
  const fits = (number: number | bigint): boolean =>
    type !== 'integer' || (isInteger(number) && number >= -end && number < end);
  const check = (
    name: 'maximum' | 'minimum' | 'multipleOf',
    constraint: string,
    holds: (limit: number) => boolean,
  ): void => {
    if (schema[name] === undefined) return;
    // Limits are floating-point numbers, also when the stored text has the form of an integer.
    const written = Number(schema[name]);
    const limit = isInteger(value) ? Math.trunc(written) : written;
    const why = limit === written ? '' : ` (for an integer, ${name} ${written} is truncated)`;
    if (!fits(written)) errors.invalid('', value, `the schema's ${name} must be a valid ${range}: ${written}`);
    else if (!holds(limit)) errors.invalid('', value, `should be ${constraint} ${limit}${why}`);
  };
  if (exclusiveMaximum === true) check('maximum', 'less than', (limit) => value < limit);
  else check('maximum', 'less than or equal to', (limit) => value <= limit);
  if (exclusiveMinimum === true) check('minimum', 'greater than', (limit) => value > limit);
  else check('minimum', 'greater than or equal to', (limit) => value >= limit);
  check('multipleOf', 'a multiple of', (factor) => factor > 0 && isMultiple(value, factor));
  if (range === 'int32' && isInteger(value) && !fits(value))
    errors.general(`${JSON.stringify(errors.place)} must be a valid int32: ${value}`);
}

function isMultiple(value: number | bigint, factor: number): boolean {
  if (typeof value === 'bigint') return value % BigInt(factor) === 0n;
  return Number.isInteger(value) ? value % factor === 0 : Number.isInteger(Number((value / factor).toPrecision(15)));
}

import { boolType, intType } from '../check/cel-type.ts';
import { Failure, OpaqueValue } from '../value/cel-value.ts';
import { bool, fn, method, type Overload, opaque, text } from './declaration.ts';

class SemverValue extends OpaqueValue {
  readonly type = 'kubernetes.Semver';
  readonly numbers: readonly [major: bigint, minor: bigint, patch: bigint];
  readonly preRelease: readonly string[];

  constructor(numbers: readonly [bigint, bigint, bigint], preRelease: readonly string[]) {
    super();
    this.numbers = numbers;
    this.preRelease = preRelease;
  }

  /** Build metadata after `+` is ignored. */
  get identity(): string {
    return `${this.numbers.join('.')}-${this.preRelease.join('.')}`;
  }
}

const number = '(0|[1-9][0-9]*)';
const mark = '(?:0|[1-9][0-9]*|[0-9]*[a-zA-Z-][0-9a-zA-Z-]*)';
const shape = new RegExp(
  `^${number}\\.${number}\\.${number}(?:-(${mark}(?:\\.${mark})*))?(?:\\+[0-9a-zA-Z-]+(?:\\.[0-9a-zA-Z-]+)*)?$`,
);

/** `normalize` allows `v1.2` and `01.2.3`. */
function read(written: string, normalize: boolean): SemverValue | Failure {
  const parts = written.length > 256 ? null : shape.exec(normalize ? normalized(written) : written);
  if (parts === null) return new Failure(`"${written.slice(0, 256)}" is not a semantic version`);
  const [, major = '0', minor = '0', patch = '0', preRelease] = parts;
  return new SemverValue([BigInt(major), BigInt(minor), BigInt(patch)], preRelease?.split('.') ?? []);
}

function normalized(written: string): string {
  const parts = written.replace(/^v/, '').split('.');
  const [major = '', minor, ...patch] = parts.map((part, index) =>
    index < 3 ? part.replace(/^0+(?=[0-9])/, '') : part,
  );
  // A short version cannot have a pre-release or build suffix.
  if (parts.length < 3 && /[-+]/.test(parts.at(-1) ?? '')) return written;
  return [major, minor ?? '0', patch.length === 0 ? '0' : patch.join('.')].join('.');
}

/** A release sorts after its pre-releases. Numeric identifiers compare as numbers and sort before alphanumeric ones. */
function compare(left: SemverValue, right: SemverValue): bigint {
  const index = left.numbers.findIndex((value, place) => value !== right.numbers[place]);
  if (index !== -1) return (left.numbers[index] ?? 0n) < (right.numbers[index] ?? 0n) ? -1n : 1n;
  const [marks, others] = [left.preRelease, right.preRelease];
  if (marks.length === 0 || others.length === 0) return BigInt(Math.sign(others.length - marks.length));
  const at = marks.findIndex((value, place) => value !== others[place]);
  if (at === -1) return BigInt(Math.sign(marks.length - others.length));
  const [one = '', other] = [marks[at], others[at]];
  if (other === undefined) return 1n;
  const [isNumber, otherIsNumber] = [/^[0-9]+$/.test(one), /^[0-9]+$/.test(other)];
  if (isNumber !== otherIsNumber) return isNumber ? -1n : 1n;
  const isLess = isNumber ? BigInt(one) < BigInt(other) : one < other;
  return isLess ? -1n : 1n;
}

const semver = opaque('kubernetes.Semver', SemverValue);

export const semverFunctions: readonly Overload[] = [
  fn('semver', [text], semver.type, (written) => read(written, false)),
  fn('semver', [text, bool], semver.type, read),
  fn('isSemver', [text], boolType, (written) => read(written, false) instanceof SemverValue),
  fn('isSemver', [text, bool], boolType, (written, normalize) => read(written, normalize) instanceof SemverValue),
  method('isGreaterThan', [semver, semver], boolType, (left, right) => compare(left, right) > 0n),
  method('isLessThan', [semver, semver], boolType, (left, right) => compare(left, right) < 0n),
  method('compareTo', [semver, semver], intType, compare),
  ...(['major', 'minor', 'patch'] as const).map((name, index) =>
    method(name, [semver], intType, ({ numbers }) => numbers[index] ?? 0n),
  ),
];

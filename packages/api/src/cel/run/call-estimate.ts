import type { CelType } from '../check/cel-type.ts';
import { listCost } from './call-cost.ts';

/** The possible size of a value, in characters or items. */
export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

export const unknownSize: SizeRange = { min: 0, max: Infinity };

export interface EstimatedPart {
  readonly type: CelType;
  readonly size: SizeRange;
  /** The size of the items of a list. */
  readonly itemSize: SizeRange;
  /** The value of an integer constant. */
  readonly number?: number;
}

export interface CallEstimate {
  readonly cost: number;
  readonly size?: SizeRange;
}

type Estimate = (parts: readonly EstimatedPart[]) => CallEstimate;

const reading = (size: number): number => Math.ceil(size * 0.1);
/** Multiplication in which 0 times Infinity is 0. */
export const times = (left: number, right: number): number => (left === 0 || right === 0 ? 0 : left * right);
const sizeAt = (parts: readonly EstimatedPart[], index: number): SizeRange => parts[index]?.size ?? unknownSize;

function traversal(parts: readonly EstimatedPart[]): CallEstimate {
  const [target] = parts;
  const size = sizeAt(parts, 0).max;
  if (target?.type.kind !== 'list') return { cost: reading(size) };
  const { kind } = target.type.element;
  const perItem = kind === 'string' || kind === 'bytes' ? 1 + reading(target.itemSize.max) : 1;
  return { cost: times(size, perItem) };
}

function matching(parts: readonly EstimatedPart[]): CallEstimate {
  return { cost: times(reading(sizeAt(parts, 0).max + 1), Math.ceil(sizeAt(parts, 1).max * 0.25)) };
}

function replacement(parts: readonly EstimatedPart[]): CallEstimate {
  const [whole, old, next] = [0, 1, 2].map((index) => sizeAt(parts, index));
  const [size = unknownSize, from = unknownSize, to = unknownSize] = [whole, old, next];
  const count = from.min === 0 ? size.max + 1 : to.max <= from.min ? 0 : Math.ceil(size.max / from.min);
  const kept = from.min === 0 || count === 0 ? size.max : 0;
  return { cost: Math.ceil(size.max * 0.2), size: { min: 0, max: times(count, to.max) + kept } };
}

function joining([list, separator]: readonly EstimatedPart[]): CallEstimate {
  const count = list?.size.max ?? Infinity;
  const between = separator === undefined ? 0 : times(Math.max(0, count - 1), separator.size.max);
  const max = times(count, list?.itemSize.max ?? Infinity) + between;
  return { cost: reading(max), size: { min: 0, max } };
}

/** Every pair of items is compared. Kubernetes also uses that number as the size of the result. */
export function sortEstimate({ max }: SizeRange, key: CelType | undefined): Required<CallEstimate> {
  const pairs = times(max, max);
  const factor = key?.kind === 'string' || key?.kind === 'bytes' ? 2.1 : 2;
  return { cost: Math.ceil(pairs * factor) + 1 + listCost, size: { min: 0, max: pairs } };
}

function listOf(count: number, costPerItem = 1): CallEstimate {
  return { cost: times(count, costPerItem) + 1 + listCost, size: { min: 0, max: count } };
}

/** `factor`: how much longer the result can be. */
function converting(from: CelType['kind'], factor: number): Estimate {
  return ([part]) => {
    if (part?.type.kind !== from && part?.type.kind !== 'dyn') return { cost: 1 };
    return { cost: reading(part.size.max), size: { min: 0, max: part.size.max * factor } };
  };
}

const readsFirst: Estimate = (parts) => ({ cost: reading(sizeAt(parts, 0).max), size: sizeAt(parts, 0) });
const readsSecond: Estimate = (parts) => ({ cost: reading(sizeAt(parts, 1).max) });
const fixed =
  (cost: number): Estimate =>
  () => ({ cost });
const comparesSets =
  (factor: number): Estimate =>
  (parts) => ({ cost: times(sizeAt(parts, 0).max, sizeAt(parts, 1).max) * factor + 1 });

function comparing(parts: readonly EstimatedPart[]): CallEstimate {
  return { cost: reading(Math.min(sizeAt(parts, 0).max, sizeAt(parts, 1).max)) };
}

function equality(parts: readonly EstimatedPart[]): CallEstimate {
  const type = parts[0]?.type;
  if (type?.kind !== 'opaque') return comparing(parts);
  if (type.name === 'kubernetes.NamedFormat') return { cost: 7 };
  const { max } = sizeAt(parts, 1);
  return { cost: type.name === 'kubernetes.URL' && max < Infinity ? reading(max) : 1 };
}

/** The worst-case costs of calls. Functions that are not listed cost 1. */
const estimates: Readonly<Record<string, Estimate>> = {
  ...named('isSorted sum max min indexOf lastIndexOf', traversal),
  ...named('url lowerAscii upperAscii substring trim', readsFirst),
  'strings.quote': (parts) => ({ ...readsFirst(parts), size: { min: 2, max: 2 * sizeAt(parts, 0).max + 2 } }),
  string: converting('bytes', 1),
  bytes: converting('string', 4),
  ...named('cidr isIP isCIDR quantity isQuantity semver isSemver format', (parts) => ({
    cost: reading(sizeAt(parts, 0).max),
  })),
  ...named('startsWith endsWith', readsSecond),
  ip: ([part]) => ({ cost: part?.type.kind === 'opaque' ? 1 : reading(part?.size.max ?? Infinity) }),
  'ip.isCanonical': (parts) => ({ cost: Math.ceil(sizeAt(parts, 0).max * 0.2) }),
  matches: matching,
  ...named('find findAll', (parts) => ({ ...matching(parts), size: { min: 0, max: sizeAt(parts, 0).max } })),
  distinct: (parts) => sortEstimate(sizeAt(parts, 0), undefined),
  sort: (parts) => sortEstimate(sizeAt(parts, 0), parts[0]?.type.kind === 'list' ? parts[0].type.element : undefined),
  slice: (parts) =>
    listOf(Math.max(0, (parts[2]?.number ?? sizeAt(parts, 0).max) - Math.max(0, parts[1]?.number ?? 0))),
  reverse: (parts) => listOf(sizeAt(parts, 0).max),
  flatten: (parts) => listOf(sizeAt(parts, 0).max, parts[1] === undefined ? 1 : countOf(parts[1])),
  '_==_': equality,
  '_!=_': comparing,
  ...named('_<_ _<=_ _>_ _>=_', (parts) => (isText(parts) ? comparing(parts) : { cost: 1 })),
  'lists.range': ([count]) => listOf(countOf(count)),
  replace: replacement,
  split: (parts) => ({
    cost: Math.ceil(sizeAt(parts, 0).max * 0.2),
    size: { min: 0, max: parts[2]?.number === undefined ? sizeAt(parts, 0).max : countOf(parts[2]) },
  }),
  join: joining,
  contains: (parts) => ({ cost: times(reading(sizeAt(parts, 0).max), reading(sizeAt(parts, 1).max)) }),
  containsIP: ([, part]) => ({ cost: 4 + (part?.type.kind === 'string' ? reading(part.size.max) : 0) }),
  containsCIDR: ([, part]) => ({ cost: 7 + (part?.type.kind === 'string' ? reading(part.size.max) : 0) }),
  validate: (parts) => ({ cost: times(reading(sizeAt(parts, 1).max), 32) }),
  '@in': (parts) => ({ cost: parts[1]?.type.kind === 'list' ? sizeAt(parts, 1).max : 1 }),
  '_+_': (parts) => {
    const [left, right] = [sizeAt(parts, 0), sizeAt(parts, 1)];
    const size = { min: left.min + right.min, max: left.max + right.max };
    if (parts.some(({ type }) => type.kind === 'list')) return { cost: 1, size };
    return isText(parts) ? { cost: reading(size.max), size } : { cost: 1 };
  },
  'sets.contains': comparesSets(1),
  'sets.intersects': comparesSets(1),
  'sets.equivalent': comparesSets(2),
};

export function callEstimate(name: string, parts: readonly EstimatedPart[]): CallEstimate {
  return (estimates[name] ?? fixed(1))(parts);
}

function named(names: string, estimate: Estimate): Readonly<Record<string, Estimate>> {
  return Object.fromEntries(names.split(' ').map((name) => [name, estimate]));
}

/** Infinite unless the argument is a non-negative constant; a negative one would reduce the total. */
function countOf(part: EstimatedPart | undefined): number {
  return part?.number === undefined || part.number < 0 ? Infinity : part.number;
}

/** Whether all arguments may be strings or bytes. */
function isText(parts: readonly EstimatedPart[]): boolean {
  return parts.every(({ type: { kind } }) => kind === 'string' || kind === 'bytes' || kind === 'dyn');
}

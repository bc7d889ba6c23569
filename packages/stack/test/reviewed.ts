import type { ApiObject } from '@berth/api';
import { type ConversionOptions, type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';
import { fileValues } from '../../compose/src/convert/file-facts.ts';
import { buildValuesOf, objectsIn, type Release } from '../src/index.ts';
import { releaseContent } from '../src/records/release-content.ts';
import { inputsOf } from '../src/records/release-inputs.ts';
import type { CheckoutFacts, PlannedStack } from '../src/review/comparison.ts';
import { acceptanceOf } from '../src/review/findings.ts';
import { review, type StackReview } from '../src/review/stack-review.ts';

/** A Compose file, the other files of its directory, and what the conversion is told. */
export interface Version extends ConversionOptions {
  readonly services: object;
  readonly top?: object;
  readonly texts?: Readonly<Record<string, string>>;
  /** The `VOLUME`s of each image, or all its facts. */
  readonly images?: Readonly<Record<string, readonly string[] | object>>;
}

export function converted({ images = {}, services, texts, top, ...options }: Version, earlier?: Converted): Converted {
  const file = { services, volumes: { old: {}, new: {}, other: {} }, ...top };
  const facts = new Map(
    Object.entries(images).map(([name, volumes]) => [
      name,
      Array.isArray(volumes) ? { volumes } : { volumes: [], ...volumes },
    ]),
  );
  const cluster = { ...(earlier && deployed(earlier)), images: facts };
  const result = convert({ 'compose.yaml': JSON.stringify(file), ...texts }, { ...options, cluster });
  if (result.errors.length > 0) throw new Error(result.errors.join('\n'));
  return result;
}

export function releaseOf(version: Version, number: number, more: Partial<Release> = {}): Release {
  const { conversion, stack } = converted(version);
  const inputs = inputsOf(conversion.project, String).recorded;
  const content = releaseContent(objectsIn(stack));
  return {
    number,
    uid: '',
    result: 'served',
    images: {},
    oneOff: [],
    versions: [],
    user: 'ann',
    inputs,
    content,
    ...more,
  };
}

export interface Situation extends Partial<PlannedStack> {
  /** Default: one release of the running version. */
  readonly releases?: readonly Release[];
  /** Default: Ann's laptop, on which Git tracks no file. `false`: the dashboard. */
  readonly checkout?: Partial<CheckoutFacts> | false;
  running?(objects: readonly ApiObject[]): readonly ApiObject[];
}

/** Reviews a deploy of `next` over `before`, whose claims have data. `found` has the findings as `CODE:SUBJECT`. */
export function reviewed(
  before: Version | undefined,
  next: Version,
  situation: Situation = {},
): StackReview & { readonly found: readonly string[] } {
  const { checkout = {}, releases = before ? [releaseOf(before, 1)] : [], running = (all) => all, ...more } = situation;
  const earlier = before && converted(before);
  const { conversion, stack } = converted(next, earlier);
  const others = earlier ? objectsIn(earlier.stack).filter(({ kind }) => kind !== 'PersistentVolumeClaim') : [];
  const objects = running([...others, ...(earlier ? deployed(earlier).claims.values() : [])]);
  const planned = {
    objects: objectsIn(stack),
    written: new Set<string>(),
    kept: new Map(),
    files: stack.fileFacts,
    ...more,
  };
  const own = {
    id: 'laptop',
    user: 'ann',
    inputs: inputsOf(conversion.project, String),
    untracked: fileValues(conversion),
    tracked: [],
    buildValues: buildValuesOf(fileValues(conversion)),
  };
  const facts = { stack: 'shop', namespace: 'shop', checkout: checkout ? { ...own, ...checkout } : undefined };
  const result = review({ objects, releases }, planned, facts);
  return { ...result, found: result.findings.filter(({ subject }) => subject !== '').map(acceptanceOf) };
}

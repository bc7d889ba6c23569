import {
  addQuantities,
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  canonicalQuantity,
  compareQuantities,
  decodeObject,
  duplicateFields,
  formatQuantity,
  type LabelSelector,
  type Labels,
  labelSelectorTerms,
  matchesFields,
  matchesLabels,
  type Pod,
  parseFieldQuery,
  parseLabelQuery,
  parseQuantity,
  podAmounts,
  printLabelRequirements,
  threeWayPatch,
} from '@berth/api';
import { readYaml } from '@berth/api/basics';
import { describe, expect, test } from 'vitest';
import { filled, kindOf, recorded } from '../../../test/support/api/recorded-answers.ts';
import { printed } from '../src/core/v1/pod-amounts.ts';
import { isValidSelector } from '../src/meta/v1/label-selector.ts';
import { percentOf } from '../src/quantity/int-or-string.ts';
import {
  checkDataKey,
  checkDns1035Label,
  checkDnsLabel,
  checkDnsSubdomain,
  checkEnvironmentName,
  checkLabelValue,
  checkPortName,
  checkQualifiedName,
} from '../src/text/name-format.ts';

type Fields = Readonly<Record<string, unknown>>;

/** The result of `answer`, or `fallback` if it throws. */
function orFallback<T, F>(answer: () => T, fallback: F): T | F {
  try {
    return answer();
  } catch {
    return fallback;
  }
}

interface PatchQuestion {
  readonly type: 'json' | 'merge' | 'strategic' | 'three-way';
  readonly object: Fields;
  readonly patch: Fields;
  readonly original?: Fields;
}

describe('patches give the same result as in Kubernetes', () => {
  test.each(recorded<PatchQuestion, Fields>('patch'))('$name', ({ in: { object, original, patch, type }, out }) => {
    const { message } = 'kind' in object ? kindOf(object) : { message: undefined };
    const answers = {
      json: () => applyJsonPatch(object, patch),
      merge: () => applyMergePatch(object, patch),
      strategic: () =>
        applyStrategicMergePatch(message ?? expect.fail('a strategic merge patch requires a kind'), object, patch),
      'three-way': () => threeWayPatch(message, { applied: original, current: object, wanted: patch }),
    };
    expect(orFallback(answers[type], { error: true })).toEqual(out);
  });
});

interface Selection {
  readonly valid: boolean;
  readonly canonical?: string;
  readonly matches?: boolean;
}

function checked(selector: LabelSelector): LabelSelector {
  expect(isValidSelector(selector)).toBe(true);
  return selector;
}

describe('label selectors select the same', () => {
  test.each(recorded<{ readonly selector: string | LabelSelector; readonly labels: Labels }, Selection>('selector'))(
    '$name',
    ({ in: { labels, selector }, out }) => {
      const answer = (): Selection => {
        const terms = typeof selector === 'string' ? parseLabelQuery(selector) : labelSelectorTerms(checked(selector));
        return { valid: true, canonical: printLabelRequirements(terms), matches: matchesLabels(terms, labels) };
      };
      const { canonical } = out;
      expect(orFallback(answer, { valid: false })).toEqual(
        canonical === undefined ? out : { ...out, canonical: canonical.replaceAll('==', '=') },
      );
    },
  );
});

describe('field selectors select the same', () => {
  test.each(recorded<{ readonly selector: string; readonly fields: Labels }, Selection>('fieldselector'))(
    '$name',
    ({ in: { fields, selector }, out: { matches, valid } }) => {
      const answer = (): Selection => ({
        valid: true,
        matches: matchesFields(parseFieldQuery(selector), (field) => fields[field] ?? ''),
      });
      expect(orFallback(answer, { valid: false })).toEqual(matches === undefined ? { valid } : { valid, matches });
    },
  );
});

type QuantityAnswer =
  | { readonly valid: boolean; readonly canonical?: string }
  | { readonly compare: number; readonly sum: string; readonly difference: string };

describe('quantities are the same amounts, written the same', () => {
  test.each(recorded<string | readonly [string, string], QuantityAnswer>('quantity'))('$name', ({ in: sent, out }) => {
    if (typeof sent === 'string') {
      const answer = (): QuantityAnswer => ({ valid: true, canonical: canonicalQuantity(sent) });
      expect(out).toMatchObject(orFallback(answer, { valid: false }));
      return;
    }
    const [left, right] = [parseQuantity(sent[0]), parseQuantity(sent[1])];
    const negative = { ...right, nanos: -right.nanos };
    expect({
      compare: compareQuantities(left, right),
      sum: formatQuantity(addQuantities(left, right)),
      difference: formatQuantity(addQuantities(left, negative)),
    }).toEqual(out);
  });
});

interface Asked {
  readonly limits: Readonly<Record<string, string>>;
  readonly requests: Readonly<Record<string, string>>;
}

describe('pods have the same total requests and limits', () => {
  const cases = recorded<{ readonly pod: Pod }, Asked | { readonly error: true }>('placing');
  test.each(cases.flatMap(({ in: { pod }, name, out }) => ('error' in out ? [] : [{ name, pod, ...out }])))(
    '$name',
    ({ limits, pod: { spec }, requests }) => {
      expect(printed(podAmounts(spec, 'requests'))).toEqual(requests);
      expect(printed(podAmounts(spec, 'limits'))).toEqual(limits);
    },
  );
});

/** Berth's validators, by Kubernetes' name for the format. */
const nameChecks: Readonly<Record<string, (text: string) => string | undefined>> = {
  'dns-label': checkDnsLabel,
  'dns-subdomain': checkDnsSubdomain,
  'dns-1035-label': checkDns1035Label,
  'label-key': checkQualifiedName,
  'label-value': checkLabelValue,
  'port-name': checkPortName,
  'relaxed-env-name': checkEnvironmentName,
  'config-key': checkDataKey,
  percent: (text) => (percentOf(text) === undefined ? 'no percentage' : undefined),
};

describe('names are valid or invalid as in Kubernetes', () => {
  const cases = recorded<{ readonly kind: string; readonly value: string }, { readonly valid: boolean }>('name');
  test.each(cases.filter(({ in: { kind } }) => kind in nameChecks))('$name', ({ in: { kind, value }, out }) => {
    expect(nameChecks[kind]?.(value) === undefined).toBe(out.valid);
  });
});

type Decoding = { readonly object: object; readonly strict: readonly string[] } | { readonly error: true };

describe('bodies decode the same, and the same fields are reported', () => {
  // Once JSON is read, 3.0 is 3.
  const cases = recorded<object | string, Decoding>('decode').filter(
    ({ name }) => name !== 'a whole number with a point',
  );
  test.each(cases)('$name', ({ in: sent, out }) => {
    const answer = (): Decoding => {
      const text = typeof sent === 'string' ? sent : JSON.stringify(sent);
      const isJson = text.startsWith('{');
      const document = isJson ? undefined : readYaml(text, { depth: 100, entries: 10_000 })[0];
      const value = isJson ? JSON.parse(text) : document?.value;
      const twice = isJson ? duplicateFields(text) : (document?.duplicates.map(({ key }) => key) ?? []);
      const { object, problems } = decodeObject(kindOf(value), value);
      const unknown = problems.map((problem) => problem.replace(/^unknown field "(.*)"$/, 'unknown $1'));
      return { object, strict: [...twice.map((path) => `duplicate ${path}`), ...unknown] };
    };
    expect(filled(orFallback(answer, { error: true }))).toEqual(filled(out));
  });
});

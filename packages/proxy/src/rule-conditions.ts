import type { PathMatch, ProxyRule, ValueMatch } from '@berth/api';
import { BoundedExpression, refusal, requestStepsMax } from './bounded-expression.ts';
import { hexOf, namedFetch } from './config-text.ts';
import { startLengthMax } from './counted-patterns.ts';
import { lookupPath, type PathForm, pathHex, pathStart } from './path-lookups.ts';

/** HAProxy's own work for one condition, in steps. */
const conditionSteps = 300;
/** A share is never smaller. If a request meets too many such expressions, the running total refuses it. */
const expressionStepsMin = 300;
/** Each value of a repeated header or parameter is charged, so one must leave steps for the others. */
const valueStepsMax = 60_000;
/** The most steps that HAProxy needs to find the text of one condition, with all repetitions of a name. */
const searchSteps = { path: 1500, header: 24_000, query: 180_000 };
/** A configuration line has at most 64 words, so a rule with more conditions names all its ACLs. */
const inlineConditionsMax = 24;

const charge = ',add(txn.steps),set-var(txn.steps)';
const isExceeded = `-m int gt ${requestStepsMax}`;

/** The rules around the conditions of hosts that keep a running total. */
export const meterRules: Readonly<Record<'first' | 'before' | 'after', string>> = {
  first: 'http-request set-var(txn.steps) int(0)',
  before: `http-request set-var(txn.start) var(txn.path),concat(/),bytes(0,${startLengthMax}),lower`,
  after: `${refusal} if { var(txn.steps) ${isExceeded} }`,
};

export interface HostConditionsInput {
  /** The conditional rules of the host. */
  readonly rules: readonly ProxyRule[];
  /** How often one request can pass them. */
  readonly lookups: number;
  namespaceOf(rule: ProxyRule): string | undefined;
  /** The name of an ACL that holds if one of the criteria does. */
  acl(criteria: readonly string[], owner: string): string;
}

/** Writes the conditions of one host. Its namespaces get equal shares of a request's steps, for their own expressions. */
export class HostConditions {
  /** Whether it needs the `meterRules`. */
  readonly isMetered: boolean;
  readonly #input: HostConditionsInput;
  /** A large request could exceed its steps without any backtracking, so each rule adds to a running total. */
  readonly #isLarge: boolean;
  readonly #evaluations = new Map<string | undefined, number>();

  constructor(input: HostConditionsInput) {
    this.#input = input;
    let steps = 0;
    for (const { headers = [], query = [] } of input.rules)
      steps += searchSteps.path + searchSteps.header * headers.length + searchSteps.query * query.length;
    for (const [namespace, rules] of Map.groupBy(input.rules, input.namespaceOf)) {
      const count = evaluationsMax(rules);
      if (count > 0) this.#evaluations.set(namespace, count);
    }
    this.#isLarge = steps * input.lookups > requestStepsMax;
    this.isMetered = this.#isLarge || input.rules.some((rule) => valueExpressions(rule).length > 0);
  }

  /** The ACLs that must all hold. If the path's expression reaches its limit, they choose the backend `undecided`. */
  of(rule: ProxyRule, position: number, form: PathForm): string {
    const { path, method, route } = rule;
    const { lookups, namespaceOf } = this.#input;
    const acl = (...criteria: string[]) => this.#input.acl(criteria, route);
    // The other half is for HAProxy's own work, and for the match that ends each lookup.
    const lookupSteps = requestStepsMax / 2 / lookups;
    const share = lookupSteps / this.#evaluations.size / (this.#evaluations.get(namespaceOf(rule)) ?? 1);
    const steps = Math.max(expressionStepsMin, Math.floor(share));
    const { charges, criteria } = this.#values(rule, Math.min(steps, valueStepsMax));
    // HAProxy loads named ACLs in quadratic time.
    const inline = (criterion: string) => (criteria.length > inlineConditionsMax ? acl(criterion) : `{ ${criterion} }`);
    const start = this.#isLarge ? pathStart(path) : '';
    const before = [
      // A rule takes no steps from the requests for other paths, which may be those of another namespace.
      ...(start.length > 1 ? [inline(`var(txn.start) -m beg -- ${start}`)] : []),
      inline(`var(txn.route),field(3,:) -m int gt ${position}`),
    ];
    const affords = (samples: readonly string[]) =>
      samples.length === 0 ? [] : [`!${acl(...['var(txn.steps)', ...samples].map((each) => `${each} ${isExceeded}`))}`];
    const pathSteps = conditionSteps + (path.type === 'regex' ? steps : 0);
    if (this.#isLarge) before.push(...affords([`var(txn.path),length,div(16),add(${pathSteps})${charge}`]));
    if (method !== undefined) before.push(acl(`method,hex -m str ${hexOf(method)}`));
    const values = [...affords(charges), ...criteria.map((each) => acl(each))];
    if (path.type !== 'regex') return [...before, inline(pathCriterion(path, form)), ...values].join(' ');
    const options = { ignoreCase: path.ignoreCase, path: form, isLazy: true };
    const { differing } = new BoundedExpression(path.value, 'whole', steps, options);
    const { matching } = new BoundedExpression(path.value, 'whole', lookupSteps, options);
    const [differs, matches] = [differing, matching].map((pattern) => inline(`var(txn.path) -m reg -- ${pattern}`));
    return [...before, `!${differs}`, ...values, 'choose_undecided', matches].join(' ');
  }

  /** The criteria for headers and the query, and the samples that add their steps to the total beforehand. */
  #values({ headers = [], query = [] }: ProxyRule, steps: number): { charges: string[]; criteria: string[] } {
    const charges: string[] = [];
    const search = (size: string, { length }: readonly ValueMatch[]) => {
      if (this.#isLarge && length > 0) charges.push(`${size},add(${conditionSteps}),mul(${length})${charge}`);
    };
    search('req.fhdr_cnt,mul(64)', headers);
    search('query,length,mul(8)', query);
    const criterion = ({ name, type, value }: ValueMatch, fetch: string, decoding = ''): string => {
      const sample = (converters = '') => namedFetch(fetch, name, decoding + converters);
      if (type === 'exact') return `${sample()} ${value === '' ? '-m len 0' : `-m bin ${hexOf(value)}`}`;
      const { matching, undecided } = new BoundedExpression(value, 'whole', steps, { isLazy: true });
      charges.push(
        sample(`,length,div(4),add(${2 * (steps + conditionSteps)})${charge}`),
        sample(`,${undecided},mul(${requestStepsMax})${charge}`),
      );
      return `${sample()} -m reg -- ${matching}`;
    };
    const criteria = [
      ...headers.map((match) => criterion(match, 'req.fhdr')),
      ...query.map((match) => criterion(match, 'urlp', ',url_dec(1)')),
    ];
    return { charges, criteria };
  }
}

/** The most expressions that read one request. Rules whose paths begin differently never read the same one. */
function evaluationsMax(rules: readonly ProxyRule[]): number {
  const counts = new Map<string, number>();
  for (const rule of rules) {
    const start = pathStart(rule.path);
    counts.set(
      start,
      (counts.get(start) ?? 0) + Number(rule.path.type === 'regex') + 2 * valueExpressions(rule).length,
    );
  }
  const countAt = (start: string): number =>
    (counts.get(start) ?? 0) + (start === '' ? 0 : countAt(start.slice(0, -1)));
  return counts.keys().reduce((most, start) => Math.max(most, countAt(start)), 0);
}

function valueExpressions({ headers = [], query = [] }: ProxyRule): readonly ValueMatch[] {
  return [...headers, ...query].filter(({ type }) => type === 'regex');
}

function pathCriterion(path: PathMatch, form: PathForm): string {
  const hex = pathHex(lookupPath(path, form));
  return `var(txn.path)${path.type === 'exact' ? '' : `,concat(/),bytes(0,${hex.length / 2})`} -m bin ${hex}`;
}

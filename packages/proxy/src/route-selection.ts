import type { HostPattern, ProxyRule, ValueMatch } from '@berth/api';
import type { Shares } from './backends.ts';
import { hexOf, namedFetch, normalizedPath, normalizedPrefix, regex } from './config-text.ts';
import type { ConfigLine, ConfigWriter } from './config-writer.ts';

export interface HostValue {
  readonly host: HostPattern;
  readonly singleLabel?: boolean | undefined;
  readonly value: string;
}

/** The actions that set `variable` to the value of the most specific host that matches `sample`. */
export function hostLookup(out: ConfigWriter, variable: string, sample: string, hosts: readonly HostValue[]): string[] {
  const named = hosts.filter(({ host }) => host !== '*').toSorted((a, b) => b.host.length - a.host.length);
  const wildcards = named.filter(({ host }) => host.startsWith('*'));
  const lookup = (converter: string, list: readonly HostValue[], skipped: number) =>
    list.length === 0
      ? []
      : [`${sample},${converter}(${out.map(list.map(({ host, value }) => [host.slice(skipped), value]))})`];
  const expressions = [
    ...lookup(
      'map_str',
      named.filter(({ host }) => !host.startsWith('*')),
      0,
    ),
    ...lookup(
      'field(2,.,0),map_str',
      wildcards.filter(({ singleLabel }) => singleLabel === true),
      2,
    ),
    ...lookup(
      'map_end',
      wildcards.filter(({ singleLabel }) => singleLabel !== true),
      1,
    ),
    ...hosts.filter(({ host }) => host === '*').map(({ value }) => `str(${value})`),
  ];
  return firstFound(variable, expressions);
}

function firstFound(variable: string, expressions: readonly string[]): string[] {
  return expressions.map(
    (expression, index) =>
      `set-var(${variable}) ${expression}${index === 0 ? '' : ` unless { var(${variable}) -m found }`}`,
  );
}

/**
 * Sets `txn.route` to the name of a backend. Two map lookups by host and path decide most requests, however many routes
 * there are. Where further conditions or weights apply, the maps return the name of a choice, which rules then resolve.
 */
export class RouteSelection {
  readonly #out: ConfigWriter;
  readonly #phase: string;
  readonly #sharesOf: (route: string) => Shares;
  readonly #exact = new Map<string, string>();
  readonly #prefixes = new Map<string, string>();
  readonly #conditions: ConfigLine[] = [];
  readonly #weights: ConfigLine[] = [];
  readonly #weighted = new Map<string, string>();
  readonly #acls = new Map<ProxyRule, string>();

  constructor(out: ConfigWriter, phase: 'http-request' | 'tcp-request content', sharesOf: (route: string) => Shares) {
    this.#out = out;
    this.#phase = phase;
    this.#sharesOf = sharesOf;
  }

  /** `id` is the value of `txn.vhost` for this host. */
  addHost(id: string, rules: readonly ProxyRule[]): void {
    const paths = rules.map(({ path: { type, value } }) => {
      return { type, path: type === 'prefix' ? `${normalizedPrefix(value)}/` : normalizedPath(value) };
    });
    const choices = new Map<string, string>();
    for (const { type, path } of [{ type: 'prefix', path: '/' }, ...paths]) {
      const map = type === 'exact' ? this.#exact : this.#prefixes;
      if (type === 'regex' || map.has(id + path)) continue;
      const covered = type === 'exact' ? `${path}/` : path;
      const candidates: number[] = [];
      for (const [index, other] of paths.entries()) {
        const mayMatch =
          other.type === 'regex' ||
          (other.type === 'prefix' ? covered.startsWith(other.path) : type === 'exact' && other.path === path);
        if (mayMatch) candidates.push(index);
        if (mayMatch && !isConditional(rules[index])) break;
      }
      const choice = choices.get(candidates.join()) ?? this.#choice(candidates.flatMap((index) => rules[index] ?? []));
      choices.set(candidates.join(), choice);
      map.set(id + path, choice);
    }
  }

  /** The backend of a route, or the choice among its backends. */
  destination(route: string): string {
    const shares = this.#sharesOf(route);
    if (shares.length === 1 && shares[0] !== undefined) return shares[0].backend;
    const known = this.#weighted.get(route);
    if (known !== undefined) return known;
    const choice = this.#out.name('choice');
    this.#weighted.set(route, choice);
    let remaining = shares.reduce((sum, { weight }) => sum + weight, 0);
    for (const { backend, weight } of shares) {
      const chance = weight === remaining ? '' : ` { rand(${remaining}) lt ${weight} }`;
      this.#weights.push({ text: this.#resolve(choice, backend, chance), owner: route });
      remaining -= weight;
    }
    return choice;
  }

  /** Writes the lookups by `txn.vhost` and `txn.path` into the current section. */
  writePathLookup(): void {
    const key = 'var(txn.vhost),concat(,txn.path';
    const expressions = [
      ...(this.#exact.size === 0 ? [] : [`${key}),map_str(${this.#out.map(this.#exact)})`]),
      ...(this.#prefixes.size === 0 ? [] : [`${key},/),map_beg(${this.#out.map(this.#prefixes)})`]),
    ];
    this.#out.add(firstFound('txn.route', expressions).map((action) => `${this.#phase} ${action}`));
  }

  /** Writes the rules that resolve choices into the current section. They must be its last rules. */
  writeChoices(): void {
    const lines = [...this.#conditions, ...this.#weights];
    if (lines.length > 0 && this.#phase === 'http-request')
      this.#out.add(['http-request allow unless { var(txn.route) -m beg choice }']);
    for (const { text, owner } of lines) this.#out.add([text], owner);
    this.#out.add(['use_backend %[var(txn.route)]']);
  }

  #choice(rules: readonly ProxyRule[]): string {
    const [first] = rules;
    if (first === undefined) return 'unmatched';
    if (!isConditional(first)) return this.destination(first.route);
    const choice = this.#out.name('choice');
    for (const rule of rules) {
      const text = this.#resolve(choice, this.destination(rule.route), this.#aclsOf(rule));
      this.#conditions.push({ text, owner: rule.route });
    }
    return choice;
  }

  #resolve(choice: string, destination: string, conditions: string): string {
    return `${this.#phase} set-var(txn.route) str(${destination}) if { var(txn.route) -m str ${choice} }${conditions}`;
  }

  #aclsOf(rule: ProxyRule): string {
    const names =
      this.#acls.get(rule) ??
      criteriaOf(rule)
        .map((criterion) => {
          const name = this.#out.name('match');
          this.#conditions.push({ text: `acl ${name} ${criterion}`, owner: rule.route });
          return ` ${name}`;
        })
        .join('');
    this.#acls.set(rule, names);
    return names;
  }
}

export function isConditional(rule: ProxyRule | undefined): boolean {
  const { path, method, headers = [], query = [] } = rule ?? {};
  return path?.type === 'regex' || method !== undefined || headers.length + query.length > 0;
}

function criteriaOf({ path, method, headers = [], query = [] }: ProxyRule): string[] {
  return [
    ...(method === undefined ? [] : [`method,hex -m str ${hexOf(method)}`]),
    ...(path.type === 'regex' ? [`var(txn.path) -m reg -- ${regex(path.value, 'whole', path)}`] : []),
    ...headers.map((match) => `${namedFetch('req.fhdr', match.name)} ${comparison(match)}`),
    ...query.map((match) => `${namedFetch('urlp', match.name, ',url_dec(1)')} ${comparison(match)}`),
  ];
}

function comparison({ type, value }: ValueMatch): string {
  if (type === 'regex') return `-m reg -- ${regex(value, 'whole')}`;
  return value === '' ? '-m len 0' : `-m bin ${hexOf(value)}`;
}

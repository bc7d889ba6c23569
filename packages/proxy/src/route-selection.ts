import type { HostPattern, PathMatch, ProxyRule, ValueMatch } from '@berth/api';
import type { Shares } from './backends.ts';
import { hexOf, namedFetch, regex } from './config-text.ts';
import type { ConfigLine, ConfigWriter } from './config-writer.ts';
import { isConditional, lookupPath, pathLookups } from './path-lookups.ts';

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
 * A choice by conditions is `choice:HOST:POSITION:DESTINATION`: the conditional rules of the host before that position
 * are tried, and the destination applies if none matches. Each rule is therefore written once for its host.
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
    for (const { type, path, certain, conditional } of pathLookups(rules)) {
      const route = rules[certain]?.route;
      const destination = route === undefined ? 'unmatched' : this.destination(route);
      const value = conditional < certain ? `choice:${id}:${certain}:${destination}` : destination;
      (type === 'exact' ? this.#exact : this.#prefixes).set(id + path, value);
    }
    if (rules.some(isConditional)) this.#conditions.push({ text: `acl ${id} var(txn.route) -m beg choice:${id}:` });
    for (const [position, rule] of rules.entries()) {
      if (!isConditional(rule)) continue;
      const conditions = `${id} { var(txn.route),field(3,:) -m int gt ${position} }${this.#aclsOf(rule)}`;
      const text = `${this.#phase} set-var(txn.route) str(${this.destination(rule.route)}) if ${conditions}`;
      this.#conditions.push({ text, owner: rule.route });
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
    const text = `${this.#phase} set-var(txn.route) var(txn.route),field(4,:) if { var(txn.route) -m beg choice: }`;
    const lines: ConfigLine[] = [
      ...this.#conditions,
      ...(this.#conditions.length > 0 ? [{ text }] : []),
      ...this.#weights,
    ];
    if (lines.length > 0 && this.#phase === 'http-request')
      this.#out.add(['http-request allow unless { var(txn.route) -m beg choice }']);
    for (const { text, owner } of lines) this.#out.add([text], owner);
    this.#out.add(['use_backend %[var(txn.route)]']);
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

function pathCriterion(path: PathMatch): string {
  if (path.type === 'regex') return `var(txn.path) -m reg -- ${regex(path.value, 'whole', path)}`;
  const hex = hexOf(lookupPath(path));
  return path.type === 'exact' ? `var(txn.path) -m bin ${hex}` : `var(txn.path),concat(/),hex -m beg ${hex}`;
}

function criteriaOf({ path, method, headers = [], query = [] }: ProxyRule): string[] {
  return [
    ...(method === undefined ? [] : [`method,hex -m str ${hexOf(method)}`]),
    pathCriterion(path),
    ...headers.map((match) => `${namedFetch('req.fhdr', match.name)} ${comparison(match)}`),
    ...query.map((match) => `${namedFetch('urlp', match.name, ',url_dec(1)')} ${comparison(match)}`),
  ];
}

function comparison({ type, value }: ValueMatch): string {
  if (type === 'regex') return `-m reg -- ${regex(value, 'whole')}`;
  return value === '' ? '-m len 0' : `-m bin ${hexOf(value)}`;
}

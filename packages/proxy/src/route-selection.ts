import type { HostPattern, PathMatch, ProxyRoute, ProxyRule, ValueMatch } from '@berth/api';
import type { Backends } from './backends.ts';
import { hexOf, namedFetch, regex, word } from './config-text.ts';
import type { ConfigLine, ConfigWriter } from './config-writer.ts';
import { isSet } from './filter-context.ts';
import { isConditional, lookupPath, pathLookups } from './path-lookups.ts';
import { isProtected, keepsPath } from './route-filters.ts';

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
  /** The valid routes that can be chosen, by the names of their backends. */
  readonly routes: Map<string, ProxyRoute> = new Map();
  readonly #out: ConfigWriter;
  readonly #phase: string;
  readonly #mode: 'http' | 'tcp';
  readonly #backends: Backends;
  readonly #definitions: ConfigLine[] = [];
  /** The destinations that keep some clients out. */
  readonly #protected = new Set<string>();
  #keepsPaths = false;
  readonly #exact = new Map<string, string>();
  readonly #prefixes = new Map<string, string>();
  readonly #conditions: ConfigLine[] = [];
  readonly #weights: ConfigLine[] = [];
  readonly #weighted = new Map<string, string>();
  readonly #acls = new Map<ProxyRule, string>();

  constructor(out: ConfigWriter, mode: 'http' | 'tcp', backends: Backends) {
    this.#out = out;
    this.#phase = mode === 'http' ? 'http-request' : 'tcp-request content';
    this.#mode = mode;
    this.#backends = backends;
  }

  /** `id` is the value of `txn.vhost` for this host. */
  addHost(id: string, rules: readonly ProxyRule[]): void {
    for (const { type, path, certain, conditional } of pathLookups(rules)) {
      const route = rules[certain]?.route;
      const destination = route === undefined ? 'unmatched' : this.#pathDestination(route);
      const value = conditional < certain ? `choice:${id}:${certain}:${destination}` : destination;
      (type === 'exact' ? this.#exact : this.#prefixes).set(id + path, value);
    }
    if (rules.some(isConditional)) this.#definitions.push({ text: `acl ${id} var(txn.route) -m beg choice:${id}:` });
    for (const [position, rule] of rules.entries()) {
      if (!isConditional(rule)) continue;
      const { route: owner, path } = rule;
      const isCandidate = `${id} { var(txn.route),field(3,:) -m int gt ${position} }`;
      const destination = this.#pathDestination(owner);
      const text = `http-request set-var(txn.route) str(${destination}) if ${isCandidate}${this.#aclsOf(rule)}`;
      this.#conditions.push({ text, owner });
      if (path.type !== 'regex' || !this.#protected.has(destination)) continue;
      // This expression fails only at the limit of backtracking, where the request must not go on to the next rule.
      const isDecided = this.#acl(`var(txn.path) -m reg -- ${regex(`(?:${path.value})$|`, 'start', path)}`, owner);
      this.#conditions.push({ text: `http-request deny deny_status 400 if ${isCandidate} !${isDecided}`, owner });
    }
  }

  #pathDestination(key: string): string {
    const [route, destination] = [this.#backends.route(key), this.destination(key)];
    if (isProtected(route)) this.#protected.add(destination);
    this.#keepsPaths ||= keepsPath(route);
    return destination;
  }

  /** The backend of a route, or the choice among its backends. */
  destination(route: string): string {
    const shares = this.#backends.of(route, this.#mode);
    const entry = this.#backends.route(route);
    if (entry !== undefined) for (const { backend } of shares) this.routes.set(backend, entry);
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
    const lookup = firstFound('txn.route', expressions).map((action) => `http-request ${action}`);
    const finish = 'http-request allow unless unusual || { var(txn.route) -m beg choice }';
    this.#out.add([...lookup, finish]);
    this.#write(this.#definitions);
    this.#writeConditions();
    this.#out.add([finish]);
    if (this.#protected.size > 0) {
      // Some servers decode slashes, read a backslash as a slash, or leave out path parameters.
      const decoded = word("path,regsub(';[^/]*','',g),regsub('%2F|%5C|\\\\','/',g),regsub('/(?:\\.?/)++','/',g)");
      const isKeptOut = `{ var(txn.route) -m str -f ${this.#out.list([...this.#protected])} }`;
      this.#writeComparison(decoded, 'unusual', expressions, `deny deny_status 400 if ${isKeptOut}`);
    }
    if (this.#keepsPaths) this.#writeComparison('var(txn.raw)', isSet('raw'), expressions, 'unset-var(txn.raw) if');
    else this.#out.add(['http-request unset-var(txn.raw)']);
  }

  /** Chooses the route again for another spelling of the path, and applies `consequence` if the choice differs. */
  #writeComparison(spelling: string, condition: string, expressions: readonly string[], consequence: string): void {
    const add = (actions: readonly string[]) =>
      this.#out.add(actions.map((action) => `http-request ${action} ${condition}`));
    add([
      'set-var(txn.chosen) var(txn.route) if',
      'unset-var(txn.route) if',
      `set-var(txn.path) ${spelling} if`,
      ...expressions.map((expression) => `set-var(txn.route) ${expression} if !${isSet('route')}`),
    ]);
    this.#writeConditions();
    add([`${consequence} !{ var(txn.route),strcmp(txn.chosen) eq 0 }`]);
    this.#out.add(['http-request set-var(txn.route) var(txn.chosen)', 'http-request set-var(txn.path) path']);
  }

  #writeConditions(): void {
    if (this.#conditions.length === 0) return;
    this.#write(this.#conditions);
    this.#out.add(['http-request set-var(txn.route) var(txn.route),field(4,:) if { var(txn.route) -m beg choice: }']);
  }

  /** Writes the rules that choose by weight into the current section. They must be its last rules. */
  writeChoices(exceptions: readonly string[] = []): void {
    this.#write(this.#weights);
    this.#out.add([...exceptions, 'use_backend %[var(txn.route)]']);
  }

  #write(lines: readonly ConfigLine[]): void {
    for (const { text, owner } of lines) this.#out.add([text], owner);
  }

  #acl(criterion: string, owner: string): string {
    const name = this.#out.name('match');
    this.#definitions.push({ text: `acl ${name} ${criterion}`, owner });
    return name;
  }

  #resolve(choice: string, destination: string, conditions: string): string {
    return `${this.#phase} set-var(txn.route) str(${destination}) if { var(txn.route) -m str ${choice} }${conditions}`;
  }

  #aclsOf(rule: ProxyRule): string {
    const names =
      this.#acls.get(rule) ??
      criteriaOf(rule)
        .map((criterion) => ` ${this.#acl(criterion, rule.route)}`)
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

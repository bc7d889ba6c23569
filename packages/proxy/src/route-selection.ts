import type { HostPattern, ProxyRoute, ProxyRule } from '@berth/api';
import type { Backends } from './backends.ts';
import { refusal } from './bounded-expression.ts';
import type { ConfigLine, ConfigWriter } from './config-writer.ts';
import { decodedPaths, decodingRules, hasInvalidQuery, hasStages } from './decoded-paths.ts';
import { chosenBackend, isSet } from './filter-context.ts';
import { exceptionsOf, isConditional, type PathForm, pathHex, pathLookups } from './path-lookups.ts';
import { isProtected, keepsPath } from './route-filters.ts';
import { HostConditions, meterRules } from './rule-conditions.ts';

/** The rules of all hosts, for one form of the path. */
interface Lookup {
  readonly exact: Map<string, string>;
  readonly prefix: Map<string, string>;
  readonly conditions: ConfigLine[];
}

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
 * The destination of an exception to a protected rule ends in `@POSITION`, which tells it from other rules of its route.
 */
export class RouteSelection {
  /** The valid routes that can be chosen, by the names of their backends. */
  readonly routes: Map<string, ProxyRoute> = new Map();
  readonly #out: ConfigWriter;
  readonly #phase: string;
  readonly #mode: 'http' | 'tcp';
  readonly #backends: Backends;
  readonly #definitions: ConfigLine[] = [];
  /** The destinations that keep some clients out, and the exceptions to them. */
  readonly #protected = new Set<string>();
  readonly #protectedHosts: string[] = [];
  /** The hosts that protect a path with an escape, which a client can also send without it. */
  readonly #escapingHosts: string[] = [];
  /** The hosts that protect a route by a parameter of the query. */
  readonly #queryHosts: string[] = [];
  #keepsPaths = false;
  #isMetered = false;
  readonly #lookups: Record<PathForm, Lookup> = {
    encoded: { exact: new Map(), prefix: new Map(), conditions: [] },
    decoded: { exact: new Map(), prefix: new Map(), conditions: [] },
  };
  readonly #weights: ConfigLine[] = [];
  readonly #weighted = new Map<string, string>();
  readonly #acls = new Map<string, string>();

  constructor(out: ConfigWriter, mode: 'http' | 'tcp', backends: Backends) {
    this.#out = out;
    this.#phase = mode === 'http' ? 'http-request' : 'tcp-request content';
    this.#mode = mode;
    this.#backends = backends;
  }

  /** `id` is the value of `txn.vhost` for this host. */
  addHost(id: string, rules: readonly ProxyRule[]): void {
    const routeOf = (rule: ProxyRule) => this.#backends.route(rule.route);
    const guarded = new Set(rules.filter((rule) => isProtected(routeOf(rule))));
    const exceptions = exceptionsOf(rules, (rule) => guarded.has(rule));
    const destinationAt = (position: number): string => {
      const rule = rules[position];
      if (rule === undefined) return 'unmatched';
      const destination = this.destination(rule.route) + (exceptions.has(rule) ? `@${position}` : '');
      if (guarded.has(rule) || exceptions.has(rule)) this.#protected.add(destination);
      this.#keepsPaths ||= keepsPath(routeOf(rule));
      return destination;
    };
    const conditions = new HostConditions({
      rules: rules.filter(isConditional),
      lookups: 2 + (guarded.size > 0 ? decodedPaths.length : 0),
      namespaceOf: (rule) => routeOf(rule)?.source.namespace,
      acl: (criteria, owner) => this.#acl(criteria, owner),
    });
    this.#isMetered ||= conditions.isMetered;
    if (rules.some(isConditional)) this.#definitions.push({ text: `acl ${id} var(txn.route) -m beg choice:${id}:` });
    const add = (form: PathForm): void => {
      const lookup = this.#lookups[form];
      for (const { type, path, certain, conditional } of pathLookups(rules, form)) {
        const value = (conditional < certain ? `choice:${id}:${certain}:` : '') + destinationAt(certain);
        lookup[type].set(form === 'decoded' ? pathHex(id + path) : id + path, value);
      }
      for (const [position, rule] of rules.entries()) {
        if (!isConditional(rule) || (form === 'decoded' && !guarded.has(rule) && !exceptions.has(rule))) continue;
        const applies = `${id} ${conditions.of(rule, position, form)}`;
        const text = `http-request set-var(txn.route) str(${destinationAt(position)}) if ${applies}`;
        lookup.conditions.push({ text, owner: rule.route });
      }
    };
    add('encoded');
    if (guarded.size === 0) return;
    add('decoded');
    this.#protectedHosts.push(id);
    if (guarded.values().some(({ query }) => query?.length)) this.#queryHosts.push(id);
    if (guarded.values().some(({ path }) => path.value.includes('%'))) this.#escapingHosts.push(id);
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
    const out = this.#out;
    const encoded = this.#mapSamples('encoded');
    const finish = 'http-request allow unless unusual || { var(txn.route) -m beg choice }';
    if (this.#queryHosts.length > 0)
      out.add([`${refusal} if ${this.#isOneOf('vhost', this.#queryHosts)} ${hasInvalidQuery}`]);
    if (this.#escapingHosts.length > 0)
      out.add([`http-request set-var(txn.unusual) bool(1) if ${this.#isOneOf('vhost', this.#escapingHosts)}`]);
    out.add([...firstFound('txn.route', encoded).map((action) => `http-request ${action}`), finish]);
    // Without protection, an escaped path that normalization has not changed needs no second choice.
    const isPublic = this.#protectedHosts.length > 0 ? ` !${this.#isOneOf('vhost', this.#protectedHosts)}` : '';
    out.add([`http-request unset-var(txn.unusual) if { var(txn.raw),strcmp(txn.path) eq 0 }${isPublic}`, finish]);
    // It always holds. The rule's own action replaces this choice if the conditions after it hold too.
    out.add(['acl choose_undecided str(undecided),set-var(txn.route) -m found']);
    this.#write(this.#definitions);
    if (this.#isMetered) out.add([meterRules.first]);
    const { conditions } = this.#lookups.encoded;
    this.#writeConditions(conditions);
    out.add([finish, 'http-request set-var(txn.chosen) var(txn.route) if unusual']);
    const forget = 'http-request unset-var(txn.raw)';
    if (this.#keepsPaths) this.#writeComparison('var(txn.raw)', encoded, conditions, `${forget} if`);
    else out.add([forget]);
    if (this.#protectedHosts.length > 0) this.#writeProtection();
  }

  /** Refuses a request whose decoded path belongs to another, protected route. */
  #writeProtection(): void {
    const maps = this.#mapSamples('decoded');
    const [full = '', ...stages] = decodedPaths;
    const consequence = `${refusal} if ${this.#isOneOf('route', [...this.#protected, 'undecided'])}`;
    this.#out.add(decodingRules(`unusual ${this.#isOneOf('vhost', this.#protectedHosts)}`));
    this.#writeComparison(full, maps, this.#lookups.decoded.conditions, consequence);
    this.#out.add([`http-request allow unless ${hasStages} || { var(txn.route) -m beg choice }`]);
    for (const stage of stages) {
      this.#out.add([`http-request unset-${stage} if { ${stage},strcmp(txn.full) eq 0 }`]);
      this.#writeComparison(stage, maps, this.#lookups.decoded.conditions, consequence);
    }
  }

  #isOneOf(variable: string, values: Iterable<string>): string {
    return `{ var(txn.${variable}) -m str -f ${this.#out.list([...values])} }`;
  }

  #mapSamples(form: PathForm): string[] {
    const { exact, prefix } = this.#lookups[form];
    return [
      ...(exact.size === 0 ? [] : [`${lookupKey(form, '')},map_str(${this.#out.map(exact)})`]),
      ...(prefix.size === 0 ? [] : [`${lookupKey(form, ',/')},map_beg(${this.#out.map(prefix)})`]),
    ];
  }

  /** Chooses the route again for the sample `path`, if it exists, and applies `consequence` if the choice differs. */
  #writeComparison(
    path: string,
    maps: readonly string[],
    conditions: readonly ConfigLine[],
    consequence: string,
  ): void {
    const exists = `{ ${path} -m found }`;
    this.#out.add([
      `http-request unset-var(txn.route) if ${exists}`,
      `http-request set-var(txn.path) ${path}`,
      ...maps.map((sample) => `http-request set-var(txn.route) ${sample} unless ${isSet('route')}`),
    ]);
    this.#writeConditions(conditions);
    this.#out.add([
      ...(decodedPaths.includes(path) ? [`${refusal} if ${exists} !{ ${lookupKey('decoded', ',/')} -m found }`] : []),
      `${consequence} ${exists} !{ var(txn.route),strcmp(txn.chosen) eq 0 }`,
      'http-request set-var(txn.route) var(txn.chosen)',
      `http-request set-var(txn.path) path if ${exists}`,
    ]);
  }

  #writeConditions(conditions: readonly ConfigLine[]): void {
    if (conditions.length === 0) return;
    if (this.#isMetered) this.#out.add([meterRules.before]);
    this.#write(conditions);
    if (this.#isMetered) this.#out.add([meterRules.after]);
    this.#out.add(['http-request set-var(txn.route) var(txn.route),field(4,:) if { var(txn.route) -m beg choice: }']);
  }

  /** Writes the rules that choose by weight into the current section. They must be its last rules. */
  writeChoices(exceptions: readonly string[] = []): void {
    const hasPositions = this.#protected.values().some((destination) => destination.includes('@'));
    this.#write(this.#weights);
    this.#out.add([...exceptions, `use_backend %[${hasPositions ? chosenBackend : 'var(txn.route)'}]`]);
  }

  #write(lines: readonly ConfigLine[]): void {
    for (const { text, owner } of lines) this.#out.add([text], owner);
  }

  #acl(criteria: readonly string[], owner: string): string {
    // HAProxy can reject an expression, which must then be traced to each of its routes.
    const key = [/ -m reg |regsub/.test(criteria.join()) ? owner : '', ...criteria].join('\n');
    const known = this.#acls.get(key);
    if (known !== undefined) return known;
    const name = this.#out.name('match');
    this.#acls.set(key, name);
    for (const criterion of criteria) this.#definitions.push({ text: `acl ${name} ${criterion}`, owner });
    return name;
  }

  #resolve(choice: string, destination: string, conditions: string): string {
    return `${this.#phase} set-var(txn.route) str(${destination}) if { ${chosenBackend} -m str ${choice} }${conditions}`;
  }
}

function lookupKey(form: PathForm, end: string): string {
  return `var(txn.vhost),concat(,txn.path${end})${form === 'decoded' ? ',hex' : ''}`;
}

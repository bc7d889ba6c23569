import type { ExternalAuth, RouteSource } from '@berth/api';
import { addressPatterns } from './address-patterns.ts';
import { refusal } from './bounded-expression.ts';
import { hexOf } from './config-text.ts';

/** What the filters of one route need outside its backends. The functions may begin sections. */
export interface RouteContext {
  readonly source: RouteSource;
  readonly authSocket: string;
  readonly passwordSocket: string;
  /** See `countsBodies`. */
  readonly countsBodies: boolean;
  /** The rules set the reasons for the request log. The budget of a route does not count those lines. */
  readonly logsRequests?: boolean | undefined;
  /** The name of a file with these lines. */
  list(lines: readonly string[]): string;
  /** The name of the backend that reaches the authentication server. */
  authBackend(auth: ExternalAuth): string;
  /** The name of the table that counts the open requests of the route's namespace. */
  concurrencyTable(): string;
}

export interface FilterContext extends RouteContext {
  /** Tells the variables and ACLs of this filter from those of the route's other filters. */
  readonly id: string;
  /** How many filters of the same type precede this one. */
  readonly ordinal: number;
  /** The steps for one evaluation of one of its regular expressions. */
  readonly steps: number;
}

export interface FilterRules {
  readonly request: readonly string[];
  /** Actions of `http-after-response`, each followed by its conditions. */
  readonly response?: readonly (readonly [action: string, ...conditions: string[]])[];
}

/** The sample with the backend that `RouteSelection` has chosen. */
export const chosenBackend = 'var(txn.route),field(1,@)';

/** A configuration line has at most 64 words. */
const inlineRangesMax = 8;

/** The condition that the address `sample` is in one of the checked CIDRs. */
export function inRanges(files: Pick<RouteContext, 'list'>, sample: string, ranges: readonly string[]): string {
  if (ranges.length === 0) return 'FALSE';
  const patterns = addressPatterns(ranges);
  return `{ ${sample} -m ip ${patterns.length > inlineRangesMax ? `-f ${files.list(patterns)}` : patterns.join(' ')} }`;
}

export function isSet(variable: string): string {
  return `{ var(txn.${variable}) -m found }`;
}

/** The end of a rule that applies if all conditions hold. */
export function when(...conditions: readonly string[]): string {
  return conditions.length === 0 ? '' : ` if ${conditions.join(' ')}`;
}

/** Sets a variable to a log-format expression. Version 2.4 has no `set-var-fmt`. */
export function formatInto(variable: string, format: string, converters = ''): string[] {
  return [
    `http-request set-header x-berth-value ${format}`,
    `http-request set-var(txn.${variable}) req.fhdr(x-berth-value)${converters}`,
    'http-request del-header x-berth-value',
  ];
}

/**
 * The conditions that the client is in one of the CIDRs. An authentication request comes from the proxy's address,
 * which must give another namespace no access.
 */
export function isAdmitted(context: RouteContext, ranges: readonly string[]): string {
  const isOwn = `{ var(txn.asker) -m str client ${namespaceId(context.source)} }`;
  return `${inRanges(context, 'var(txn.client)', ranges)} ${isOwn}`;
}

export function namespaceId({ namespace }: RouteSource): string {
  return `n${hexOf(namespace)}`;
}

/** The rules that recognize the clients that skip a filter, and the conditions for all other clients. */
export function exemption(
  context: FilterContext,
  ranges: readonly string[] = [],
): { rules: string[]; applies: string[] } {
  if (ranges.length === 0) return { rules: [], applies: [] };
  const variable = `${context.id}_exempt`;
  return {
    rules: [`http-request set-var(txn.${variable}) bool(1) if ${isAdmitted(context, ranges)}`],
    applies: [`!${isSet(variable)}`],
  };
}

/**
 * Sets a variable on which a guard or a rewrite depends. HAProxy skips an action whose sample gives no value, so the
 * second rule then refuses the request. The conditions are evaluated once.
 */
export function setOrRefuse(variable: string, sample: string, ...conditions: readonly string[]): string[] {
  const due = `${variable}_due`;
  return [
    `http-request set-var(txn.${variable}) ${sample}${when(...conditions, `{ bool(1),set-var(txn.${due}) -m found }`)}`,
    `${refusal} if ${isSet(due)} !${isSet(variable)}`,
  ];
}

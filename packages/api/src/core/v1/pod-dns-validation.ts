import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import type { PodSpec } from './pod-spec.ts';

/** Limits of the resolver library of the containers (resolv.conf(5)). */
const nameserversMax = 3;
const searchesMax = 32;
const searchCharactersMax = 2048;

export function checkDns({ dnsPolicy, dnsConfig }: PodSpec, errors: FieldErrorList): void {
  const nameservers = dnsConfig?.nameservers ?? [];
  if (dnsPolicy === 'None' && nameservers.length === 0) {
    errors.required(
      dnsConfig === undefined ? 'dnsConfig' : 'dnsConfig.nameservers',
      'must provide at least one DNS nameserver when `dnsPolicy` is None',
    );
  }
  if (nameservers.length > nameserversMax) {
    errors.invalid('dnsConfig.nameservers', nameservers, `must not have more than ${nameserversMax} nameservers`);
  }
  checkSearches(dnsConfig?.searches ?? [], errors);
  dnsConfig?.options?.forEach(({ name }, index) => {
    if (name === undefined || name === '') errors.required(`dnsConfig.options[${index}]`, 'must not be empty');
  });
}

/** The kernel's limit. */
export const hostnameLengthMax = 64;

export function checkHostnameOverride(spec: PodSpec, errors: FieldErrorList): void {
  const { hostnameOverride: name } = spec;
  if (name === undefined) return;
  for (const field of ['setHostnameAsFQDN', 'hostNetwork'] as const)
    if (spec[field] === true) errors.forbidden('hostnameOverride', `may not be specified when ${field} is true`);
  if (name.length > hostnameLengthMax) errors.tooLong('hostnameOverride', hostnameLengthMax);
  const error = checkDnsSubdomain(name);
  if (error !== undefined) errors.invalid('hostnameOverride', name, error);
}

function checkSearches(searches: readonly string[], errors: FieldErrorList): void {
  if (searches.length > searchesMax) {
    errors.invalid('dnsConfig.searches', searches, `must not have more than ${searchesMax} search paths`);
  }
  if (searches.join(' ').length > searchCharactersMax) {
    const rule = `must not have more than ${searchCharactersMax} characters (including spaces) in the search list`;
    errors.invalid('dnsConfig.searches', searches, rule);
  }
  searches.forEach((search, index) => {
    const name = search.endsWith('.') && search !== '.' ? search.slice(0, -1) : search;
    const error = name === '.' ? undefined : checkDnsSubdomain(withoutUnderscores(name));
    if (error !== undefined) errors.invalid(`dnsConfig.searches[${index}]`, search, error);
  });
}

/** Labels of a search domain may begin with an underscore, or have some inside. */
function withoutUnderscores(name: string): string {
  return name.replace(/(^|\.)_(?=[a-z0-9])/g, '$1a').replaceAll('_', '-');
}

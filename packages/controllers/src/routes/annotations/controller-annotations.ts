import { nameSuggestion } from '@berth/api';
import { traefikAnnotationPrefix } from '@berth/api/ingress';
import type { AnnotationRow } from './annotation-row.ts';
import { nginxRows } from './nginx-annotation-rows.ts';
import { traefikRows } from './traefik-annotation-rows.ts';
import { vendorRows } from './vendor-annotation-rows.ts';

/** The Ingress annotations of known controllers. */
export const controllerAnnotations: readonly AnnotationRow[] = [...nginxRows, ...traefikRows, ...vendorRows];

const exactRows = new Map(controllerAnnotations.filter(({ key }) => !key.endsWith('*')).map((row) => [row.key, row]));
const wildcardRows = controllerAnnotations
  .filter(({ key }) => key.endsWith('*'))
  .map((row) => ({ start: row.key.slice(0, -1), row }))
  .sort((left, right) => right.start.length - left.start.length);
const keysByPrefix = Map.groupBy(exactRows.keys(), prefixOf);
const prefixes = [...keysByPrefix.keys()];

const accessControl =
  /auth|jwt|oidc|snippet|(?:allow|deny|white|black|block)[-_]?list|source-?range|waf|modsec|mtls|plugin|middleware|entry-?point/i;
const protectiveNames = [...exactRows.values()]
  .filter(({ key, treatment }) => treatment === 'refused' || (treatment === 'applied' && accessControl.test(key)))
  .map(({ key }) => nameOf(key));

function prefixOf(key: string): string {
  return key.slice(0, key.indexOf('/') + 1);
}

function nameOf(key: string): string {
  return key.slice(key.indexOf('/') + 1);
}

export function annotationRow(key: string): AnnotationRow | undefined {
  return exactRows.get(key) ?? wildcardRows.find(({ start }) => key.startsWith(start))?.row;
}

export interface AnnotationProblem {
  readonly list: 'errors' | 'warnings' | 'notes';
  readonly message: string;
}

export function refusal(key: string, remedy: string): string {
  return `annotation ${key} is not supported, and ignoring it could expose the application; ${remedy}`;
}

/** Undefined if Berth applies the annotation, does what it asks anyway, or does not know its controller. */
export function annotationProblem(key: string, value: string): AnnotationProblem | undefined {
  const row = annotationRow(key) ?? misspelledPrefix(key) ?? withoutSlash(key);
  if (row === undefined || row.treatment === 'applied') return undefined;
  if (row.treatment === 'tuning')
    return { list: 'notes', message: `annotation ${key} only tunes ${row.controller}, and is not needed` };
  const plain = value.trim().toLowerCase();
  if (row.harmless?.includes(plain) === true) return undefined;
  const isUnknown = row.key.endsWith('/*');
  const suggestion = isUnknown ? nameSuggestion(key, keysByPrefix.get(prefixOf(key)) ?? []) : '';
  const remedy = suggestion.slice('; '.length) || row.remedy;
  if (row.treatment === 'refused' || (isUnknown && mayProtect(nameOf(key)) && !['', 'false', 'off'].includes(plain)))
    return { list: 'errors', message: refusal(key, remedy) };
  return { list: 'warnings', message: `annotation ${key} is not supported, and is ignored; ${remedy}` };
}

function mayProtect(name: string): boolean {
  return accessControl.test(name) || nameSuggestion(name, protectiveNames) !== '';
}

const appliedKeys = new Map(
  controllerAnnotations
    .filter(({ key, treatment }) => treatment === 'applied' || key.endsWith('/plugins'))
    .map(({ key }) => [nameOf(key), key] as const)
    .reverse(),
);

/** The row for a known name after a prefix that only resembles a known one. */
function misspelledPrefix(key: string): AnnotationRow | undefined {
  const [prefix, meant] = [prefixOf(key), appliedKeys.get(nameOf(key))];
  if (meant === undefined) return undefined;
  if (!/^$|nginx|ingress|traefik|haproxy/.test(prefix) && nameSuggestion(prefix, prefixes) === '') return undefined;
  return { controller: '', key: '/*', treatment: 'ignored', remedy: `did you mean ${meant}?` };
}

/** The row for a Docker label of Traefik, or for a known prefix with another character in place of its slash. */
function withoutSlash(key: string): AnnotationRow | undefined {
  if (key.includes('/')) return undefined;
  const prefix = prefixes.find((each) => each !== '' && key.startsWith(each.slice(0, -1)));
  if (prefix !== undefined)
    return {
      controller: '',
      key: '/*',
      treatment: 'ignored',
      remedy: `did you mean ${prefix}${key.slice(prefix.length)}?`,
    };
  if (!key.startsWith('traefik.')) return undefined;
  return {
    controller: 'Traefik',
    key,
    treatment: /^traefik\.frontend\.(?:auth|whitelist)|\.middlewares$/i.test(key) ? 'refused' : 'ignored',
    remedy: `it is a Docker label, so remove it or use an annotation with the prefix ${traefikAnnotationPrefix}`,
    harmless: [''],
  };
}

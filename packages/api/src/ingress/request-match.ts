import { isJsonObject } from '../patch/patch-error.ts';
import type { ProxyRule } from './route-table.ts';

/** On an Ingress: the parts of a router's rule that its spec cannot express, as a `RequestMatch` in JSON. */
export const requestMatchAnnotation = 'berth.dev/request-match';

export interface RequestMatch extends Pick<ProxyRule, 'method' | 'headers' | 'query'> {
  /** Replaces the paths of the spec. It must match the whole path. */
  readonly pathPattern?: string;
}

/** A longer annotation is invalid. */
const requestMatchLengthMax = 16_384;

/** Undefined for an invalid annotation. */
export function parseRequestMatch(text: string): RequestMatch | undefined {
  if (text.length > requestMatchLengthMax) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) && Object.entries(value).every(isField) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isField([key, value]: readonly [string, unknown]): boolean {
  if (key === 'method' || key === 'pathPattern') return typeof value === 'string';
  return (key === 'headers' || key === 'query') && Array.isArray(value) && value.every(isValueMatch);
}

function isValueMatch(match: unknown): boolean {
  if (!isJsonObject(match) || Object.keys(match).length !== 3) return false;
  const { name, type, value } = match;
  return typeof name === 'string' && typeof value === 'string' && (type === 'exact' || type === 'regex');
}

/** A regular expression that matches exactly this text. */
export function literalPattern(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}

/** Traefik's expressions match any part of a text. The result matches the whole of the same texts. */
export function wholeTextPattern(pattern: string): string {
  return pattern.startsWith('^/') && !pattern.includes('|') ? `${pattern.slice(1)}.*` : `.*(?:${pattern}).*`;
}

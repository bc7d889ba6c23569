import type { RedirectStatus, RouteFilter } from '@berth/api';
import { literalPattern } from '@berth/api/ingress';
import { hasKnownVariables } from '../annotations/annotation-reader.ts';
import type { Directive } from './nginx-syntax.ts';

/** A `location` block that responds by itself. */
export interface SnippetLocation {
  /** Matches the beginning of the path. */
  readonly pattern: string;
  readonly ignoreCase: boolean;
  /** The length of a prefix. Other locations take precedence over all prefixes. */
  readonly length?: number;
  readonly response: RouteFilter;
}

const silent = /^(?:access_log|log_not_found)$/;

function absolute(url: string): string | undefined {
  if (/^(?:https?|\$scheme):\/\/\S+$/.test(url)) return url;
  return /^(?:\/|\$\d)\S*$/.test(url) ? `$scheme://$http_host${url}` : undefined;
}

/** Redirects every request. Undefined for an invalid URL. */
export function redirectTo(url: string, status: number): RouteFilter | undefined {
  const value = absolute(url);
  if (value === undefined || !hasKnownVariables(value)) return undefined;
  return { type: 'redirectUrl', status: status as RedirectStatus, pattern: '^.+$', value, hasVariables: true };
}

/** The directive `return`. The status 444 closes the connection in nginx, which the proxy cannot do. */
export function returned([code = '', text, ...more]: readonly string[]): RouteFilter | undefined {
  if (more.length > 0) return undefined;
  if (/^30[12378]$/.test(code)) return redirectTo(text ?? '', Number(code));
  if (!/^[245]\d\d$/.test(code) || code === '444' || text?.includes('$') === true) return undefined;
  return { type: 'respond', status: Number(code), ...(text !== undefined && { body: text }) };
}

/** The directive `rewrite`, if it redirects. The proxy matches the whole URL, so no part may match the query. */
export function rewriteRedirect([pattern = '', target = '', flag]: readonly string[]): RouteFilter | undefined {
  const [, body, end] = /^\^((?:[\w/()*+?.-]|\\[./])*)(\$?)$/.exec(pattern) ?? [];
  const value = absolute(target.replace(/\?$/, ''));
  if (body === undefined || body.includes('(?') || value === undefined || value.includes('?')) return undefined;
  const queryGroup = body.split('(').length;
  if (queryGroup > 9 || !hasKnownVariables(value.replaceAll(/\$[1-9]/g, ''))) return undefined;
  if (flag !== 'redirect' && flag !== 'permanent') return undefined;
  // Otherwise the expression could match the end of the host.
  if (!/^$|^\(?\\?\/(?![?*])/.test(body)) return undefined;
  return {
    type: 'redirectUrl',
    status: flag === 'permanent' ? 301 : 302,
    pattern: `^https?://[^/]+${body.replaceAll(/(?<!\\)\./g, '[^?]')}${end === '' ? '[^?]*' : ''}(\\?.*|)$`,
    value: target.endsWith('?') ? value : `${value}$${queryGroup}`,
    hasVariables: true,
  };
}

export function locationOf({ words, block = [] }: Directive): SnippetLocation | undefined {
  const [, modifier, path] = /^(=|\^~|~\*?|(?=\/)) ?(\S+)$/.exec(words.join(' ')) ?? [];
  const response = responseOf(block.filter(({ name }) => !silent.test(name)));
  if (path === undefined || response === undefined) return undefined;
  const location = { response, ignoreCase: modifier === '~*' };
  if (modifier === '=') return { ...location, pattern: `${literalPattern(path)}$` };
  if (modifier?.startsWith('~') === true) return { ...location, pattern: `.*(?:${path})` };
  return { ...location, pattern: literalPattern(path), length: path.length };
}

/** nginx carries out `return` before `deny`. */
function responseOf(block: readonly Directive[]): RouteFilter | undefined {
  const [other, ...more] = block.filter(({ name, words }) => `${name} ${words.join(' ')}` !== 'deny all');
  if (other === undefined) return block.length === 0 ? undefined : { type: 'respond', status: 403 };
  return other.name === 'return' && more.length === 0 ? returned(other.words) : undefined;
}

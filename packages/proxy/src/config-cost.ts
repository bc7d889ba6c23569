import type { ProxyRoute, ProxyRule } from '@berth/api';
import { authRules } from './auth-rules.ts';
import { httpRules } from './backends.ts';
import { isConditional } from './path-lookups.ts';

/** Long text counts as several lines. */
const lineLength = 200;
/** The heading, the namespace's share, the server options and the choice by weight. */
const backendLines = 5;
const authBackendLines = 13;

/** The size of an entry in lines. The time does not depend on the length of its texts. */
export function sizeLines(entry: object): number {
  return Math.ceil(lengthOf(entry) / lineLength);
}

function lengthOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return String(value).length + 3;
  return Object.values(value).reduce((sum: number, each) => sum + lengthOf(each), 2);
}

/** The most lines that the backends of a valid route have, without their endpoints. */
export function routeLines(route: ProxyRoute): number {
  const { action } = route;
  const auth = route.auth === undefined ? [] : authRules(route.auth, '', '');
  const targets = action.type === 'forward' && action.targets.length > 0 ? action.targets : [{ weight: 1 }];
  let count = targets.length * backendLines + (route.auth === undefined ? 0 : authBackendLines);
  for (const target of targets)
    for (const line of httpRules(route, target, auth)) count += Math.ceil(line.length / lineLength);
  return count;
}

/** The most lines that a rule adds to one host of one frontend. */
export function ruleLines(rule: ProxyRule): number {
  const { headers = [], query = [] } = rule;
  return sizeLines(rule) + (isConditional(rule) ? 3 + headers.length + query.length : 0);
}

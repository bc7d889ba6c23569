// Requests the hosts and the usual pages of a stack from the pods of its copy, and compares the answers.

import type { UsualPage } from '@berth/api/requests';
import type { ReportLine } from '@berth/api/stack';
import { errorText, type HostAnswer, type HostRoute, isError, routeFor } from '../releases/host-verdicts.ts';
import { listed } from './report-words.ts';

/** By `HOST/PATH`, the final status of each page that has worked in the control run. */
export type WorkingPages = Readonly<Record<string, number>>;

/** Further pages are not requested. */
const pagesMax = 100;

/**
 * The routes, and the pages below them. A static file is left out, because its name often changes with each build. So is
 * a page behind a middleware that rewrites its path.
 */
export function pagesOf(
  routes: readonly HostRoute[],
  usual: readonly Pick<UsualPage, 'host' | 'path'>[],
): readonly HostRoute[] {
  const pages = usual.flatMap(({ host, path }) => {
    const route = routeFor(routes, host, path);
    return route === undefined || route.isRewritten || route.path === path ? [] : { ...route, key: host + path, path };
  });
  return [...routes, ...pages.slice(0, pagesMax)];
}

/** A host must not begin to give 404. A single page may be removed on purpose. */
export function isBroken(answer: HostAnswer, working: WorkingPages, routes: readonly HostRoute[]): boolean {
  const { key } = answer.route;
  const wasPage = routes.some((each) => each.key === key) && (working[key] ?? Infinity) <= 399;
  return working[key] !== undefined && isError(answer, wasPage ? [key] : []);
}

export function workingPages(answers: readonly HostAnswer[]): WorkingPages {
  return Object.fromEntries(answers.filter((each) => !isError(each)).map(({ route, status }) => [route.key, status]));
}

/** The report of the new release's `answers`. */
export function pageLines(
  answers: readonly HostAnswer[],
  working: WorkingPages,
  routes: readonly HostRoute[],
): readonly ReportLine[] {
  const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'pages', result, text });
  const groups = Object.groupBy(answers, (answer) => {
    const before = working[answer.route.key];
    if (isBroken(answer, working, routes)) return 'broken';
    if (before === undefined) return isError(answer) ? 'unknown' : 'good';
    return before <= 399 && answer.status > 399 ? 'changed' : 'good';
  });
  const { broken = [], changed = [], good = [], unknown = [] } = groups;
  const was = ({ route }: HostAnswer): string => `it answered ${working[route.key]} before`;
  const silent = Object.keys(working).filter((key) => !answers.some(({ route }) => route.key === key));
  return [
    ...(good.length > 0 ? [line('passed', listed(good.map(({ route, status }) => `${route.key} ${status}`)))] : []),
    ...broken.map((each) => line('failed', `${errorText(each)}; ${was(each)}`)),
    ...changed.map((each) => line('warning', `${each.route.key} answers ${each.status}; ${was(each)}`)),
    ...unknown.map((each) => line('unchecked', `${errorText(each)}, and did not work before the release`)),
    ...(silent.length > 0 ? [line('unchecked', `no service of the new release answers for ${listed(silent)}`)] : []),
    ...(routes.length === 0 ? [line('unchecked', 'the stack has no host name, so no page was requested')] : []),
  ];
}

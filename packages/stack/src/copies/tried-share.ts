// Which share of a site's real requests a rehearsal has tried.
import { ApiFailure } from '@berth/api/basics';
import { gapTexts, type PathFigures, pathGroup, type RequestHistory, requestsPath } from '@berth/api/requests';
import type { ReportLine } from '@berth/api/stack';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { HostAnswer } from '../releases/host-verdicts.ts';
import { counted } from './report-words.ts';

type Counts = Pick<PathFigures, 'clientErrors' | 'host' | 'method' | 'path' | 'requests'>;
type Visit = Pick<HostAnswer, 'path'> & { readonly route: Pick<HostAnswer['route'], 'host' | 'path'> };

/** The line names this many of the untried paths. */
const namedMax = 3;

const unknown = (cause: string): ReportLine => ({
  subject: 'pages',
  result: 'unchecked',
  text: `the share of the site's requests that was tried is unknown: ${cause}`,
});

/** Empty for a stack without pages, and for a cluster without proxies of its own. */
export async function triedShareLines(source: DeployContext, visits: readonly Visit[]): Promise<readonly ReportLine[]> {
  if (visits.length === 0) return [];
  const { client, namespace, stack } = source;
  const request = { path: requestsPath(namespace, 'history'), query: { stack, since: '24h' } };
  try {
    const history = await client.json<RequestHistory>(request);
    const [gap] = gapTexts({ ...history, expired: [], lost: [] }, String);
    return [gap === undefined ? triedShareLine(history.paths, visits) : unknown(gap.replace(/\.$/, ''))];
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    return error.code === 404 ? [] : [unknown(error.message)];
  }
}

/** Responses with 4xx are left out, because most of them go to scanners. */
export function triedShareLine(paths: readonly Counts[], visits: readonly Visit[]): ReportLine {
  const tried = new Set(
    visits.flatMap(({ path, route }) => [route.path, path].map((each) => `GET ${route.host}${groupOf(each)}`)),
  );
  const rows = paths
    .map(({ clientErrors, host, method, path, requests }) => ({
      name: method === '' ? 'rare paths' : `${method} ${host}${path}`,
      count: requests - clientErrors,
    }))
    .filter(({ count }) => count > 0);
  const countOf = (own: typeof rows): number => own.reduce((sum, { count }) => sum + count, 0);
  const total = countOf(rows);
  if (total === 0) return unknown('the request log has none of the last day');
  const untried = rows.filter(({ name }) => !tried.has(name)).sort((one, other) => other.count - one.count);
  const percent = (count: number): string => `${Math.floor((100 * count) / total) || (count > 0 ? '<1' : 0)} %`;
  const recent = `the last day's ${counted(total, 'request')}`;
  if (untried.length === 0)
    return { subject: 'pages', result: 'passed', text: `the paths of all of ${recent} were tried, without a login` };
  const named = untried.slice(0, namedMax).map(({ count, name }) => `${name} (${percent(count)})`);
  const more = untried.length > namedMax ? ` and ${untried.length - namedMax} more` : '';
  const tries = `the rehearsal has tried the paths of ${percent(total - countOf(untried))} of ${recent}, without a login`;
  return { subject: 'pages', result: 'unchecked', text: `${named.join(', ')}${more}; ${tries}` };
}

const groupOf = (path: string): string => pathGroup(path.replace(/\?.*/, ''));

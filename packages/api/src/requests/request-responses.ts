// The responses of the routes below `/berth/v1/requests`.
import type { JsonClient } from '../json-client.ts';
import type { RequestFigures } from './request-counts.ts';
import type { RequestRecord } from './request-record.ts';

export type RequestView = 'records' | 'summary' | 'history' | 'pages';

/** Without a namespace, it is the path for the requests that belong to none, such as those for unknown hosts. */
export function requestsPath(namespace: string | undefined, view: RequestView): string {
  return `/berth/v1/${namespace === undefined ? 'unrouted-requests' : `requests/${namespace}`}/${view}`;
}

/** A response has at most this many records. */
export const requestRecordsMax = 5000;

/** What a response lacks. */
export interface RequestGaps {
  /** New requests are not recorded. */
  readonly isOff: boolean;
  /** The nodes whose requests are missing. */
  readonly unreachable: readonly { readonly node: string; readonly reason: string }[];
  /** The records that each node could not keep in this time. They may be of any namespace, and there may be more. */
  readonly lost: readonly { readonly node: string; readonly count: number; readonly until: string }[];
  /** The records of this time that each node has deleted to stay within its disk space. They are counted by hours. */
  readonly expired: readonly { readonly node: string; readonly count: number; readonly until: string }[];
}

export interface NodeRequestRecord extends RequestRecord {
  readonly node: string;
}

export interface RequestList extends RequestGaps {
  /** The oldest comes first. */
  readonly items: readonly NodeRequestRecord[];
  /** The parameter `after` for the records that follow these. */
  readonly next: string;
  /** Further records exist already: with `tail` earlier ones, and otherwise later ones. */
  readonly hasMore: boolean;
}

export interface PathFigures extends RequestFigures {
  /** All three are empty for the sum of the paths that are not listed. */
  readonly method: string;
  readonly host: string;
  /** `*` stands for a number, a UUID or a hash. */
  readonly path: string;
}

export interface ReleaseMark {
  readonly stack: string;
  readonly release: number;
  /** When it began, in RFC 3339. */
  readonly time: string;
}

interface ClientFigures extends Pick<RequestFigures, 'requests' | 'clientErrors' | 'errors' | 'bytes'> {
  readonly client: string;
}

export interface RequestSummary extends RequestGaps {
  readonly total: RequestFigures;
  readonly paths: readonly PathFigures[];
  /** The answers of the proxy itself. */
  readonly reasons: readonly (RequestFigures & { readonly reason: string })[];
  /** Only those with the most requests. */
  readonly clients: readonly ClientFigures[];
  /** The releases that have served these requests, or began in this time. */
  readonly releases: readonly (RequestFigures & Omit<ReleaseMark, 'time'> & { readonly time?: string })[];
}

export interface RequestHistory extends RequestGaps {
  /** The beginning of the first step, in milliseconds since 1970. */
  readonly startMs: number;
  readonly stepMs: number;
  readonly steps: readonly RequestFigures[];
  /** Of the whole hours that the steps touch. */
  readonly paths: readonly PathFigures[];
  readonly releases: readonly ReleaseMark[];
}

export interface UsualPage {
  readonly host: string;
  /** Exactly as clients have requested it. */
  readonly path: string;
  /** The Ingress or route as `KIND/NAME`, and the Service that has answered last. */
  readonly route: string;
  readonly service: string;
  /** Its requests, of which those of earlier days count less. */
  readonly weight: number;
  /** Its name is that of a script, style sheet, image, font or other static file. */
  readonly isAsset: boolean;
}

export interface UsualPageList extends RequestGaps {
  /** By host. Pages precede assets, and the most requested come first. */
  readonly items: readonly UsualPage[];
}

/**
 * The most requested `GET` paths of each host of a stack that have succeeded without a query, cookie or credentials. It
 * needs the permission to get `pods/log`. A `GET` can have effects, so request them only from a copy of the stack.
 */
export function usualPages(
  client: JsonClient,
  site: { readonly namespace: string; readonly stack?: string | undefined; readonly route?: string | undefined },
): Promise<UsualPageList> {
  return client.json({ path: requestsPath(site.namespace, 'pages'), query: { stack: site.stack, route: site.route } });
}

/** One sentence for each gap, for the command and the dashboard. `timeText` formats a time in RFC 3339. */
export function gapTexts(gaps: RequestGaps, timeText: (time: string) => string): readonly string[] {
  const records = (count: number): string => `${count.toLocaleString('en')} ${count === 1 ? 'record' : 'records'}`;
  return [
    ...(gaps.isOff
      ? ['The request log is off. An administrator turns it on with "berth network request-log on".']
      : []),
    ...gaps.unreachable.map(({ node, reason }) => `The requests through node ${node} are missing: ${reason}.`),
    ...gaps.lost.map(
      ({ count, node, until }) =>
        `Node ${node} has lost at least ${records(count)} of this or other sites, last at ${timeText(until)}.`,
    ),
    ...gaps.expired.map(
      ({ count, node, until }) =>
        `Node ${node} has deleted ${records(count)} until ${timeText(until)} to stay within its disk space.`,
    ),
  ];
}

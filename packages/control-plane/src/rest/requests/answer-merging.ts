// Each view takes the answers of the nodes one at a time, so that its memory does not grow with their number.
import { badRequest, formatTime } from '@berth/api';
import {
  addTotals,
  figuresOf,
  type LoggedRelease,
  type NodeAnswer,
  type NodeQuestion,
  type NodeRequestRecord,
  noTotals,
  otherKey,
  type PathFigures,
  pathRank,
  type RequestGaps,
  type RequestHistory,
  type RequestList,
  type RequestSummary,
  TotalsTable,
  type UsualPage,
  type UsualPageList,
} from '@berth/api/requests';

export interface Merge<Response extends RequestGaps = RequestGaps> {
  questionFor?(node: string): NodeQuestion;
  add(answer: NodeAnswer, node: string): void;
  result(): Omit<Response, keyof RequestGaps>;
}

/** A response lists this many paths and clients. The other paths are in one sum. */
const listedPathsMax = 200;
const listedClientsMax = 20;
const mergedKeysMax = 2000;
/** A host has at most this many usual pages, and this many assets. */
const usualPagesMax = 20;
const usualAssetsMax = 5;
/** After a tail, a node that did not answer begins this long before it. */
const catchUpMs = 60_000;

/** `after` is `SINCE~FLOOR~NODE:ID~…`. The nodes that it does not name begin at the time `FLOOR`. */
export function recordMerge(question: NodeQuestion, after: string | undefined, nowMs: number): Merge<RequestList> {
  const { isTail, limit = 0 } = question;
  if (after !== undefined && (isTail || !/^\d{1,14}~\d{1,14}(?:~[a-z\d.-]+:\d{1,16})*$/.test(after)))
    throw badRequest(
      `after: expected the field next of an earlier response, without tail, got ${JSON.stringify(after)}`,
    );
  const [since = question.sinceMs, floor = since, ...places] = after?.split('~') ?? [];
  const [sinceMs, floorMs] = [Number(since), Number(floor)];
  const ids = new Map(places.map((place) => place.split(':')).map(([node = '', id]) => [node, Number(id)]));
  const ends: { node: string; endId: number; lastId: number | undefined }[] = [];
  let rows: { readonly order: string; readonly record: NodeRequestRecord }[] = [];
  let hasMore = false;
  return {
    questionFor: (node) => ({ ...question, afterId: ids.get(node), sinceMs: ids.has(node) ? sinceMs : floorMs }),
    add({ endId, hasMore: isCut, records = [] }, node) {
      // The records of a node keep their order also if its clock was set back.
      let order = '';
      for (const record of records) {
        order = record.time > order ? record.time : order;
        rows.push({ order, record: { ...record, node } });
      }
      rows.sort((a, b) => compare(a.order, b.order) || compare(a.record.node, b.record.node));
      hasMore ||= isCut === true || rows.length > limit;
      rows = isTail ? rows.slice(Math.max(0, rows.length - limit)) : rows.slice(0, limit);
      if (endId !== undefined && (isTail || !isCut)) ends.push({ node, endId, lastId: records.at(-1)?.id });
    },
    result() {
      for (const { record } of rows) ids.set(record.node, record.id);
      for (const { endId, lastId, node } of ends)
        if (isTail || lastId === undefined || lastId === ids.get(node)) ids.set(node, endId);
      const start = [sinceMs, isTail ? Math.max(sinceMs, Math.floor(nowMs) - catchUpMs) : floorMs];
      const next = [...start, ...[...ids].map((place) => place.join(':'))].join('~');
      return { items: rows.map(({ record }) => record), next, hasMore };
    },
  };
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

function pathFigures(paths: TotalsTable): readonly PathFigures[] {
  return paths.rows(listedPathsMax).map(([key, totals]) => {
    const [method = '', host = '', path = ''] = key.split(' ');
    return { method, host, path, ...figuresOf(totals) };
  });
}

/** The releases that any node knows, by `STACK NUMBER`. A stack that was removed and deployed again repeats numbers. */
class Releases extends Map<string, LoggedRelease> {
  add(releases: readonly LoggedRelease[] = []): void {
    for (const each of releases) {
      const key = `${each.stack} ${each.release}`;
      if (each.beganMs > (this.get(key)?.beganMs ?? 0)) this.set(key, each);
    }
  }

  within({ sinceMs, untilMs }: NodeQuestion): readonly (readonly [string, LoggedRelease])[] {
    const begun = [...this].filter(([, { beganMs }]) => beganMs >= sinceMs && beganMs < untilMs);
    return begun.sort(([, a], [, b]) => a.beganMs - b.beganMs);
  }
}

export function summaryMerge(question: NodeQuestion): Merge<RequestSummary> {
  const paths = new TotalsTable(mergedKeysMax, pathRank);
  const [reasons, clients, byRelease] = [0, 1, 2].map(() => new TotalsTable(mergedKeysMax)) as [
    TotalsTable,
    TotalsTable,
    TotalsTable,
  ];
  const releases = new Releases();
  const named = (table: TotalsTable, count?: number) => table.rows(count).filter(([key]) => key !== otherKey);
  return {
    add(answer) {
      paths.add(answer.paths ?? []);
      reasons.add(answer.reasons ?? []);
      clients.add(answer.clients ?? []);
      byRelease.add(answer.byRelease ?? []);
      releases.add(answer.releases);
    },
    result() {
      byRelease.add(releases.within(question).map(([key]) => [key, noTotals()]));
      const ofReleases = named(byRelease).map(([key, totals]) => {
        const [stack = '', number] = key.split(' ');
        const { beganMs } = releases.get(key) ?? {};
        return { stack, release: Number(number), ...(beganMs && { time: formatTime(beganMs) }), ...figuresOf(totals) };
      });
      return {
        total: figuresOf(paths.rows().reduce((sum, [, totals]) => addTotals(sum, totals), noTotals())),
        paths: pathFigures(paths),
        reasons: named(reasons).map(([reason, totals]) => ({ reason, ...figuresOf(totals) })),
        clients: named(clients, listedClientsMax).map(([client, totals]) => {
          const { bytes, clientErrors, errors, requests } = figuresOf(totals);
          return { client, requests, clientErrors, errors, bytes };
        }),
        releases: ofReleases.sort((a, b) => compare(a.stack, b.stack) || a.release - b.release),
      };
    },
  };
}

export function historyMerge(question: NodeQuestion): Merge<RequestHistory> {
  const { sinceMs: startMs, stepMs = 1, untilMs } = question;
  const steps = Array.from({ length: (untilMs - startMs) / stepMs }, noTotals);
  const [paths, releases] = [new TotalsTable(mergedKeysMax, pathRank), new Releases()];
  return {
    add(answer) {
      for (const [step, totals] of answer.steps ?? []) addTotals(steps[Number(step)] ?? noTotals(), totals);
      paths.add(answer.paths ?? []);
      releases.add(answer.releases);
    },
    result: () => ({
      startMs,
      stepMs,
      steps: steps.map(figuresOf),
      paths: pathFigures(paths),
      releases: releases
        .within(question)
        .map(([, { beganMs, release, stack }]) => ({ stack, release, time: formatTime(beganMs) })),
    }),
  };
}

export function pageMerge(): Merge<UsualPageList> {
  const pages = new Map<string, UsualPage>();
  return {
    add(answer) {
      for (const page of answer.pages ?? []) {
        const key = page.host + page.path;
        pages.set(key, { ...page, weight: page.weight + (pages.get(key)?.weight ?? 0) });
      }
    },
    result() {
      const ranked = [...pages.values()].sort(
        (a, b) => compare(a.host, b.host) || b.weight - a.weight || compare(a.path, b.path),
      );
      const items = [...Map.groupBy(ranked, ({ host }) => host).values()].flatMap((own) => [
        ...own.filter(({ isAsset }) => !isAsset).slice(0, usualPagesMax),
        ...own.filter(({ isAsset }) => isAsset).slice(0, usualAssetsMax),
      ]);
      return { items: items.map((page) => ({ ...page, weight: Math.round(page.weight * 100) / 100 })) };
    },
  };
}

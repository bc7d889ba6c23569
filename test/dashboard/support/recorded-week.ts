import type { RequestView } from '@berth/api/requests';
import type { Page } from 'playwright-core';
import { historyMerge, recordMerge } from '../../../packages/control-plane/src/rest/requests/answer-merging.ts';
import { questionOf } from '../../../packages/control-plane/src/rest/requests/request-parameters.ts';
import { loggedNamespace, RecordingNode, type SentRequest } from '../../support/node-agent/recording-node.ts';

const [minuteMs, hourMs] = [60_000, 3_600_000];
const pages = ['/', '/articles/17', '/articles/204', '/recent', '/static/app.3f2a91c0.js', '/search'];

/**
 * A week of the stack `wiki` on one node, because a simulated cluster has no proxy. Saving fails for an hour after the
 * second release, the search is slow, and a scanner comes once.
 */
export function recordedWeek(): RecordingNode {
  const nowMs = Date.now();
  const releases = [150, 62, 59, 20].map((hours, at) => ({
    stack: 'wiki',
    release: at + 1,
    beganMs: nowMs - hours * hourMs,
  }));
  const node = new RecordingNode([loggedNamespace('shop', { stacks: { 'Ingress/web': 'wiki' }, releases })]);
  node.nowMs = nowMs;
  for (let minute = -167 * 60; minute < 0; minute += 10) {
    const timeMs = nowMs + minute * minuteMs;
    const common = { timeMs, host: 'wiki.example.com', pod: 'site-6d5f7c9b8-x2k4q' };
    const count = 12 + Math.round(8 * Math.sin((timeMs / 24 / hourMs) * 2 * Math.PI) + 3 * Math.sin(minute));
    const isBroken = minute >= -61 * 60 && minute < -60 * 60;
    const visits = Array.from({ length: count }, (_, at): SentRequest => {
      const path = pages[(at - minute) % pages.length] ?? '/';
      const durationMs = (path === '/search' ? 600 : 20) + ((at * 37 - minute) % 90) + (isBroken ? 900 : 0);
      return { ...common, path, durationMs, client: `198.51.100.${(at * 7 - minute) % 250}` };
    });
    const failed = { ...common, method: 'POST', path: '/articles/17/<b>save</b>', status: 500 };
    const scan = { ...common, path: '/wp-login.php', status: 404 };
    node.send(...visits, ...Array(isBroken ? 8 : 0).fill(failed), ...Array(minute === -100 * 60 ? 90 : 0).fill(scan));
  }
  return node;
}

/** Answers the page's questions about requests as a server with this one node does. */
export async function serveRequestsOf(node: RecordingNode, page: Page): Promise<void> {
  await page.route('**/berth/v1/requests/**', async (route) => {
    const { pathname, searchParams } = new URL(route.request().url());
    const question = questionOf(
      pathname.split('/').at(-1) as RequestView,
      Object.fromEntries(searchParams),
      node.nowMs,
    );
    const merge = question.view === 'history' ? historyMerge(question) : recordMerge(question, undefined, node.nowMs);
    merge.add(await node.ask(question), 'node-1');
    await route.fulfill({ json: { ...merge.result(), isOff: false, unreachable: [], lost: [], expired: [] } });
  });
}

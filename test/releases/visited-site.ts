// Visitors of a shop in virtual time, and the request log of a node that answers them.
import { type JsonRequest, resources } from '@berth/api';
import { type NodeAnswer, type RequestRecord, type RequestView, requestTests } from '@berth/api/requests';
import {
  historyMerge,
  recordMerge,
  summaryMerge,
} from '../../packages/control-plane/src/rest/requests/answer-merging.ts';
import { questionOf } from '../../packages/control-plane/src/rest/requests/request-parameters.ts';
import { ClientTally } from '../../packages/node-agent/src/request-log/client-tally.ts';
import { RequestTally } from '../../packages/node-agent/src/request-log/request-tally.ts';
import type { VirtualCluster } from '../support/commands/virtual-cluster.ts';
import { isReady } from './observations.ts';

export type Visit = Pick<RequestRecord, 'client' | 'method' | 'path' | 'status'>;

/** Five requests a second from seven visitors, of which two are orders. An image that ends in `-bad` fails those. */
export function usualVisit(count: number, image: string): Visit {
  const client = `198.51.100.${count % 7}`;
  if (count % 5 < 3) return { client, method: 'GET', path: '/', status: 200 };
  return { client, method: 'POST', path: `/orders/${count}`, status: image.endsWith('-bad') ? 500 : 201 };
}

export class VisitedSite {
  readonly records: RequestRecord[] = [];
  visit: (count: number, image: string) => Visit = usualVisit;
  gaps: object = {};
  questions = 0;
  readonly #cluster: VirtualCluster;

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
    cluster.releaseResponseOf = (request) =>
      request.path.startsWith('/berth/v1/requests/') ? this.#answer(request) : undefined;
    cluster.world.timers.every(200, () => this.#request());
  }

  #request(): void {
    const cluster = this.#cluster;
    const id = this.records.length;
    const replicas = cluster.core.cache
      .of(resources.pods)
      .list('shop')
      .filter((pod) => pod.metadata.name.startsWith('web') && isReady(pod) && !pod.metadata.deletionTimestamp);
    const image = replicas[id % replicas.length]?.spec.containers[0]?.image;
    if (image === undefined) return;
    const release = Math.max(
      ...cluster.core.cache
        .of(resources.stackReleases)
        .list('shop')
        .map(({ status }) => status?.release ?? 0),
    );
    const time = new Date(cluster.world.clock.wallMs()).toISOString();
    const common = {
      id: id + 1,
      time,
      host: 'shop.test',
      service: 'web-ingress',
      bytes: 0,
      durationMs: 0,
      latencyMs: 0,
    };
    this.records.push({ ...common, release, ...this.visit(id, image) });
  }

  #answer({ path, query = {} }: JsonRequest): unknown {
    this.questions++;
    const nowMs = Math.floor(this.#cluster.world.clock.wallMs());
    const view = path.split('/').at(-1) as RequestView;
    const texts = Object.fromEntries(Object.entries(query).map(([key, value]) => [key, String(value)]));
    const question = questionOf(view, texts, nowMs);
    const { filter, isTail, limit = 0, sinceMs, untilMs } = question;
    const tests = requestTests(filter);
    const [since, until] = [new Date(sinceMs).toISOString(), new Date(untilMs).toISOString()];
    const own = this.records.filter(
      (each) => each.time >= since && each.time < until && tests.every((test) => test(each)),
    );
    const [tally, clients] = [new RequestTally(100), new ClientTally(100)];
    for (const record of own) {
      tally.count(record, undefined);
      clients.count(record);
    }
    const records = isTail ? own.slice(-limit) : own.slice(0, limit);
    const answer: NodeAnswer = { ...tally.tables(), clients: clients.rows(100), records, hasMore: own.length > limit };
    const merge =
      view === 'records'
        ? recordMerge(question, undefined, nowMs)
        : view === 'summary'
          ? summaryMerge(question)
          : historyMerge(question);
    merge.add(answer, 'node-1');
    return { ...merge.result(), isOff: false, unreachable: [], lost: [], expired: [], ...this.gaps };
  }
}

import type { Pod } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { beforeEach, expect, test } from 'vitest';
import { readExposition } from '../../src/usage/exposition.ts';
import { SeriesReader, seriesPerNodeMax, seriesPerPodMax } from '../../src/usage/series-reader.ts';
import { aPod } from '../support/fake-node.ts';

let world: FakeWorld;
let pods: Pod[];
const answers = new Map<string, string>();
const asked: string[] = [];
beforeEach(() => {
  world = new FakeWorld();
  pods = [];
  answers.clear();
  asked.length = 0;
});

const scraped = { 'prometheus.io/scrape': 'true', 'prometheus.io/port': '9000' };

function reader(): SeriesReader {
  return new SeriesReader({
    pods: () => pods.map((pod, at) => ({ pod, address: `10.0.0.${at + 1}` })),
    clock: world.clock,
    fetchText: async (url) => {
      asked.push(url);
      const text = answers.get(url);
      if (text === undefined) throw new Error('nobody is there');
      return text;
    },
  });
}

test('annotated pods are scraped, and only at their own address', async () => {
  const annotations = { ...scraped, 'prometheus.io/path': '//elsewhere.example/metrics?a=b' };
  pods = [aPod({}, { annotations: scraped }), aPod(), aPod({}, { uid: 'u3', annotations })];
  answers.set('http://10.0.0.1:9000/metrics', 'queue_length{queue="mail"} 7\n');
  expect(await reader().read()).toEqual([
    { uid: 'u1', series: [{ name: 'queue_length', labels: { queue: 'mail' }, value: 7 }] },
  ]);
  expect(asked).toEqual(['http://10.0.0.1:9000/metrics', 'http://10.0.0.3:9000//elsewhere.example/metrics?a=b']);
});

test('a counter is reported as a rate per second, also across a counter reset', async () => {
  pods = [aPod({}, { annotations: scraped })];
  const looks = reader();
  const counted: unknown[] = [];
  for (const count of [100, 150, 20]) {
    answers.set('http://10.0.0.1:9000/metrics', `# TYPE requests_total counter\nrequests_total ${count}\n`);
    counted.push((await looks.read())[0]?.series[0]);
    await world.advance(10_000);
  }
  expect(counted).toEqual([
    undefined,
    { name: 'requests', labels: {}, value: 5 },
    { name: 'requests', labels: {}, value: 3.5 },
  ]);
});

test('the series of a pod that exposes too many are truncated', async () => {
  pods = Array.from({ length: 12 }, (_, at) => aPod({}, { uid: `u${at}`, annotations: scraped }));
  const text = Array.from({ length: 300 }, (_, at) => `m${at} 1`).join('\n');
  for (let at = 1; at <= 12; at++) answers.set(`http://10.0.0.${at}:9000/metrics`, text);
  const reported = await reader().read();
  expect(reported[0]?.series).toHaveLength(seriesPerPodMax);
  expect(reported.flatMap(({ series }) => series)).toHaveLength(seriesPerNodeMax);
});

test('a namespace with many series leaves another namespace its share', async () => {
  pods = Array.from({ length: 15 }, (_, at) =>
    aPod({}, { uid: `u${at}`, namespace: at < 12 ? 'large' : 'small', annotations: scraped }),
  );
  const text = Array.from({ length: seriesPerPodMax }, (_, at) => `m${at} 1`).join('\n');
  for (let at = 1; at <= 15; at++) answers.set(`http://10.0.0.${at}:9000/metrics`, text);
  const read = await reader().read();
  const counts = ['u12', 'u13', 'u14'].map((uid) => read.find((pod) => pod.uid === uid)?.series.length);
  expect(counts).toEqual([seriesPerPodMax, seriesPerPodMax, seriesPerPodMax]);
  expect(read.flatMap(({ series }) => series)).toHaveLength(seriesPerNodeMax);
});

test('the sum and count of a histogram are read, and invalid lines are skipped', () => {
  const text = [
    '# TYPE seconds histogram',
    'seconds_bucket{le="1"} 3',
    'seconds_sum 4.5 1700000000000',
    'seconds_count 3',
    'text{a="say \\"so\\""} 1e3',
    'nonsense',
    'nothing NaN',
  ].join('\n');
  expect([...readExposition(text)]).toEqual([
    { name: 'seconds_sum', labels: {}, value: 4.5, isCounter: true },
    { name: 'seconds_count', labels: {}, value: 3, isCounter: true },
    { name: 'text', labels: { a: 'say "so"' }, value: 1000, isCounter: false },
  ]);
});

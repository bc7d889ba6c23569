import { randomBytes } from 'node:crypto';
import type { ChangeRecord } from '@berth/api';
import { defaultRetention } from '@berth/store';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { mergePatch, openTeamCluster, type TeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';
import { bytesOf, fairLimit, type RecordedChange, trimmed } from '../../src/audit/change-records.ts';
import { historyShortening } from '../../src/audit/history-writers.ts';

describe('when one team writes more than the history keeps', () => {
  const retention = { ...defaultRetention, historyBytes: 40 * 2 ** 20 };
  const settings = '/api/v1/namespaces/quiet/configmaps';
  const startedAt = new Date().toISOString();
  let cluster: TeamCluster;
  let ann: ApiClient;
  let mallory: ApiClient;
  let lastQuietRevision: number;

  beforeAll(async () => {
    cluster = await openTeamCluster({ retention });
    await cluster.createNamespace('quiet');
    await cluster.create(settings, { metadata: { name: 'of-the-deleted-namespace' } });
    await cluster.deleteNamespace('quiet');
    for (const [namespace, user] of Object.entries({ quiet: 'ann', loud: 'mallory' })) {
      await cluster.createNamespace(namespace);
      await cluster.grant(namespace, user, 'edit');
    }
    [ann, mallory] = [await cluster.user('ann'), await cluster.user('mallory')];
    await ann.send(settings, { method: 'POST', body: { metadata: { name: 'settings' } } });
    await ann.send(`${settings}/settings`, { method: 'PATCH', body: { data: { a: 'b' } }, headers: mergePatch });
    await ann.send(`${settings}/settings`, { method: 'DELETE' });
    lastQuietRevision = cluster.store.status().revision;
    expect(await historyShortening(cluster.store, Date.now(), retention)).toBeUndefined();
    const large = '/api/v1/namespaces/loud/configmaps';
    await mallory.send(large, { method: 'POST', body: { metadata: { name: 'large' } } });
    for (let round = 0; round < 30; round += 1) {
      const body = { metadata: { name: 'large' }, data: { random: randomBytes(500_000).toString('hex') } };
      expect((await mallory.send(`${large}/large`, { method: 'PUT', body })).status).toBe(200);
    }
    expect(cluster.store.status().compactRevision).toBeGreaterThan(lastQuietRevision);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  /** Follows `before` to the end. */
  async function changes(client: ApiClient, path: string): Promise<readonly string[]> {
    const lines: string[] = [];
    for (let next: string | undefined = path; next !== undefined;) {
      const { body, status } = await client.get(next);
      expect(status, body.message).toBe(200);
      for (const { by, object, type, valuesDropped } of body.items as unknown as readonly ChangeRecord[])
        lines.push(`${by.name} ${type} ${object.name}${valuesDropped === true ? '' : ' with values'}`);
      next = body['before'] === undefined ? undefined : `${path}&before=${body['before']}`;
    }
    return lines;
  }

  const ofAnn = ['ann deleted settings', 'ann changed settings', 'ann created settings'];

  test('another team still sees who changed what, but nothing of a deleted namespace', async () => {
    expect(await changes(ann, `${settings}/settings?history=true`)).toEqual(ofAnn);
    expect(await changes(ann, `${settings}?history=true&limit=1`)).toEqual(ofAnn);
    expect(await changes(ann, '/berth/v1/history?limit=2')).toEqual(ofAnn);
  });

  test('a period before the retained history is served from the record', async () => {
    expect(await changes(ann, `${settings}?history=true&since=${startedAt}&until=${lastQuietRevision}`)).toEqual(ofAnn);
    expect((await ann.get(`${settings}?history=true&until=${startedAt}`)).status).toBe(410);
  });

  test('every change is listed once, with or without its values', async () => {
    const lines = await changes(mallory, '/berth/v1/history?limit=4');
    expect(lines).toHaveLength(31);
    expect([lines[0], lines.at(-1)]).toEqual(['mallory changed large with values', 'mallory created large']);
  });

  test('the shortening is reported with the largest writer', async () => {
    expect(await historyShortening(cluster.store, Date.now(), retention)).toMatchObject({
      wantedMs: retention.historyMs,
      largestWriter: { writer: 'user:mallory', namespace: 'loud' },
    });
  });

  test('the record expires after a day, like the history', async () => {
    cluster.advance(retention.historyMs + 60_000);
    expect(await changes(ann, `${settings}?history=true`)).toEqual([]);
  });
});

describe('a full record', () => {
  const change = (at: number, user: string, name: string): RecordedChange => [
    at,
    at,
    'changed',
    'configmaps',
    name,
    user,
  ];

  test('loses changes of the user who has the most, and repeated ones first', () => {
    const flood = Array.from({ length: 1_000 }, (_, index) => change(index + 10, 'mallory', 'large'));
    const early = [change(1, 'ann', 'settings'), change(2, 'ann', 'settings'), change(3, 'mallory', 'important')];
    const kept = trimmed([...early, ...flood], 2_000);
    expect([kept.slice(0, 3), kept.at(-1)]).toEqual([early, flood.at(-1)]);
    expect(Buffer.byteLength(JSON.stringify(kept))).toBeLessThanOrEqual(bytesOf(kept));
    expect(bytesOf(kept)).toBeLessThanOrEqual(2_000);
  });

  test('counts the service accounts of a namespace as one user', () => {
    const flood = Array.from({ length: 1_000 }, (_, index) =>
      change(index + 10, `system:serviceaccount:a:n${index}`, 'x'),
    );
    const ofAnn = [change(1, 'ann', 'a'), change(2, 'ann', 'b')];
    expect(trimmed([...ofAnn, ...flood], 2_000).slice(0, 2)).toEqual(ofAnn);
  });

  test('of many namespaces shrinks only where it is larger than an equal share', () => {
    expect(fairLimit([10, 500, 900], 410)).toBe(200);
    expect(fairLimit([10, 20], 30)).toBe(Number.POSITIVE_INFINITY);
  });
});
